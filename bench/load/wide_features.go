package main

// Features that fewer applications use than those of the other tables.

import (
	"bytes"
	"fmt"
	"math/rand"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

var featureRows = []wideRow{
	{"messages to 500 wildcard subscriptions", "one routes", plain, func(s *scene) step {
		from, to, received, count := s.near(), s.far(), newTally(), s.scaled(500)
		for i := range count {
			must(to.Subscribe(fmt.Sprintf("site.%d.*.>", i), func(*nats.Msg) { received.add() }))
		}
		s.ready(from, to)
		return func() int {
			for range 2000 {
				check(from.Publish(fmt.Sprintf("site.%d.%d.state", rand.Intn(count), rand.Intn(100)), value))
			}
			return received.take(2000)
		}
	}},
	{"trace a message", "one routes", plain, func(s *scene) step {
		from, to, traces := s.near(), s.far(), newTally()
		must(to.Subscribe("m.x", func(*nats.Msg) {}))
		must(from.Subscribe("traces", func(*nats.Msg) { traces.add() }))
		s.ready(from, to)
		s.ready(to, from)
		servers := 1 + min(len(s.load.far), 1)
		return func() int {
			for range 200 {
				check(from.PublishMsg(&nats.Msg{Subject: "m.x", Data: value, Header: nats.Header{"Nats-Trace-Dest": {"traces"}}}))
			}
			return traces.take(200*servers) / servers
		}
	}},
	{"ask who the user is", "users", plain, func(s *scene) step {
		nc := s.near()
		return alone(func() { must(nc.Request("$SYS.REQ.USER.INFO", nil, widePatience)) })
	}},
	{"publish atomic batches of 100", "one three", synced, func(s *scene) step {
		s.stream(streamConfig{AllowAtomicPublish: true})
		return together(4, 2, func(worker int) func() {
			nc, id := s.near(), cycle(fmt.Sprint(worker, "-%d"), 1<<40)
			return func() {
				batch := id()
				numbered := func(n int) *nats.Msg {
					return &nats.Msg{Subject: "s.x", Data: value, Header: nats.Header{"Nats-Batch-Id": {batch}, "Nats-Batch-Sequence": {fmt.Sprint(n)}}}
				}
				for n := 1; n < 100; n++ {
					check(nc.PublishMsg(numbered(n)))
				}
				last := numbered(100)
				last.Header.Set("Nats-Batch-Commit", "1")
				expectSuccess(must(nc.RequestMsg(last, widePatience)))
			}
		})
	}},
	{"add to 100 counters", "one three", plain, withHeader(streamConfig{AllowMsgCounter: true}, nil, "Nats-Incr", "+1")},
	{"publish with a rollup of the subject", "one three", plain, withHeader(streamConfig{AllowRollup: true}, value, "Nats-Rollup", "sub")},
	{"push to a queue group and acknowledge", "one three", plain, func(s *scene) step {
		s.stream(streamConfig{})
		finished := newTally()
		for range 3 {
			must(must(s.near().JetStream()).QueueSubscribe("s.>", "workers", func(*nats.Msg) { finished.add() }))
		}
		return func() int { return finished.take(s.publishMany(2000, value, cycle("s.%d", 100))) }
	}},
	{"consume with a pinned client", "one three", plain, pulling(consumerConfig{PriorityGroups: []string{"all"}, PriorityPolicy: jetstream.PriorityPolicyPinned, PinnedTTL: time.Minute}, jetstream.PullPriorityGroup("all"))},
	{"consume with a backoff and max_deliver", "one three", plain, pulling(consumerConfig{MaxDeliver: 4, BackOff: []time.Duration{time.Minute, time.Hour}})},
	{"consume with sampled acknowledgements", "one", plain, pulling(consumerConfig{SampleFrequency: "100%"})},
	{"start to read at a time", "one", plain, func(s *scene) step {
		count := s.scaled(50_000)
		stream := s.filled(streamConfig{}, count, 100, 100)
		start := must(stream.GetMsg(anyTime, uint64(count/2))).Time
		config := consumerConfig{DeliverPolicy: jetstream.DeliverByStartTimePolicy, OptStartTime: &start, MemoryStorage: true}
		return alone(func() {
			consumer := must(stream.CreateConsumer(anyTime, config))
			must(consumer.Next())
			check(stream.DeleteConsumer(anyTime, consumer.CachedInfo().Name))
		})
	}},
	{"direct get of 100 messages at once", "one", plain, directBatches(`{"seq":1000,"batch":100}`, 100)},
	{"direct get of the last of 500 subjects", "one", plain, directBatches(`{"multi_last":["s.>"]}`, 500)},
	{"the history of a key", "one three", plain, func(s *scene) step {
		kv := must(s.jetStream().CreateKeyValue(anyTime, jetstream.KeyValueConfig{Bucket: "B", History: 10, Replicas: s.replicas}))
		keys := s.scaled(1000)
		s.publishMany(10*keys, value, cycle("$KV.B.key.%d", keys))
		s.awaitReplicas(must(s.js.Stream(anyTime, "KV_B")))
		return together(4, 5, func(int) func() {
			return func() {
				expect(len(must(kv.History(anyTime, fmt.Sprint("key.", rand.Intn(keys))))) == 10, "a revision is missing")
			}
		})
	}},
	{"purge keys, 16 at a time", "one three", synced, withKeys(1000, 16, func(kv jetstream.KeyValue, key string, _ int) { check(kv.Purge(anyTime, key)) })},
	{"list 200 streams", "one", plain, func(s *scene) step {
		for i := range s.scaled(200) {
			s.stream(streamConfig{Name: fmt.Sprint("S", i)})
		}
		return alone(func() {
			list := s.js.ListStreams(anyTime)
			for range list.Info() {
			}
			check(list.Err())
		})
	}},
	{"back up a stream of 20 MB", "one", plain, func(s *scene) step {
		s.filled(streamConfig{}, s.scaled(20_000), 100, 1000)
		nc := s.near()
		return alone(func() {
			chunks := must(nc.SubscribeSync(nc.NewInbox()))
			defer chunks.Unsubscribe()
			expectSuccess(must(nc.Request("$JS.API.STREAM.SNAPSHOT.S", fmt.Appendf(nil, `{"deliver_subject":%q}`, chunks.Subject), widePatience)))
			for chunk := must(chunks.NextMsg(widePatience)); len(chunk.Data) > 0; chunk = must(chunks.NextMsg(widePatience)) {
				if chunk.Reply != "" {
					check(chunk.Respond(nil))
				}
			}
		})
	}},
}

func expectSuccess(response *nats.Msg) {
	expect(bytes.HasPrefix(response.Data, []byte("{")) && !bytes.Contains(response.Data, []byte(`"error":`)), "the response is %q", response.Data)
}

// withHeader publishes on 100 subjects, with 1,000 messages in flight.
func withHeader(config streamConfig, payload []byte, name, content string) func(*scene) step {
	return func(s *scene) step {
		s.stream(config)
		subject := cycle("s.%d", 100)
		return func() int {
			futures := make([]jetstream.PubAckFuture, 1000)
			for i := range futures {
				futures[i] = must(s.js.PublishMsgAsync(&nats.Msg{Subject: subject(), Data: payload, Header: nats.Header{name: {content}}}))
			}
			late := time.After(widePatience)
			for _, future := range futures {
				awaitAck(future, late)
			}
			return len(futures)
		}
	}
}

func pulling(config consumerConfig, options ...jetstream.PullConsumeOpt) func(*scene) step {
	return func(s *scene) step {
		s.stream(streamConfig{})
		config.Durable = "C"
		finished := newTally()
		must(must(s.newJetStream().CreateConsumer(anyTime, "S", config)).Consume(func(m jetstream.Msg) {
			check(m.Ack())
			finished.add()
		}, options...))
		return func() int { return finished.take(s.publishMany(2000, value, cycle("s.%d", 100))) }
	}
}

func directBatches(request string, count int) func(*scene) step {
	return func(s *scene) step {
		s.filled(streamConfig{AllowDirect: true}, s.scaled(50_000)+2000, 500, 200)
		nc, received := s.near(), newTally()
		inbox := must(nc.Subscribe(nc.NewInbox(), func(*nats.Msg) { received.add() })).Subject
		return func() int {
			check(nc.PublishRequest("$JS.API.DIRECT.GET.S", inbox, []byte(request)))
			// The last one only marks the end.
			return received.take(count+1) - 1
		}
	}
}
