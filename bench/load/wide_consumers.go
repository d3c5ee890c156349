package main

import (
	"fmt"

	"github.com/nats-io/nats.go/jetstream"
)

type consumerConfig = jetstream.ConsumerConfig

var workQueue = streamConfig{Retention: jetstream.WorkQueuePolicy}

var consumerRows = []wideRow{
	{"read in order, 200 B", "one three encrypted behind-leaf", plain, reading(50_000, 200, 1)},
	{"read in order, 64 KiB", "one three behind-leaf", plain, reading(500, 64<<10, 1)},
	{"read one subject of 100", "one", plain, reading(100_000, 200, 100)},
	{"publish, consume and acknowledge", "one three three-tls behind-leaf denials rights", plain, pipeline(streamConfig{}, 1, 200)},
	{"the same with 16 KiB", "one three", plain, pipeline(streamConfig{MaxBytes: bounded}, 1, 16<<10)},
	{"the same in a work queue", "one three", plain, pipeline(workQueue, 1, 200)},
	{"the same with 5 consumers of an interest stream", "one three", plain, pipeline(streamConfig{Retention: jetstream.InterestPolicy}, 5, 200)},
	{"16 workers take one job at a time", "one three denials rights", synced, func(s *scene) step {
		must(s.stream(workQueue).CreateConsumer(anyTime, consumerConfig{Durable: "C"}))
		work := together(16, 10, func(int) func() {
			consumer := must(s.newJetStream().Consumer(anyTime, "S", "C"))
			return func() { check(must(consumer.Next()).DoubleAck(anyTime)) }
		})
		return func() int {
			s.publishMany(160, text(200), cycle("s.%d", 1))
			return work()
		}
	}},
	{"jobs one at a time beside 20,000 that were given up", "one three", synced, func(s *scene) step {
		count := s.scaled(20_000)
		consumer := must(s.filled(workQueue, count, 1, 100).CreateConsumer(anyTime, consumerConfig{Durable: "C", MaxDeliver: 1}))
		for count > 0 {
			for m := range must(consumer.Fetch(min(count, 500))).Messages() {
				check(m.Nak())
				count--
			}
		}
		js := s.newJetStream()
		return together(1, 20, func(int) func() {
			return func() {
				must(js.Publish(anyTime, "s.x", nil))
				check(must(consumer.Next()).DoubleAck(anyTime))
			}
		})
	}},
	{"refuse each message once", "one three", plain, func(s *scene) step {
		return consuming(s, streamConfig{}, 1, 200, func(m jetstream.Msg) bool {
			isAgain := must(m.Metadata()).NumDelivered > 1
			if !isAgain {
				check(m.Nak())
			}
			return isAgain
		})
	}},
}

// reading reads one in `oneIn` of the stream's messages with a new ordered consumer.
func reading(stored, size, oneIn int) func(*scene) step {
	return func(s *scene) step {
		count := s.scaled(stored / oneIn)
		stream := s.filled(streamConfig{}, count*oneIn, oneIn, size)
		return func() int {
			received := newTally()
			consumer := must(stream.OrderedConsumer(anyTime, jetstream.OrderedConsumerConfig{FilterSubjects: []string{"s.0.x"}}))
			defer must(consumer.Consume(func(jetstream.Msg) { received.add() })).Stop()
			return received.take(count)
		}
	}
}

func pipeline(config streamConfig, consumers, size int) func(*scene) step {
	return func(s *scene) step {
		return consuming(s, config, consumers, size, func(jetstream.Msg) bool { return true })
	}
}

// consuming publishes, and waits until each consumer has acknowledged every message. It does so if `handle` returns true.
func consuming(s *scene, config streamConfig, consumers, size int, handle func(jetstream.Msg) bool) step {
	s.stream(config)
	finished, payload, count := newTally(), text(size), min(2000, (8<<20)/size)
	for i := range consumers {
		consumer := must(s.newJetStream().CreateConsumer(anyTime, "S", consumerConfig{Durable: fmt.Sprint("C", i)}))
		must(consumer.Consume(func(m jetstream.Msg) {
			if handle(m) {
				check(m.Ack())
				finished.add()
			}
		}))
	}
	return func() int {
		return finished.take(consumers * s.publishMany(count, payload, cycle("s.%d", 100)))
	}
}
