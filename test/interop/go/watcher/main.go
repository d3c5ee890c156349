// watcher <url> watches the bucket W and reads it with an ordered consumer, for test/maintenance/watchers.ts.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	ctx := context.Background()
	onReconnect := nats.ReconnectHandler(func(*nats.Conn) { fmt.Println("reconnected") })
	js := must(jetstream.New(must(nats.Connect(os.Args[1], onReconnect))))
	watch := must(must(js.KeyValue(ctx, "W")).WatchAll(ctx))
	go func() {
		for entry := range watch.Updates() {
			if entry != nil {
				fmt.Println("watch", entry.Revision())
			}
		}
	}()
	ordered := must(js.OrderedConsumer(ctx, "KV_W", jetstream.OrderedConsumerConfig{}))
	must(ordered.Consume(func(msg jetstream.Msg) {
		fmt.Println("ordered", must(msg.Metadata()).Sequence.Stream)
	}))
	must(io.Copy(io.Discard, os.Stdin))
}
