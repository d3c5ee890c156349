"""worker.py <url> <name> <domain> publishes jobs and works them off, for test/maintenance/applications.ts."""

import asyncio
import itertools
import sys

import nats
from nats.js import JetStreamContext


async def publish(js: JetStreamContext, name: str) -> None:
    for job in itertools.count(1):
        try:
            await js.publish(f"jobs.{name}", str(job).encode())
            print("sent", job)
        except Exception as error:
            print("publish:", repr(error))
        await asyncio.sleep(0.05)


async def work(subscription: JetStreamContext.PullSubscription) -> None:
    while True:
        try:
            for msg in await subscription.fetch():
                print("received", msg.data.decode(), msg.metadata.num_delivered)
                await msg.ack()
        except Exception as error:
            print("fetch:", repr(error))
            await asyncio.sleep(0.05)


async def main(url: str, name: str, domain: str) -> None:
    js = (await nats.connect(url)).jetstream(domain=domain or None)
    subscription = await js.pull_subscribe_bind(name, "JOBS")
    tasks = asyncio.gather(publish(js, name), work(subscription))
    await asyncio.to_thread(sys.stdin.read)
    tasks.cancel()


asyncio.run(main(*sys.argv[1:]))
