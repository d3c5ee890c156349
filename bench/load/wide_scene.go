package main

// What the rows of the wide bench are written with. Everything here ends the program on an error, so that a row needs few lines.

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const widePatience = 60 * time.Second

var anyTime = context.Background()

type scene struct {
	*load
	js jetstream.JetStream
	// In nanoseconds, of a paced row.
	latencies []int64
}

func check(err error) {
	if err != nil {
		fail(errors.Join(err, troubled()))
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func expect(isRight bool, format string, values ...any) {
	if !isRight {
		check(fmt.Errorf(format, values...))
	}
}

// scaled is the size of a row's data under --scale.
func (s *scene) scaled(count int) int {
	return max(int(float64(count)*s.scale), 16)
}

// text compresses about as well as JSON does.
func text(size int) []byte {
	random := rand.New(rand.NewSource(int64(size)))
	var bytes []byte
	for len(bytes) < size {
		bytes = fmt.Appendf(bytes, `{"id":%d,"state":"open","price":%.2f},`, random.Int63(), random.Float64()*100)
	}
	return bytes[:size]
}

// near connects to the first server, and far to the other end of the setup's link, if it has one.
func (s *scene) near() *nats.Conn { return must(s.connect("publisher")) }
func (s *scene) far() *nats.Conn  { return must(s.connect("subscriber-0")) }

// ready returns when the subscriptions of `to` are known at `from`.
func (s *scene) ready(from *nats.Conn, to ...*nats.Conn) {
	check(flushAll(to))
	check(s.waitForCluster(from, to))
}

func (s *scene) newJetStream() jetstream.JetStream {
	return must(jetstream.New(s.near(), jetstream.WithDefaultTimeout(widePatience)))
}

func (s *scene) jetStream() jetstream.JetStream {
	if s.js == nil {
		s.js = s.newJetStream()
	}
	return s.js
}

// stream creates a stream with the setup's replicas. Its name is S, and its subjects are `s.>`, unless it has others.
func (s *scene) stream(config jetstream.StreamConfig) jetstream.Stream {
	if config.Name == "" {
		config.Name, config.Subjects = "S", []string{"s.>"}
	}
	config.Replicas = s.replicas
	return must(s.jetStream().CreateStream(anyTime, config))
}

// filled is a stream with `count` messages on `subjects` subjects.
func (s *scene) filled(config jetstream.StreamConfig, count, subjects, size int) jetstream.Stream {
	stream := s.stream(config)
	s.publishMany(count, text(size), cycle("s.%d.x", subjects))
	return stream
}

// cycle returns the names for 0 to count-1, over and over.
func cycle(format string, count int) func() string {
	n := -1
	return func() string {
		n++
		return fmt.Sprintf(format, n%count)
	}
}

// publishMany has up to 1,000 messages or 8 MB in flight, and checks every acknowledgement.
func (s *scene) publishMany(count int, payload []byte, subject func() string, options ...func() jetstream.PublishOpt) int {
	window := make(chan jetstream.PubAckFuture, min(1000, (8<<20)/len(payload)))
	go func() {
		defer close(window)
		for range count {
			var chosen []jetstream.PublishOpt
			for _, option := range options {
				chosen = append(chosen, option())
			}
			window <- must(s.jetStream().PublishAsync(subject(), payload, chosen...))
		}
	}()
	late := time.After(10 * widePatience)
	for future := range window {
		awaitAck(future, late)
	}
	return count
}

func awaitAck(future jetstream.PubAckFuture, late <-chan time.Time) {
	select {
	case <-future.Ok():
	case err := <-future.Err():
		check(err)
	case <-late:
		check(errors.New("a message was not acknowledged"))
	}
}

// clientsAtOnce is how many operations the row has under way.
var clientsAtOnce = 1

// together is a step in which each of `workers` does its operation `times` times.
func together(workers, times int, prepare func(worker int) func()) step {
	clientsAtOnce = workers
	operations := make([]func(), workers)
	for i := range operations {
		operations[i] = prepare(i)
	}
	return func() int {
		var all sync.WaitGroup
		for _, operation := range operations {
			all.Go(func() {
				for range times {
					operation()
				}
			})
		}
		all.Wait()
		return workers * times
	}
}

// alone is a step of one operation.
func alone(operation func()) step {
	return func() int {
		operation()
		return 1
	}
}

func await(what string, isDone func() bool) {
	for end := time.Now().Add(widePatience); !isDone(); time.Sleep(time.Millisecond) {
		expect(time.Now().Before(end), "waited in vain for %s", what)
	}
}

// tally lets a step wait for what callbacks receive.
type tally chan struct{}

func newTally() tally { return make(tally, 1<<20) }
func (t tally) add()  { t <- struct{}{} }

func (t tally) take(count int) int {
	late := time.After(widePatience)
	for i := range count {
		select {
		case <-t:
		case <-late:
			check(fmt.Errorf("%d of %d messages came", i, count))
		}
	}
	return count
}

// deleteStreams leaves the servers empty for the next row.
func (s *scene) deleteStreams() {
	if s.js == nil {
		return
	}
	var names []string
	for name := range s.js.StreamNames(anyTime).Name() {
		names = append(names, name)
	}
	for _, name := range names {
		check(s.js.DeleteStream(anyTime, name))
	}
}
