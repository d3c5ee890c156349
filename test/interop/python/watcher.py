"""watcher.py <url> watches the bucket W and reads it with an ordered consumer, for test/maintenance/watchers.ts."""

import asyncio
import sys

import nats
from nats.aio.msg import Msg
from nats.js.kv import KeyValue


async def on_reconnect() -> None:
    print("reconnected")


async def on_message(msg: Msg) -> None:
    print("ordered", msg.metadata.sequence.stream)


async def follow(watcher: KeyValue.KeyWatcher) -> None:
    async for entry in watcher:
        if entry is not None:
            print("watch", entry.revision)


async def main(url: str) -> None:
    js = (await nats.connect(url, reconnected_cb=on_reconnect)).jetstream()
    task = asyncio.create_task(follow(await (await js.key_value("W")).watchall()))
    await js.subscribe("$KV.W.>", stream="KV_W", cb=on_message, ordered_consumer=True)
    await asyncio.to_thread(sys.stdin.read)
    task.cancel()


asyncio.run(main(sys.argv[1]))
