package main

// A client of MQTT 3.1.1 that does nothing per message but count it. The Paho client hands each
// message from goroutine to goroutine and writes it alone, and so is slower than both servers.

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"
)

const (
	mqttConnect    = 0x10
	mqttConnack    = 0x20
	mqttPublish    = 0x30
	mqttPuback     = 0x40
	mqttSubscribe  = 0x82
	mqttSuback     = 0x90
	mqttPingreq    = 0xc0
	mqttPingresp   = 0xd0
	mqttDisconnect = 0xe0

	mqttPatience = 60 * time.Second
)

type device struct {
	name     string
	conn     net.Conn
	received *atomic.Int64
	acked    atomic.Int64
	hasLeft  atomic.Bool
	// progress is signalled after each read; answers has all packets but PUBLISH and PUBACK.
	progress chan struct{}
	answers  chan []byte
}

func mqttPacket(first byte, body []byte) []byte {
	return append(binary.AppendUvarint([]byte{first}, uint64(len(body))), body...)
}

func appendText(to []byte, text string) []byte {
	return append(binary.BigEndian.AppendUint16(to, uint16(len(text))), text...)
}

// connectDevice logs in with a clean session and without keep-alive.
func (l *load) connectDevice(name string, received *atomic.Int64, readBytes int) (*device, error) {
	conn, err := net.Dial("tcp", l.mqtt)
	if err != nil {
		return nil, err
	}
	d := &device{name: name, conn: conn, received: received}
	d.progress, d.answers = make(chan struct{}, 1), make(chan []byte, 1)
	go d.read(make([]byte, readBytes))
	body := appendText(append(appendText(nil, "MQTT"), 4, 2, 0, 0), name)
	return d, d.ask(mqttPacket(mqttConnect, body), mqttConnack, 2, 0, 0)
}

func (d *device) subscribe(filter string, qos int) error {
	body := append(appendText([]byte{0, 1}, filter), byte(qos))
	return d.ask(mqttPacket(mqttSubscribe, body), mqttSuback, 3, 0, 1, byte(qos))
}

func (d *device) hangUp() {
	d.hasLeft.Store(true)
	_, err := d.conn.Write(mqttPacket(mqttDisconnect, nil))
	report(errors.Join(err, d.conn.Close()))
}

func (d *device) flush() error {
	return d.ask(mqttPacket(mqttPingreq, nil), mqttPingresp, 0)
}

func (d *device) ask(packet []byte, want ...byte) error {
	if _, err := d.conn.Write(packet); err != nil {
		return err
	}
	select {
	case got := <-d.answers:
		if string(got) != string(want) {
			return fmt.Errorf("%s got [% x] instead of [% x]", d.name, got, want)
		}
		return nil
	case <-time.After(mqttPatience):
		return fmt.Errorf("%s waited in vain for [% x]", d.name, want)
	}
}

// read acknowledges all that one read has brought with one write.
func (d *device) read(buffer []byte) {
	defer close(d.answers)
	defer close(d.progress)
	var acks, rest []byte
	for {
		kept := copy(buffer, rest)
		n, err := d.conn.Read(buffer[kept:])
		if rest, acks = d.process(buffer[:kept+n], acks[:0]); err == nil && len(acks) > 0 {
			_, err = d.conn.Write(acks)
		}
		if len(rest) == len(buffer) {
			err = fmt.Errorf("a packet of more than %d bytes", len(buffer))
		}
		if err != nil {
			if !d.hasLeft.Load() {
				report(fmt.Errorf("%s was disconnected: %w", d.name, err))
			}
			return
		}
		select {
		case d.progress <- struct{}{}:
		default:
		}
	}
}

// process returns the beginning of an unfinished packet, and the acknowledgements that are due.
func (d *device) process(data, acks []byte) ([]byte, []byte) {
	var received, acked int64
	for len(data) >= 2 {
		size, n := binary.Uvarint(data[1:])
		end := 1 + n + int(size)
		if n <= 0 || end > len(data) {
			break
		}
		switch data[0] & 0xf0 {
		case mqttPublish:
			received++
			if data[0]&6 != 0 {
				id := data[3+n+int(binary.BigEndian.Uint16(data[1+n:])):]
				acks = append(acks, mqttPuback, 2, id[0], id[1])
			}
		case mqttPuback:
			acked++
		default:
			d.answers <- append([]byte(nil), data[:end]...)
		}
		data = data[end:]
	}
	d.received.Add(received)
	d.acked.Add(acked)
	return data, acks
}
