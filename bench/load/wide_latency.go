package main

// Rows that publish at a steady rate, and time each message from its publish to its delivery.

import (
	"encoding/binary"
	"fmt"
	"math/rand"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

var latencyRows = []wideRow{
	{"from publish to delivery, 5,000 a second", "one", paced, delivering(1, 5000)},
	{"from publish to delivery, 1,000 a second", "three", paced, delivering(1, 1000)},
	{"the same over 500 streams, 300 a second", "three", paced, delivering(500, 300)},
}

// delivering has one consumer with acknowledgements on each stream. A step lasts two seconds.
func delivering(streams, perSecond int) func(*scene) step {
	return func(s *scene) step {
		streams := min(streams, s.scaled(streams))
		began, count := time.Now(), 2*perSecond
		took := make(chan int64, count)
		worker := s.newJetStream()
		create := func(name string) {
			s.stream(streamConfig{Name: name, Subjects: []string{name}})
			must(must(worker.CreateConsumer(anyTime, name, consumerConfig{Durable: "C"})).Consume(func(m jetstream.Msg) {
				took <- int64(time.Since(began)) - int64(binary.BigEndian.Uint64(m.Data()))
				check(m.Ack())
			}))
		}
		// Creating hundreds of replicated streams one after the other takes minutes.
		const creators = 20
		s.jetStream()
		together(creators, 1, func(first int) func() {
			return func() {
				for i := first; i < streams; i += creators {
					create(fmt.Sprint("S", i))
				}
			}
		})()
		return func() int {
			start, gap := time.Now(), time.Second/time.Duration(perSecond)
			for i := range count {
				time.Sleep(time.Until(start.Add(time.Duration(i) * gap)))
				payload := binary.BigEndian.AppendUint64(make([]byte, 0, 200), uint64(time.Since(began)))
				must(s.js.PublishAsync(fmt.Sprint("S", rand.Intn(streams)), payload[:200]))
			}
			for range count {
				select {
				case one := <-took:
					s.latencies = append(s.latencies, one)
				case <-time.After(widePatience):
					expect(false, "a message was not delivered")
				}
			}
			return count
		}
	}
}
