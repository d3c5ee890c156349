package main

import (
	"fmt"
	"math/rand"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

type streamConfig = jetstream.StreamConfig

const bounded = 256 << 20

var streamRows = []wideRow{
	{"publish 100 B", "one three three-tls encrypted denials rights", plain, publishing(streamConfig{}, 100, 100)},
	{"publish 8 KiB", "one three encrypted", plain, publishing(streamConfig{MaxBytes: bounded}, 8<<10, 100)},
	{"publish 900 KB", "one three", plain, publishing(streamConfig{MaxBytes: bounded}, 900_000, 100)},
	{"publish to memory", "one three", plain, publishing(streamConfig{Storage: jetstream.MemoryStorage, MaxBytes: bounded}, 500, 100)},
	{"publish with compression", "one", plain, publishing(streamConfig{Compression: jetstream.S2Compression}, 1000, 100)},
	{"publish at max_msgs", "one three", plain, publishing(streamConfig{MaxMsgs: 1000}, 200, 100)},
	{"publish on ever new subjects", "one", plain, publishing(streamConfig{}, 100, 1<<40)},
	{"publish with republish", "one", plain, publishing(streamConfig{RePublish: &jetstream.RePublish{Source: "s.>", Destination: "copy.>"}}, 200, 100)},
	{"publish with message ids", "one three", plain, func(s *scene) step {
		id := cycle("order-%d", 1<<40)
		return publishing(streamConfig{}, 200, 100, func() jetstream.PublishOpt { return jetstream.WithMsgID(id()) })(s)
	}},
	{"publish with a TTL", "one", plain, publishing(streamConfig{AllowMsgTTL: true}, 200, 100, func() jetstream.PublishOpt { return jetstream.WithMsgTTL(time.Second) })},
	{"publish at a limit of 100 per subject", "one", plain, func(s *scene) step {
		subjects, payload := s.scaled(2000), text(100)
		s.filled(streamConfig{MaxMsgsPerSubject: 100}, 100*subjects, subjects, 100)
		subject := func() string { return fmt.Sprintf("s.%d.x", rand.Intn(subjects)) }
		return func() int { return s.publishMany(2000, payload, subject) }
	}},
	{"publish one by one", "one three", synced, waitingPublishers(1, 20)},
	{"publish one by one, 16 clients", "one three", synced, waitingPublishers(16, 20)},
	{"the first 100 publishes", "one three", cold, waitingPublishers(1, 100)},
	{"get by sequence", "one three", plain, gets(streamConfig{}, bySequence)},
	{"direct get by sequence", "one three encrypted denials rights", plain, gets(streamConfig{AllowDirect: true}, bySequence)},
	{"direct get by subject", "one", plain, gets(streamConfig{AllowDirect: true}, bySubject("s.%d.x"))},
	{"get by a wildcard", "one", plain, gets(streamConfig{}, bySubject("s.%d.*"))},
	{"fill a mirror", "one three", plain, copying(streamConfig{Mirror: &jetstream.StreamSource{Name: "S"}})},
	{"fill a stream from a source", "one three", plain, copying(streamConfig{Sources: []*jetstream.StreamSource{{Name: "S"}}})},
}

func publishing(config streamConfig, size, subjects int, options ...func() jetstream.PublishOpt) func(*scene) step {
	return func(s *scene) step {
		s.stream(config)
		payload, subject := text(size), cycle("s.%d.x", subjects)
		return func() int { return s.publishMany(min(5000, (16<<20)/size), payload, subject, options...) }
	}
}

func waitingPublishers(clients, times int) func(*scene) step {
	return func(s *scene) step {
		s.stream(streamConfig{})
		return s.publishAndWait(clients, times)
	}
}

func (s *scene) publishAndWait(clients, times int) step {
	return together(clients, times, func(int) func() {
		js, payload := s.newJetStream(), text(200)
		return func() { must(js.Publish(anyTime, "s.x", payload)) }
	})
}

// getter reads a message for a number below that of the subjects.
type getter func(stream jetstream.Stream, n int)

func bySequence(stream jetstream.Stream, n int) { must(stream.GetMsg(anyTime, uint64(10*n+1))) }

func bySubject(format string) getter {
	return func(stream jetstream.Stream, n int) {
		must(stream.GetLastMsgForSubject(anyTime, fmt.Sprintf(format, n)))
	}
}

func gets(config streamConfig, get getter) func(*scene) step {
	return func(s *scene) step {
		subjects := s.scaled(5000)
		stream := s.filled(config, 10*subjects, subjects, 200)
		if config.AllowDirect {
			s.awaitReplicas(stream)
		}
		return together(8, 25, func(int) func() { return func() { get(stream, rand.Intn(subjects)) } })
	}
}

// awaitReplicas is for rows that read from followers, which may lag.
func (s *scene) awaitReplicas(stream jetstream.Stream) {
	if s.replicas == 1 {
		return
	}
	await("the replicas", func() bool {
		for _, replica := range must(stream.Info(anyTime)).Cluster.Replicas {
			if !replica.Current || replica.Lag > 0 {
				return false
			}
		}
		return true
	})
	time.Sleep(100 * time.Millisecond)
}

func copying(config streamConfig) func(*scene) step {
	return func(s *scene) step {
		count, name := s.scaled(20_000), cycle("COPY%d", 1<<40)
		s.filled(streamConfig{}, count, 100, 200)
		return func() int {
			config.Name = name()
			copied := s.stream(config)
			await("the copy", func() bool { return must(copied.Info(anyTime)).State.Msgs == uint64(count) })
			return count
		}
	}
}
