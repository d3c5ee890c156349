package main

// The four operations whose calls have a budget. Each row has one connection, and messages of 400 B on 100 subjects.

import (
	"fmt"

	"github.com/nats-io/nats.go/jetstream"
)

var countedRows = []wideRow{
	{"counted: a publish with an id", "one three", plain, func(s *scene) step {
		id := cycle("order-%d", 1<<40)
		return publishing(streamConfig{}, 400, 100, func() jetstream.PublishOpt { return jetstream.WithMsgID(id()) })(s)
	}},
	{"counted: taking or releasing a lock", "one three", synced, func(s *scene) step {
		kv := must(s.jetStream().CreateKeyValue(anyTime, jetstream.KeyValueConfig{Bucket: "B", History: 3, Replicas: s.replicas}))
		payload := text(400)
		locks := together(16, 25, func(worker int) func() {
			lock := fmt.Sprint("lock.", worker)
			return func() {
				var revision uint64
				// After a delete, Create reads the key from any replica, which may lag.
				await("the lock", func() (isTaken bool) {
					taken, err := kv.Create(anyTime, lock, payload)
					revision = taken
					return err == nil
				})
				check(kv.Delete(anyTime, lock, jetstream.LastRevision(revision)))
			}
		})
		return func() int { return 2 * locks() }
	}},
	{"counted: a job", "one three", synced, func(s *scene) step {
		consumer := must(s.stream(workQueue).CreateConsumer(anyTime, consumerConfig{Durable: "C"}))
		work := together(16, 100, func(int) func() {
			return func() { check(must(consumer.Next()).DoubleAck(anyTime)) }
		})
		return func() int {
			s.publishMany(1600, text(400), cycle("s.%d.x", 100))
			return work()
		}
	}},
	{"counted: creating and deleting a consumer", "one three", synced, func(s *scene) step {
		stream := s.filled(streamConfig{}, 1000, 100, 400)
		return together(4, 10, func(worker int) func() {
			name := cycle(fmt.Sprint("C", worker, "-%d"), 1<<40)
			return func() {
				consumer := must(stream.CreateConsumer(anyTime, consumerConfig{Durable: name()}))
				check(stream.DeleteConsumer(anyTime, consumer.CachedInfo().Name))
			}
		})
	}},
}
