"""The scenarios of JetStream, KV and object store with the official Python client."""

import asyncio
import os
import time

import nats
from nats.js import api
from nats.js.errors import APIError, BucketNotFoundError, KeyNotFoundError, KeyWrongLastSequenceError
from nats.js.errors import NotFoundError, ObjectNotFoundError

REPLICAS = int(os.environ["REPLICAS"])


async def refused(awaitable, code):
    """Wants an error of the API with this code."""
    try:
        await awaitable
    except APIError as error:
        assert error.err_code == code, error
        return
    raise AssertionError(f"no error {code}")


async def publish(js, subject, count):
    for i in range(count):
        await js.publish(subject, f"m{i + 1}".encode())


async def js_streams(client):
    nc = await client.open()
    js = nc.jetstream(timeout=10)
    await js.add_stream(name="ORDERS", subjects=["orders.*"], allow_direct=True, num_replicas=REPLICAS)
    ack = await js.publish("orders.a", b"one", headers={"Nats-Msg-Id": "id"})
    assert (ack.stream, ack.seq) == ("ORDERS", 1), ack
    ack = await js.publish("orders.a", b"one", headers={"Nats-Msg-Id": "id"})
    assert ack.duplicate and ack.seq == 1, ack
    await refused(js.publish("orders.a", b"", headers={"Nats-Expected-Last-Sequence": "7"}), 10071)
    await refused(js.publish("orders.a", b"", headers={"Nats-Expected-Stream": "X"}), 10060)
    await publish(js, "orders.b", 5)
    await refused(js.add_stream(name="OTHER", subjects=["orders.b"]), 10065)
    message = await js.get_msg("ORDERS", 2)
    assert message.data == b"m1", message
    assert (await js.get_last_msg("ORDERS", "orders.b")).seq == 6
    assert await js.delete_msg("ORDERS", 3)
    await refused(js.get_msg("ORDERS", 3), 10037)
    info = await js.stream_info("ORDERS", subjects_filter=">")
    assert info.state.messages == 5 and info.state.subjects == {"orders.a": 1, "orders.b": 4}, info
    await js.update_stream(name="ORDERS", subjects=["orders.*"], allow_direct=True, max_msgs=100, num_replicas=REPLICAS)
    assert await js.purge_stream("ORDERS", subject="orders.a")
    assert await js.purge_stream("ORDERS", keep=1)
    assert (await js.stream_info("ORDERS")).state.messages == 1
    assert [s.config.name for s in await js.streams_info()] == ["ORDERS"]
    assert await js.find_stream_name_by_subject("orders.x") == "ORDERS"
    assert (await js.account_info()).streams == 1
    futures = [await js.publish_async("orders.many", str(i).encode()) for i in range(500)]
    acks = await asyncio.gather(*futures)
    assert [a.seq for a in acks] == list(range(7, 507))
    assert await js.delete_stream("ORDERS")
    await refused(js.stream_info("ORDERS"), 10059)


