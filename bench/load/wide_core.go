package main

import (
	"fmt"
	"io"
	"net/http"

	"github.com/nats-io/nats.go"
)

const everyLink = "one tls websocket users accounts mapped routes routes-s2 three-tls leaf leaf-s2 leaf-tls gateway"

var coreRows = []wideRow{
	{"messages of 100 B", everyLink, plain, messages(100, 1, nil)},
	{"messages of 1 KiB", "one leaf leaf-s2 routes-s2 gateway", plain, messages(1<<10, 1, nil)},
	{"messages of 16 KiB", "one tls websocket accounts mapped routes leaf-s2", plain, messages(16<<10, 1, nil)},
	{"messages of 900 KB", "one tls routes", plain, messages(900_000, 1, nil)},
	{"messages of 8 KiB to 10 subscribers", "one", plain, messages(8<<10, 10, nil)},
	{"messages with headers", "one routes", plain, messages(200, 1, nats.Header{"Trace": {"4bf92f3577b34da6"}, "Type": {"order"}})},
	{"requests of 8 clients", "one tls users accounts routes leaf gateway", plain, requests(8, 200)},
	{"requests of 64 KiB", "one accounts gateway", plain, requests(4, 64<<10)},
	{"requests without a responder", "one", plain, func(s *scene) step {
		return together(8, 50, func(int) func() {
			nc := s.near()
			return func() {
				_, err := nc.Request("nobody", nil, widePatience)
				expect(err == nats.ErrNoResponders, "a request got %v", err)
			}
		})
	}},
	{"messages on ever new subjects", "one mapped routes", plain, func(s *scene) step {
		return flow(s, 1, 2000, cycle("m.%d", 1<<40), text(100), nil)
	}},
	{"messages to 200 queue groups", "one routes leaf gateway", plain, func(s *scene) step {
		from, to, received, groups := s.near(), s.far(), newTally(), s.scaled(200)
		for i := range groups {
			must(to.QueueSubscribe("m.jobs", fmt.Sprint(i), func(*nats.Msg) { received.add() }))
		}
		s.ready(from, to)
		return func() int {
			for range 50 {
				check(from.Publish("m.jobs", nil))
			}
			return received.take(50 * groups)
		}
	}},
	{"connect", "one tls websocket users nkeys", plain, func(s *scene) step {
		return together(4, 10, func(int) func() { return func() { s.near().Close() } })
	}},
	{"connect with a hashed password", "bcrypt", plain, func(s *scene) step {
		return together(2, 1, func(int) func() { return func() { s.near().Close() } })
	}},
	{"subscribe and unsubscribe", "one routes leaf", plain, func(s *scene) step {
		nc, count := s.near(), s.scaled(10_000)
		return func() int {
			for _, sub := range subscribeMany(nc, "device.%d.state", count) {
				check(sub.Unsubscribe())
			}
			check(nc.FlushTimeout(widePatience))
			return count
		}
	}},
	{"/varz", "one", plain, page("/varz", 10)},
	{"/healthz", "one", plain, page("/healthz", 10)},
	{"/connz?subs=1 with 500 connections", "one", plain, page("/connz?subs=1", 500)},
	{"/subsz?subs=1 with 500 connections", "one", plain, page("/subsz?subs=1", 500)},
}

func messages(size, subscribers int, header nats.Header) func(*scene) step {
	return func(s *scene) step {
		return flow(s, subscribers, min(5000, (8<<20)/size/subscribers), cycle("m.%d", 1), text(size), header)
	}
}

// flow publishes `count` messages in each step, and waits for their deliveries.
func flow(s *scene, subscribers, count int, subject func() string, payload []byte, header nats.Header) step {
	from, received := s.near(), newTally()
	for range subscribers {
		to := s.far()
		must(to.Subscribe("m.>", func(*nats.Msg) { received.add() }))
		s.ready(from, to)
	}
	return func() int {
		for range count {
			check(from.PublishMsg(&nats.Msg{Subject: subject(), Data: payload, Header: header}))
		}
		return received.take(count * subscribers)
	}
}

func requests(clients, size int) func(*scene) step {
	return func(s *scene) step {
		service, payload := s.far(), text(size)
		must(service.QueueSubscribe("service", "workers", func(m *nats.Msg) { check(m.Respond(m.Data)) }))
		s.ready(s.near(), service)
		return together(clients, 50, func(int) func() {
			nc := s.near()
			// The inbox has to be known at the other end before the first response.
			await("a response", func() bool { _, err := nc.Request("service", nil, widePatience/100); return err == nil })
			return func() { must(nc.Request("service", payload, widePatience)) }
		})
	}
}

func subscribeMany(nc *nats.Conn, format string, count int) []*nats.Subscription {
	subs, unread := make([]*nats.Subscription, count), make(chan *nats.Msg)
	for i := range subs {
		subs[i] = must(nc.ChanSubscribe(fmt.Sprintf(format, i), unread))
	}
	check(nc.FlushTimeout(widePatience))
	return subs
}

func page(path string, connections int) func(*scene) step {
	return func(s *scene) step {
		for i := range s.scaled(connections) {
			subscribeMany(s.near(), fmt.Sprintf("client.%d.%%d", i), 5)
		}
		return alone(func() { s.get(path) })
	}
}

func (s *scene) get(path string) {
	response := must(http.Get(s.monitor + path))
	defer response.Body.Close()
	must(io.Copy(io.Discard, response.Body))
	expect(response.StatusCode == http.StatusOK, "%s has the status %d", path, response.StatusCode)
}
