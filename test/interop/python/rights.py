"""Does one job of test/rights/clients.interop.test.ts, as the user of that name: rights.py <job> <host:port>"""
import asyncio
import sys

import nats


async def refused(work):
    try:
        await work
    except Exception as error:
        assert "permission denied" in str(error), repr(error)
    else:
        raise AssertionError("expected a refusal")


async def main(job, url):
    nc = await nats.connect(url, user=job, password=job)
    js = nc.jetstream(timeout=20)
    if job == "worker":
        sub = await js.pull_subscribe("jobs.thumb", durable="thumbnails")
        [msg] = await sub.fetch(1, timeout=20)
        await msg.ack_sync(timeout=20)
        result = msg.data.decode()
        other = await js.pull_subscribe_bind(durable="mail", stream="JOBS")
        await refused(other.fetch(1, timeout=20))
    elif job == "watcher":
        kv = await js.key_value("config")
        watcher = await kv.watch("shared.>")
        result = (await watcher.updates(20)).value.decode()
        await watcher.stop()
        await refused(kv.watchall())
    elif job == "device":
        kv = await js.key_value("config")
        key = "devices.device.python"
        revision = await kv.update(key, b"on", await kv.create(key, b""))
        result = (await kv.get(key, revision)).value.decode()
        await kv.purge(key)
        await refused(kv.put("shared.a", b""))
    else:
        store = await js.object_store("firmware")
        await store.list()
        result = len((await store.get("image")).data)
    print(result, end="")
    await nc.close()


asyncio.run(main(*sys.argv[1:]))