async def js_consumers(client):
    nc = await client.open()
    js = nc.jetstream(timeout=10)
    await js.add_stream(name="WORK", subjects=["work.>"], num_replicas=REPLICAS)
    await publish(js, "work.a", 20)
    sub = await js.pull_subscribe("work.>", durable="pull")
    (first,) = await sub.fetch(1, timeout=5)
    await first.ack_sync()
    got = await sub.fetch(4, timeout=5)
    assert [m.data for m in got] == [b"m2", b"m3", b"m4", b"m5"]
    await got[0].nak()
    await got[1].nak(delay=0.2)
    await got[2].term()
    await got[3].in_progress()
    await got[3].ack_sync()
    seen = {}
    until = time.monotonic() + 10
    while len(seen) < 17 and time.monotonic() < until:
        for m in await sub.fetch(10, timeout=2):
            seen[m.data.decode()] = m.metadata.num_delivered
            await m.ack_sync()
    assert len(seen) == 17 and seen["m2"] == 2 and seen["m3"] == 2 and "m4" not in seen, seen
    info = await sub.consumer_info()
    assert (info.num_pending, info.num_ack_pending) == (0, 0), info
    try:
        await sub.fetch(1, timeout=0.5)
        raise AssertionError("fetched from an empty stream")
    except nats.errors.TimeoutError:
        pass
    ordered = await js.subscribe("work.>", ordered_consumer=True)
    assert [(await ordered.next_msg(timeout=5)).data for _ in range(20)][19] == b"m20"
    push = await js.subscribe("work.>", queue="push", durable="push", manual_ack=True)
    for i in range(20):
        m = await push.next_msg(timeout=5)
        assert m.data == f"m{i + 1}".encode()
        await m.ack()
    late = await js.subscribe(
        "work.>",
        config=api.ConsumerConfig(deliver_policy=api.DeliverPolicy.BY_START_SEQUENCE, opt_start_seq=18),
    )
    assert (await late.next_msg(timeout=5)).data == b"m18"
    names = [c.name for c in await js.consumers_info("WORK")]
    assert "pull" in names and "push" in names, names
    await js.delete_consumer("WORK", "pull")
    await refused(js.consumer_info("WORK", "pull"), 10014)
    await js.add_stream(name="QUEUE", subjects=["queue.>"], retention="workqueue", num_replicas=REPLICAS)
    await publish(js, "queue.a", 10)
    worker = await js.pull_subscribe("queue.>", durable="w")
    for m in await worker.fetch(10, timeout=5):
        await m.ack_sync()
    # A replicated stream removes a message after its consumer has confirmed the acknowledgement.
    until = time.monotonic() + 10
    while (await js.stream_info("QUEUE")).state.messages > 0:
        assert REPLICAS > 1 and time.monotonic() < until, "acknowledged messages are left"
        await asyncio.sleep(0.025)


async def js_kv(client):
    nc = await client.open()
    js = nc.jetstream(timeout=10)
    kv = await js.create_key_value(bucket="settings", history=5, replicas=REPLICAS)
    watch = await kv.watchall()
    assert await kv.put("color", b"red") == 1
    assert (await kv.get("color")).value == b"red"
    try:
        await kv.get("none")
        raise AssertionError("got what is not there")
    except KeyNotFoundError:
        pass
    revision = await kv.create("size", b"1")
    try:
        await kv.create("size", b"1")
        raise AssertionError("created twice")
    except KeyWrongLastSequenceError:
        pass
    await kv.update("size", b"2", last=revision)
    try:
        await kv.update("size", b"3", last=revision)
        raise AssertionError("updated an old revision")
    except KeyWrongLastSequenceError:
        pass
    assert await kv.delete("color")
    await kv.create("color", b"blue")
    assert len(await kv.history("color")) == 3
    assert sorted(await kv.keys()) == ["color", "size"]
    await kv.purge("color")
    assert (await kv.status()).values == 3
    seen = []
    while len(seen) < 6:
        entry = await watch.updates(timeout=5)
        if entry is not None:
            seen.append(entry.key)
    assert seen == ["color", "size", "size", "color", "color", "color"], seen
    await kv.purge_deletes(olderthan=-1)
    await js.delete_key_value("settings")
    try:
        await js.key_value("settings")
        raise AssertionError("the bucket is still there")
    except BucketNotFoundError:
        pass


async def js_object(client):
    nc = await client.open()
    js = nc.jetstream(timeout=10)
    store = await js.create_object_store("files", replicas=REPLICAS)
    data = bytes(i * 31 % 251 for i in range(1_000_000))
    info = await store.put("big", data)
    assert (info.size, info.chunks) == (len(data), 8), info
    assert (await store.get("big")).data == data
    await store.put("small", b"one")
    await store.put("small", b"two")
    assert (await store.get("small")).data == b"two"
    try:
        await store.get("none")
        raise AssertionError("got what is not there")
    except (ObjectNotFoundError, NotFoundError):
        pass
    assert sorted(o.name for o in await store.list()) == ["big", "small"]
    await store.delete("small")
    await store.seal()
    assert (await store.status()).sealed
    assert await js.delete_object_store("files")
