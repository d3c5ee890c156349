"""Paho for Python with its defaults, which prints what it gets: paho_listener.py <port> <protocol level> <topic>."""
import sys

import paho.mqtt.client as mqtt

port, level, topic = int(sys.argv[1]), int(sys.argv[2]), sys.argv[3]
client = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2, protocol=level)
client.on_connect = lambda *_: client.subscribe(topic)
client.on_message = lambda _c, _u, message: print(message.payload.decode(), flush=True)
client.connect("127.0.0.1", port)
client.loop_forever()
