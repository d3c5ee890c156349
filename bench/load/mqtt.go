package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

const (
	mqttTopic      = "bench/data"
	mqttWriteBytes = 32 << 10
	mqttReadBytes  = 256 << 10
)

// runMqtt measures one MQTT publisher; messages are deliveries if there are subscribers.
func runMqtt(l *load) (result, error) {
	d, err := l.connectDevice("publisher", new(atomic.Int64), mqttReadBytes)
	if err != nil {
		return result{}, err
	}
	return l.measureDevices(func(count int) error { return l.publishMqtt(d, count) })
}

// runNatsToMqtt measures one NATS publisher to MQTT subscribers.
func runNatsToMqtt(l *load) (result, error) {
	conns, err := l.connectAll(1, "publisher")
	if err != nil {
		return result{}, err
	}
	return l.measureDevices(func(count int) error {
		return publishAll(conns, l.subjectList(), count, l.size)
	})
}

func (l *load) measureDevices(publish func(count int) error) (result, error) {
	a, err := l.subscribeDevices()
	if err != nil {
		return result{}, err
	}
	deliver := func(count int) error {
		target := a.received() + int64(count*a.copies)
		if err := publish(count); err != nil {
			return errors.Join(err, troubled())
		}
		return a.wait(target)
	}
	if err := deliver(l.warmup); err != nil {
		return result{}, err
	}
	w := openWindow(l.pid)
	if err := deliver(l.count); err != nil {
		return result{}, err
	}
	return w.close(int64(l.count * max(a.copies, 1))), l.noDuplicates(a)
}

func (l *load) subscribeDevices() (*audience, error) {
	a := &audience{counters: make([]counter, l.subscribers), copies: l.subscribers}
	for i := range a.counters {
		d, err := l.connectDevice(fmt.Sprintf("subscriber-%d", i), &a.counters[i].n, mqttReadBytes)
		if err == nil {
			err = d.subscribe(mqttTopic, l.qos)
		}
		if err != nil {
			return nil, err
		}
	}
	return a, nil
}

// publishMqtt writes prepared packets, many at a time, and returns when the server has them all.
func (l *load) publishMqtt(d *device, count int) error {
	body := appendText(nil, mqttTopic)
	body = append(body, bytes.Repeat([]byte{'a'}, 2*l.qos+l.size)...)
	packet := mqttPacket(mqttPublish|byte(l.qos<<1), body)
	perWrite := max(mqttWriteBytes/len(packet), 1)
	block := bytes.Repeat(packet, perWrite)
	d.acked.Store(0)
	for sent := 0; sent < count; {
		n := min(perWrite, count-sent)
		if l.qos > 0 {
			if err := d.waitForAcks(sent - l.inflight + 1); err != nil {
				return err
			}
			n = min(n, l.inflight-sent+int(d.acked.Load()))
			for i := range n {
				binary.BigEndian.PutUint16(block[(i+1)*len(packet)-l.size-2:], uint16((sent+i)%0xffff+1))
			}
		}
		if _, err := d.conn.Write(block[:n*len(packet)]); err != nil {
			return err
		}
		sent += n
	}
	if l.qos > 0 {
		return d.waitForAcks(count)
	}
	return d.flush()
}

func (d *device) waitForAcks(count int) error {
	for d.acked.Load() < int64(count) {
		select {
		case _, open := <-d.progress:
			if !open {
				return troubled()
			}
		case <-time.After(mqttPatience):
			return fmt.Errorf("%d of %d messages were acknowledged", d.acked.Load(), count)
		}
	}
	return nil
}

// runMqttHold reads the server's memory with idle devices, each subscribed to a topic of its own.
func runMqttHold(l *load) (result, error) {
	const atOnce = 50
	errs := make(chan error, atOnce)
	for first := range atOnce {
		go func() { errs <- l.holdDevices(first, atOnce) }()
	}
	for range atOnce {
		if err := <-errs; err != nil {
			return result{}, err
		}
	}
	return l.idleMemory()
}

func (l *load) holdDevices(first, step int) error {
	for i := first; i < l.connections; i += step {
		d, err := l.connectDevice(fmt.Sprintf("device-%d", i), new(atomic.Int64), 64)
		if err == nil {
			err = d.subscribe(d.name+"/commands", l.qos)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
