"""Paho for Python in ordinary use: paho_client.py <url> <protocol level> <name>."""
import queue
import sys
import time
from urllib.parse import urlparse

import paho.mqtt.client as mqtt
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

url, level, name = urlparse(sys.argv[1]), int(sys.argv[2]), sys.argv[3]
PATIENCE = 20


class Device:
    def __init__(self, role):
        self.answers, self.messages = queue.Queue(), queue.Queue()
        self.client = client = mqtt.Client(
            mqtt.CallbackAPIVersion.VERSION2,
            f"{name}-{role}",
            clean_session=None if level == 5 else False,
            protocol=level,
            transport="websockets" if url.scheme == "ws" else "tcp",
        )
        client.on_connect = lambda _c, _u, flags, _r, _p: self.answers.put(flags.session_present)
        client.on_subscribe = lambda _c, _u, _m, codes, _p: self.answers.put(codes)
        client.on_message = lambda _c, _u, message: self.messages.put(message)
        lasting = Properties(PacketTypes.CONNECT)
        lasting.SessionExpiryInterval = 600
        more = {"clean_start": False, "properties": lasting} if level == 5 else {}
        client.connect(url.hostname, url.port, **more)
        client.loop_start()
        self.resumed = self.answers.get(timeout=PATIENCE)

    def publish(self, payload, qos, **more):
        sent = self.client.publish(f"{name}/a", payload, qos, **more)
        sent.wait_for_publish(PATIENCE)
        assert sent.is_published()

    def gets(self, *expected):
        message = self.messages.get(timeout=PATIENCE)
        got = (message.payload.decode(), message.qos, message.retain)
        assert got == expected and message.topic == f"{name}/a", (message.topic, got, expected)
        return message

    def leave(self):
        self.client.disconnect()
        self.client.loop_stop()


sensor, app = Device("sensor"), Device("app")
sensor.publish("state", 1, retain=True)
app.client.subscribe(f"{name}/#", 2)
assert app.answers.get(timeout=PATIENCE) == [2]
app.gets("state", 1, True)
for qos in (2, 1, 0):
    for n in range(20):
        sensor.client.publish(f"{name}/a", str(n), qos)
    for n in range(20):
        app.gets(str(n), qos, False)
app.leave()
# The client does not wait until the server has seen it go.
time.sleep(0.2)

request = Properties(PacketTypes.PUBLISH)
request.ResponseTopic, request.CorrelationData = "answers/1", b"\x00\xff"
request.UserProperty = [("unit", "°C"), ("unit", "K")]
sensor.publish("away", 2, properties=request if level == 5 else None)
app = Device("app")
assert app.resumed
stored = app.gets("away", 2, False)
assert level == 4 or stored.properties.json() == request.json(), stored.properties
app.leave()
sensor.leave()
