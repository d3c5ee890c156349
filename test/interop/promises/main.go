// The Go side of promises.interop.test.ts. Clients append what they do to one journal, a line at a time, so that
// its order is one in which it has happened. They end when their standard input does.
//
//	work JOURNAL NAME URLS      a worker of the consumer JOBS > work
//	use JOURNAL NAME URLS...    users of the buckets STRONG and PLAIN, on each server
//	check FILE                  whether a history of registers is linearizable
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"math/rand"
	"os"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const patience = time.Second

var journal *os.File

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func note(words ...any) { must(fmt.Fprintln(journal, words...)) }

// insist repeats a request until it is answered.
func insist[T any](ask func(context.Context) (T, error)) T {
	for {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		value, err := ask(ctx)
		cancel()
		if err == nil {
			return value
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// connect stays with the servers that it is given.
func connect(urls string) jetstream.JetStream {
	return must(jetstream.New(must(nats.Connect(urls, nats.MaxReconnects(-1), nats.ReconnectWait(100*time.Millisecond),
		nats.RetryOnFailedConnect(true), nats.IgnoreAuthErrorAbort(), nats.IgnoreDiscoveredServers()))))
}

func work(name, urls string) {
	js := connect(urls)
	consumer := insist(func(ctx context.Context) (jetstream.Consumer, error) { return js.Consumer(ctx, "JOBS", "work") })
	for {
		note("pull", name)
		batch, err := consumer.Fetch(5, jetstream.FetchMaxWait(patience))
		if err != nil {
			time.Sleep(100 * time.Millisecond)
			continue
		}
		for m := range batch.Messages() {
			// What is lost comes again.
			_ = handle(name, m)
		}
	}
}

func handle(name string, m jetstream.Msg) error {
	meta := must(m.Metadata())
	note("got", name, meta.Sequence.Stream, m.Subject())
	time.Sleep(time.Duration(rand.Intn(6000)) * time.Microsecond)
	switch kind, mayFail := string(m.Data()), meta.NumDelivered < 3; {
	case kind == "nak" || (mayFail && rand.Intn(10) == 0):
		return m.Nak()
	case mayFail && rand.Intn(20) == 0:
		return m.NakWithDelay(100 * time.Millisecond)
	case kind == "term":
		note("term", name, meta.Sequence.Stream)
		return m.TermWithReason("poison")
	default:
		note("ack", name, meta.Sequence.Stream)
		return m.Ack()
	}
}

func main() {
	if os.Args[1] == "check" {
		fmt.Println(check(must(os.ReadFile(os.Args[2]))))
		return
	}
	journal = must(os.OpenFile(os.Args[2], os.O_WRONLY|os.O_APPEND, 0))
	name, urls := os.Args[3], os.Args[4:]
	for i, url := range urls {
		if os.Args[1] == "work" {
			go work(name, url)
			continue
		}
		for _, bucket := range []string{"STRONG", "PLAIN"} {
			go use(fmt.Sprint(name, i, bucket), url, bucket)
		}
	}
	must(io.Copy(io.Discard, os.Stdin))
}
