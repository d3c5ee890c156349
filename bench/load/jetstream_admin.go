// Making and deleting streams and consumers, and what a crashed leader costs. A "message" of these loads is one such task.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// task is the nth of its kind.
type task func(ctx context.Context, c *jsClient, n int) error

// runJsAdmin does tasks on `requesters` connections, beside a stream and a durable that are there already.
func runJsAdmin(do task) func(*load) (result, error) {
	return func(l *load) (result, error) {
		clients, err := l.openJetStreams(l.requesters, "admin")
		if err != nil {
			return result{}, err
		}
		ctx, cancel := context.WithTimeout(context.Background(), 10*jsPatience)
		defer cancel()
		if err := clients[0].create(jetstream.StreamConfig{}); err != nil {
			return result{}, err
		}
		if err := makeSameDurable(ctx, clients[0], 0); err != nil {
			return result{}, err
		}
		run := func(first, count int) error {
			return each(clients, count, func(c *jsClient, i, share int) (err error) {
				for n := 0; n < share && err == nil; n++ {
					err = do(ctx, c, first+n*len(clients)+i)
				}
				return err
			})
		}
		if err := run(1, l.warmup); err != nil {
			return result{}, err
		}
		w := openWindow(l.pid)
		if err := run(1+l.warmup, l.count); err != nil {
			return result{}, err
		}
		r := w.close(int64(l.count))
		r.EachMs = 1000 / r.Rate
		return r, troubled()
	}
}

func numberedStream(n int) string { return fmt.Sprintf("%s%d", benchStream, n) }

func makeStream(ctx context.Context, c *jsClient, n int) error {
	_, err := c.js.CreateStream(ctx, jetstream.StreamConfig{Name: numberedStream(n), Replicas: c.replicas})
	return err
}

func makeDurable(ctx context.Context, c *jsClient, n int) error {
	_, err := c.js.CreateOrUpdateConsumer(ctx, benchStream, jetstream.ConsumerConfig{Durable: fmt.Sprintf("d%d", n)})
	return err
}

func makeSameDurable(ctx context.Context, c *jsClient, _ int) error {
	return makeDurable(ctx, c, 0)
}

func makeStreamWithDurable(ctx context.Context, c *jsClient, n int) error {
	if err := makeStream(ctx, c, n); err != nil {
		return err
	}
	_, err := c.js.CreateConsumer(ctx, numberedStream(n), jetstream.ConsumerConfig{Durable: "d"})
	return err
}

// makeWatcher makes and deletes the consumer with which clients watch a bucket.
func makeWatcher(ctx context.Context, c *jsClient, n int) error {
	name := fmt.Sprintf("w%d", n)
	_, err := c.js.CreateConsumer(ctx, benchStream, jetstream.ConsumerConfig{
		Name: name, AckPolicy: jetstream.AckNonePolicy, Replicas: 1, MemoryStorage: true, InactiveThreshold: 5 * time.Minute,
	})
	if err != nil {
		return err
	}
	return c.js.DeleteConsumer(ctx, benchStream, name)
}

// runJsFailover kills the first server, and measures until each stream that it led has acknowledged a message again.
func runJsFailover(l *load) (result, error) {
	doomed, err := l.openJetStream("maker")
	if err != nil {
		return result{}, err
	}
	led, err := l.streamsLedBy(doomed)
	if err != nil {
		return result{}, err
	}
	doomed.nc.Close()
	l.url = strings.Split(l.far, ",")[0]
	c, err := l.openJetStream("publisher")
	if err != nil {
		return result{}, err
	}
	time.Sleep(time.Duration(l.seconds * float64(time.Second)))
	server, err := os.FindProcess(l.pid)
	if err != nil {
		return result{}, err
	}
	began := time.Now()
	if err := server.Kill(); err != nil {
		return result{}, err
	}
	l.requesters = len(led)
	err = l.askConcurrently(len(led), func(n int) error { return publishUntilTaken(c.nc, led[n]) })
	return result{Messages: int64(len(led)), HealedMs: time.Since(began).Seconds() * 1000}, err
}

// streamsLedBy makes the streams, and returns those that the client's server leads: at least the first.
func (l *load) streamsLedBy(c *jsClient) (led []string, err error) {
	if err := l.makeStreams(c); err != nil {
		return nil, err
	}
	if err := c.leadHere(numberedStream(0)); err != nil {
		return nil, err
	}
	ctx, cancel := background()
	defer cancel()
	for n := range l.streams {
		s, err := c.js.Stream(ctx, numberedStream(n))
		if err != nil {
			return nil, err
		}
		if s.CachedInfo().Cluster.Leader == c.nc.ConnectedServerName() {
			led = append(led, numberedStream(n))
		}
	}
	return led, nil
}

func publishUntilTaken(nc *nats.Conn, subject string) error {
	for end := time.Now().Add(clusterPatience); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		answer, err := nc.Request(subject, nil, 250*time.Millisecond)
		if err == nil && !strings.Contains(string(answer.Data), `"error"`) {
			return nil
		}
	}
	return fmt.Errorf("stream %s takes no message", subject)
}
