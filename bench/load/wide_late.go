package main

// Rows that were written from the manual after the server was tuned. The summary has their mean separately.

import (
	"fmt"
	"math/rand"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

var lateRows = []wideRow{
	{"a queue group of 10", "one routes", plain, func(s *scene) step {
		from, received, payload := s.near(), newTally(), text(300)
		for range 10 {
			to := s.far()
			must(to.QueueSubscribe("m.jobs", "workers", func(*nats.Msg) { received.add() }))
			s.ready(from, to)
		}
		return func() int {
			for range 5000 {
				check(from.Publish("m.jobs", payload))
			}
			return received.take(5000)
		}
	}},
	{"messages with 10 tokens", "one", plain, func(s *scene) step {
		return flow(s, 1, 5000, cycle("m.eu.west.plant.7.line.%d.sensor.temp.raw", 300), text(60), nil)
	}},
	{"flush", "one tls", plain, func(s *scene) step {
		return together(8, 50, func(int) func() {
			nc := s.near()
			return func() { check(nc.Flush()) }
		})
	}},
	{"requests with an inbox each", "one routes", plain, func(s *scene) step {
		service := s.far()
		must(service.Subscribe("service", func(m *nats.Msg) { check(m.Respond(m.Data)) }))
		nc := s.near()
		s.ready(nc, service)
		nc.Opts.UseOldRequestStyle = true
		return alone(func() { must(nc.Request("service", value, widePatience)) })
	}},
	{"/accountz", "one", plain, page("/accountz?acc=$G", 10)},
	{"/routez", "routes", plain, page("/routez", 10)},
	{"publish with a transform", "one three", plain, publishing(streamConfig{SubjectTransform: &jetstream.SubjectTransformConfig{Source: "s.*.x", Destination: "s.{{partition(8,1)}}.{{wildcard(1)}}"}}, 300, 100)},
	{"publish at max_age", "one three", plain, publishing(streamConfig{MaxAge: 200 * time.Millisecond}, 300, 100)},
	{"publish with an expected stream", "one", plain, publishing(streamConfig{}, 300, 100, func() jetstream.PublishOpt { return jetstream.WithExpectStream("S") })},
	{"publish 100 KB to memory", "one three", plain, publishing(streamConfig{Storage: jetstream.MemoryStorage, MaxBytes: bounded / 4}, 100_000, 100)},
	{"publish the last value of 1,000 subjects", "one three", plain, publishing(streamConfig{MaxMsgsPerSubject: 1}, 300, 1000)},
	{"fetch batches of 50", "one three", plain, func(s *scene) step {
		consumer := must(s.stream(streamConfig{}).CreateConsumer(anyTime, consumerConfig{Durable: "C", AckPolicy: jetstream.AckAllPolicy}))
		return func() int {
			s.publishMany(1000, value, cycle("s.%d", 10))
			for left := 1000; left > 0; {
				var last jetstream.Msg
				for last = range must(consumer.Fetch(50)).Messages() {
					left--
				}
				check(last.Ack())
			}
			return 1000
		}
	}},
	{"read only headers", "one", plain, readingWith(20_000, jetstream.OrderedConsumerConfig{HeadersOnly: true})},
	{"read the last message of each subject", "one three", plain, readingWith(2000, jetstream.OrderedConsumerConfig{DeliverPolicy: jetstream.DeliverLastPerSubjectPolicy})},
	{"read three subjects of 2,000", "one", plain, readingWith(30, jetstream.OrderedConsumerConfig{FilterSubjects: []string{"s.1.x", "s.500.x", "s.1999.x"}})},
	{"get the next message of a subject", "one", plain, gets(streamConfig{AllowDirect: true}, func(stream jetstream.Stream, n int) {
		must(stream.GetMsg(anyTime, uint64(1+rand.Intn(n+1)), jetstream.WithGetMsgSubject(fmt.Sprintf("s.%d.x", n))))
	})},
	{"get a key that is missing", "one three", plain, withKeys(1000, 8, func(kv jetstream.KeyValue, key string, _ int) {
		_, err := kv.Get(anyTime, "no."+key)
		expect(err == jetstream.ErrKeyNotFound, "a get had the result %v", err)
	})},
	{"the status of a bucket", "one", plain, withKeys(1000, 4, func(kv jetstream.KeyValue, _ string, _ int) { must(kv.Status(anyTime)) })},
	{"the description of an object", "one", plain, objects(20_000, 4, func(store jetstream.ObjectStore, name string, _ []byte) {
		must(store.GetInfo(anyTime, name))
	})},
	{"find the stream of a subject", "one", plain, onStream(func(s *scene, _ jetstream.Stream, _ int) { must(s.js.StreamNameBySubject(anyTime, "s.7.x")) })},
}

// readingWith reads a stream of 20,000 messages on 2,000 subjects, of which the consumer gets `count`.
func readingWith(count int, config jetstream.OrderedConsumerConfig) func(*scene) step {
	return func(s *scene) step {
		stream := s.filled(streamConfig{}, 20_000, 2000, 1000)
		return func() int {
			received := newTally()
			defer must(must(stream.OrderedConsumer(anyTime, config)).Consume(func(jetstream.Msg) { received.add() })).Stop()
			return received.take(count)
		}
	}
}
