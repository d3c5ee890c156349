"""Takes one order in JSON from each line of its input, and reads in that way, for test/interop/reconnects/."""

import asyncio
import contextlib
import json
import sys
from datetime import datetime

import nats
from nats.aio.msg import Msg
from nats.js import api


async def ignore(_: Exception) -> None:
    """The default prints a traceback for each failed reconnect, which delays all other readers by seconds."""


async def read(name: str, url: str, way: str, start: dict) -> None:
    async def on_message(msg: Msg) -> None:
        print(name, msg.metadata.sequence.stream)

    js = (await nats.connect(url, reconnect_time_wait=0.1, error_cb=ignore)).jetstream()
    config = api.ConsumerConfig(deliver_policy=start["deliver_policy"], opt_start_seq=start.get("opt_start_seq"))
    if "opt_start_time" in start:
        config.opt_start_time = datetime.fromisoformat(start["opt_start_time"])
    push = {"subject": f"$KV.{name}.>", "stream": f"KV_{name}", "cb": on_message, "config": config}
    match way:
        case "watch":
            bucket = await js.key_value(name)
            async for entry in await bucket.watchall(include_history=start["deliver_policy"] == "all"):
                if entry is not None:
                    print(name, entry.revision)
        case "ordered push":
            await js.subscribe(**push, ordered_consumer=True)
        case "plain push":
            config.ack_policy, config.max_deliver = api.AckPolicy.NONE, 1
            await js.subscribe(**push, flow_control=True, idle_heartbeat=5)
        case "plain pull":
            sub = await js.pull_subscribe_bind("cache_1", f"KV_{name}")
            while True:
                with contextlib.suppress(TimeoutError):
                    await on_message((await sub.fetch(1, timeout=60))[0])
        case "keys":
            for key in await (await js.key_value(name)).keys():
                print(name, key[1:])
        case "history":
            for entry in await (await js.key_value(name)).history(">"):
                print(name, entry.revision)
        case "object":
            for chunk in (await (await js.object_store(name)).get("o")).data:
                print(name, chunk)


async def follow(order: dict) -> None:
    try:
        await read(order["id"], order["url"], order["way"], order["start"])
    except Exception as error:
        print(order["id"], "ended", repr(error))


async def main() -> None:
    tasks = []
    while line := await asyncio.to_thread(sys.stdin.readline):
        tasks.append(asyncio.create_task(follow(json.loads(line))))


asyncio.run(main())
