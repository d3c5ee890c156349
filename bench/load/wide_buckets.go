package main

import (
	"fmt"
	"math/rand"

	"github.com/nats-io/nats.go/jetstream"
)

var bucketRows = []wideRow{
	{"put keys, 32 at a time", "one three", synced, withKeys(1000, 32, func(kv jetstream.KeyValue, key string, _ int) {
		must(kv.Put(anyTime, key, value))
	})},
	{"get keys, 16 at a time", "one three denials rights", plain, withKeys(20_000, 16, func(kv jetstream.KeyValue, key string, _ int) {
		must(kv.Get(anyTime, key))
	})},
	{"take and release a lock, 16 clients", "one three", synced, withKeys(16, 16, func(kv jetstream.KeyValue, _ string, worker int) {
		lock := fmt.Sprint("lock.", worker)
		// After a delete, Create reads the key from any replica, which may lag.
		await("the lock", func() bool { _, err := kv.Create(anyTime, lock, nil); return err == nil })
		check(kv.Delete(anyTime, lock))
	})},
	{"read a key and update it by revision", "one three", synced, withKeys(16, 16, func(kv jetstream.KeyValue, _ string, worker int) {
		key := fmt.Sprint("key.", worker)
		await("the update", func() bool {
			_, err := kv.Update(anyTime, key, value, must(kv.Get(anyTime, key)).Revision())
			return err == nil
		})
	})},
	{"watch one key, and stop", "one three denials rights", plain, withKeys(1000, 4, func(kv jetstream.KeyValue, key string, _ int) {
		watcher := must(kv.Watch(anyTime, key))
		expect(<-watcher.Updates() != nil, "the watch of %s has no value", key)
		check(watcher.Stop())
	})},
	{"list 10,000 keys", "one three", plain, func(s *scene) step {
		count := s.scaled(10_000)
		kv := s.bucket(count)
		return alone(func() { expect(len(must(kv.Keys(anyTime))) == count, "keys are missing") })
	}},
	{"put keys for 20 watchers", "one three", plain, func(s *scene) step {
		kv, seen := s.bucket(0), newTally()
		for range 20 {
			updates := must(kv.WatchAll(anyTime, jetstream.UpdatesOnly())).Updates()
			go func() {
				for range updates {
					seen.add()
				}
			}()
		}
		key := cycle("$KV.B.key.%d", 1<<40)
		return func() int { return seen.take(20 * s.publishMany(200, value, key)) }
	}},
	{"put objects of 20 KB", "one three", synced, objects(20_000, 4, putObject)},
	{"get objects of 20 KB", "one three", plain, objects(20_000, 4, getObject)},
	{"put objects of 20 MB", "one three encrypted", plain, objects(20_000_000, 1, putObject)},
	{"get objects of 20 MB", "one three encrypted", plain, objects(20_000_000, 1, getObject)},
}

var value = text(100)

func (s *scene) bucket(keys int) jetstream.KeyValue {
	kv := must(s.jetStream().CreateKeyValue(anyTime, jetstream.KeyValueConfig{Bucket: "B", Replicas: s.replicas}))
	s.publishMany(keys, value, cycle("$KV.B.key.%d", keys))
	s.awaitReplicas(must(s.js.Stream(anyTime, "KV_B")))
	return kv
}

// withKeys gives each worker a connection of its own, and each operation a random key.
func withKeys(keys, workers int, operation func(kv jetstream.KeyValue, key string, worker int)) func(*scene) step {
	return func(s *scene) step {
		count := s.scaled(keys)
		s.bucket(count)
		return together(workers, 10, func(worker int) func() {
			kv := must(s.newJetStream().KeyValue(anyTime, "B"))
			return func() { operation(kv, fmt.Sprint("key.", rand.Intn(count)), worker) }
		})
	}
}

type objectOperation func(store jetstream.ObjectStore, name string, content []byte)

func putObject(store jetstream.ObjectStore, name string, content []byte) {
	must(store.PutBytes(anyTime, name, content))
}

func getObject(store jetstream.ObjectStore, name string, content []byte) {
	expect(len(must(store.GetBytes(anyTime, name))) == len(content), "%s has another size", name)
}

func objects(size, workers int, operation objectOperation) func(*scene) step {
	return func(s *scene) step {
		store := must(s.jetStream().CreateObjectStore(anyTime, jetstream.ObjectStoreConfig{Bucket: "O", Replicas: s.replicas}))
		content := text(s.scaled(size))
		return together(workers, 1, func(worker int) func() {
			name := fmt.Sprint("object-", worker)
			putObject(store, name, content)
			s.awaitReplicas(must(s.js.Stream(anyTime, "OBJ_O")))
			return func() { operation(store, name, content) }
		})
	}
}
