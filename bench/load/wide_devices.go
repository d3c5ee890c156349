package main

import (
	"fmt"
	"sync/atomic"
)

var deviceRows = []wideRow{
	{"MQTT, QoS 0, 100 B", "one mosquitto", plain, deviceMessages(0, 100, 1)},
	{"MQTT, QoS 0, 16 KiB", "one mosquitto", plain, deviceMessages(0, 16<<10, 1)},
	{"MQTT, QoS 0, to 20 devices", "one mosquitto", plain, deviceMessages(0, 100, 20)},
	{"MQTT, QoS 1, 100 B", "one three mosquitto", plain, deviceMessages(1, 100, 1)},
	{"MQTT, QoS 1, 16 KiB", "one mosquitto", plain, deviceMessages(1, 16<<10, 1)},
	{"MQTT, connect and subscribe", "one three mosquitto", plain, func(s *scene) step {
		return together(4, 5, func(worker int) func() {
			name := cycle(fmt.Sprintf("device-%d-%%d", worker), 1<<40)
			return func() {
				d := must(s.connectDevice(name(), new(atomic.Int64), 64))
				check(d.subscribe(d.name+"/commands", 0))
				d.hangUp()
			}
		})
	}},
}

func deviceMessages(qos, size, subscribers int) func(*scene) step {
	return func(s *scene) step {
		s.qos, s.size, s.subscribers = qos, size, subscribers
		publisher := must(s.connectDevice("publisher", new(atomic.Int64), mqttReadBytes))
		devices := must(s.subscribeDevices())
		return func() int {
			// mosquitto drops messages for a device that is 1,000 behind.
			const count = 500
			target := devices.received() + int64(count*subscribers)
			check(s.publishMqtt(publisher, count))
			check(devices.wait(target))
			return count * subscribers
		}
	}
}
