// Order per key: workers on a stream whose messages have `-subjects` keys.
package main

import (
	"fmt"
	"math/rand"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

func keySubject(key int) string { return fmt.Sprintf("%s.%d", benchSubject, key) }

// keyedConsumer stores `count` messages, and makes a durable that has order per key if `-order` says so.
func (l *load) keyedConsumer(count int, keyOf func(n int) int) (jetstream.Consumer, error) {
	c, err := l.openJetStream("worker")
	if err != nil {
		return nil, err
	}
	if err := c.create(jetstream.StreamConfig{}); err != nil {
		return nil, err
	}
	if err := c.publishAsync(func(n int) string { return keySubject(keyOf(n)) }, count, payloadOf(l.size)); err != nil {
		return nil, err
	}
	config := jetstream.ConsumerConfig{Durable: "workers", AckPolicy: jetstream.AckExplicitPolicy, MaxAckPending: l.ackPending}
	if l.order {
		config.Metadata = map[string]string{"tnatsd.order": "subject", "tnatsd.order.look_ahead": strconv.Itoa(l.lookAhead)}
	}
	ctx, cancel := background()
	defer cancel()
	return c.js.CreateConsumer(ctx, benchStream, config)
}

// runJsKeyed measures one client that fetches and acknowledges at once. With `held`, `-look-ahead` messages
// wait behind their keys until the end.
func runJsKeyed(held bool) func(*load) (result, error) {
	return func(l *load) (result, error) {
		more := 0
		if held {
			more = l.lookAhead
		}
		consumer, err := l.keyedConsumer(l.warmup+l.count+more, func(n int) int { return n % l.subjects })
		if err != nil {
			return result{}, err
		}
		ctx, cancel := background()
		defer cancel()
		if err := workOff(ctx, consumer, l.warmup); err != nil {
			return result{}, err
		}
		before, err := consumer.Info(ctx)
		if err != nil {
			return result{}, err
		}
		if found := int(before.Delivered.Stream) - l.warmup; found < more*9/10 {
			return result{}, fmt.Errorf("%d messages are held instead of %d", found, more)
		}
		w := openWindow(l.pid)
		if err := workOff(ctx, consumer, l.count); err != nil {
			return result{}, err
		}
		return w.close(int64(l.count)), troubled()
	}
}

// runJsWorkers measures `-requesters` workers that take one message at a time, with random keys, and work for 10 ms.
// Two that work on one key at once fail the run.
func runJsWorkers(l *load) (result, error) {
	random := rand.New(rand.NewSource(l.seed))
	consumer, err := l.keyedConsumer(l.warmup+l.count, func(int) int { return random.Intn(l.subjects) })
	if err != nil {
		return result{}, err
	}
	busy := make(map[string]*atomic.Bool, l.subjects)
	for key := range l.subjects {
		busy[keySubject(key)] = new(atomic.Bool)
	}
	return l.measureOperations(func(int) error {
		m, err := consumer.Next(jetstream.FetchMaxWait(time.Minute))
		if err != nil {
			return err
		}
		if busy[m.Subject()].Swap(true) {
			return fmt.Errorf("two workers have %s", m.Subject())
		}
		time.Sleep(10 * time.Millisecond)
		busy[m.Subject()].Store(false)
		return m.Ack()
	})
}
