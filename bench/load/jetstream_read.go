// Reading from streams: every kind reads a stream of `-stored` messages over and over with new
// consumers until `-count` messages have come.
package main

import (
	"context"
	"fmt"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// pass reads `count` messages with a consumer of its own.
type pass func(ctx context.Context, c *jsClient, count int) error

func runJsRead(read pass) func(*load) (result, error) {
	return func(l *load) (result, error) {
		c, err := l.openJetStream("reader")
		if err != nil {
			return result{}, err
		}
		if err := c.create(jetstream.StreamConfig{}); err != nil {
			return result{}, err
		}
		if err := l.preload(oneSubject, l.stored); err != nil {
			return result{}, err
		}
		passes := func(count int) error {
			for left := count; left > 0; left -= l.stored {
				ctx, cancel := background()
				err := read(ctx, c, min(left, l.stored))
				cancel()
				if err != nil {
					return err
				}
			}
			return nil
		}
		if err := passes(l.warmup); err != nil {
			return result{}, err
		}
		w := openWindow(l.pid)
		if err := passes(l.count); err != nil {
			return result{}, err
		}
		return w.close(int64(l.count)), troubled()
	}
}

func quietly(h jetstream.ConsumeContext, err error) {
	// At the end of a pass the consumer is deleted under the reader's hands.
	_ = h
	_ = err
}

func readOrdered(ctx context.Context, c *jsClient, count int) error {
	consumer, err := c.js.OrderedConsumer(ctx, benchStream, jetstream.OrderedConsumerConfig{})
	if err != nil {
		return err
	}
	return consumeAll(consumer, count)
}

// consumeAll checks that each message comes once and in order.
func consumeAll(consumer jetstream.Consumer, count int) error {
	done := newLatch(count)
	next := uint64(1)
	h, err := consumer.Consume(func(m jetstream.Msg) {
		meta, err := m.Metadata()
		if err != nil || meta.Sequence.Stream != next {
			report(fmt.Errorf("message %v instead of %d: %w", meta, next, err))
		}
		next++
		done.add()
	}, jetstream.ConsumeErrHandler(quietly))
	if err != nil {
		return err
	}
	defer h.Stop()
	return done.wait()
}

func pullConsumer(ctx context.Context, c *jsClient) (jetstream.Consumer, error) {
	return c.js.CreateConsumer(ctx, benchStream, jetstream.ConsumerConfig{AckPolicy: jetstream.AckNonePolicy, Replicas: c.replicas})
}

func readConsume(ctx context.Context, c *jsClient, count int) error {
	consumer, err := pullConsumer(ctx, c)
	if err != nil {
		return err
	}
	if err := consumeAll(consumer, count); err != nil {
		return err
	}
	return c.js.DeleteConsumer(ctx, benchStream, consumer.CachedInfo().Name)
}

func readFetch(ctx context.Context, c *jsClient, count int) error {
	consumer, err := pullConsumer(ctx, c)
	if err != nil {
		return err
	}
	for got := 0; got < count; {
		batch, err := consumer.Fetch(min(500, count-got), jetstream.FetchMaxWait(30*time.Second))
		if err != nil {
			return err
		}
		before := got
		for range batch.Messages() {
			got++
		}
		if batch.Error() != nil || got == before {
			return fmt.Errorf("fetched %d of %d: %w", got, count, batch.Error())
		}
	}
	return c.js.DeleteConsumer(ctx, benchStream, consumer.CachedInfo().Name)
}

func readPush(ctx context.Context, c *jsClient, count int) error {
	consumer, err := c.js.CreatePushConsumer(ctx, benchStream, jetstream.ConsumerConfig{
		DeliverSubject: c.nc.NewInbox(),
		AckPolicy:      jetstream.AckNonePolicy,
		FlowControl:    true,
		IdleHeartbeat:  5 * time.Second,
	})
	if err != nil {
		return err
	}
	done := newLatch(count)
	h, err := consumer.Consume(func(jetstream.Msg) { done.add() }, jetstream.ConsumeErrHandler(quietly))
	if err != nil {
		return err
	}
	defer h.Stop()
	if err := done.wait(); err != nil {
		return err
	}
	return c.js.DeleteConsumer(ctx, benchStream, consumer.CachedInfo().Name)
}

// runJsAcknowledged measures a durable of which every message is taken and acknowledged; a work queue then removes it.
func runJsAcknowledged(retention jetstream.RetentionPolicy) func(*load) (result, error) {
	return func(l *load) (result, error) { return l.acknowledgeAll(retention) }
}

func (l *load) acknowledgeAll(retention jetstream.RetentionPolicy) (result, error) {
	c, err := l.openJetStream("worker")
	if err != nil {
		return result{}, err
	}
	if err := c.create(jetstream.StreamConfig{Retention: retention}); err != nil {
		return result{}, err
	}
	if err := l.preload(oneSubject, l.count+l.warmup); err != nil {
		return result{}, err
	}
	ctx, cancel := background()
	defer cancel()
	consumer, err := c.js.CreateConsumer(ctx, benchStream, jetstream.ConsumerConfig{
		Durable:       "workers",
		AckPolicy:     jetstream.AckExplicitPolicy,
		MaxAckPending: 5_000,
	})
	if err != nil {
		return result{}, err
	}
	if err := workOff(ctx, consumer, l.warmup); err != nil {
		return result{}, err
	}
	w := openWindow(l.pid)
	if err := workOff(ctx, consumer, l.count); err != nil {
		return result{}, err
	}
	r := w.close(int64(l.count))
	if retention != jetstream.WorkQueuePolicy {
		return r, troubled()
	}
	// In a cluster the stream removes a message after its acknowledgement was answered.
	return r, retry(func(context.Context) error { return c.expect(benchStream, 0) })
}

// workOff fetches and acknowledges; the last one is acknowledged with an answer.
func workOff(ctx context.Context, consumer jetstream.Consumer, count int) error {
	for got := 0; got < count; {
		batch, err := consumer.Fetch(min(500, count-got), jetstream.FetchMaxWait(30*time.Second))
		if err != nil {
			return err
		}
		before := got
		for m := range batch.Messages() {
			if got++; got == count {
				err = m.DoubleAck(ctx)
			} else {
				err = m.Ack()
			}
			if err != nil {
				return err
			}
		}
		if batch.Error() != nil || got == before {
			return fmt.Errorf("fetched %d of %d: %w", got, count, batch.Error())
		}
	}
	return nil
}

// runJsConsumers measures a stream with many consumers, each with a filter of its own; messages are
// deliveries, which come while publishers publish.
func runJsConsumers(l *load) (result, error) {
	c, err := l.openJetStream("reader")
	if err != nil {
		return result{}, err
	}
	publisher, err := l.openJetStream("publisher")
	if err != nil {
		return result{}, err
	}
	if err := c.create(jetstream.StreamConfig{}); err != nil {
		return result{}, err
	}
	subject := func(n int) string { return fmt.Sprintf("%s.%d", benchSubject, n%l.consumers) }
	var done *latch
	ctx, cancel := background()
	defer cancel()
	for i := range l.consumers {
		consumer, err := c.js.CreatePushConsumer(ctx, benchStream, jetstream.ConsumerConfig{
			DeliverSubject: fmt.Sprintf("bench.to.%d", i),
			FilterSubject:  subject(i),
			AckPolicy:      jetstream.AckNonePolicy,
		})
		if err != nil {
			return result{}, err
		}
		h, err := consumer.Consume(func(jetstream.Msg) { done.add() })
		if err != nil {
			return result{}, err
		}
		defer h.Stop()
	}
	payload := payloadOf(l.size)
	deliver := func(count int) error {
		done = newLatch(count)
		if err := publisher.publishAsync(subject, count, payload); err != nil {
			return err
		}
		return done.wait()
	}
	if err := deliver(max(l.warmup, l.consumers)); err != nil {
		return result{}, err
	}
	w := openWindow(l.pid)
	if err := deliver(l.count); err != nil {
		return result{}, err
	}
	return w.close(int64(l.count)), troubled()
}
