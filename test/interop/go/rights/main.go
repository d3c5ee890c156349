// Does one job of test/rights/clients.interop.test.ts, as the user of that name: rights <job> <host:port>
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

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func refused[T any](_ T, err error) {
	if err == nil || !strings.Contains(strings.ToLower(err.Error()), "permission denied") {
		panic(fmt.Sprint("expected a refusal, got ", err))
	}
}

func main() {
	job := os.Args[1]
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	nc := must(nats.Connect(os.Args[2], nats.UserInfo(job, job)))
	js := must(jetstream.New(nc))
	switch job {
	case "worker":
		msg := must(must(js.Consumer(ctx, "JOBS", "thumbnails")).Next())
		check(msg.InProgress())
		check(msg.DoubleAck(ctx))
		fmt.Print(string(msg.Data()))
		refused(js.Consumer(ctx, "JOBS", "mail"))
	case "watcher":
		kv := must(js.KeyValue(ctx, "config"))
		watcher := must(kv.Watch(ctx, "shared.>"))
		fmt.Print(string((<-watcher.Updates()).Value()))
		check(watcher.Stop())
		refused(kv.WatchAll(ctx))
		refused(kv.Get(ctx, "secret"))
	case "device":
		kv := must(js.KeyValue(ctx, "config"))
		key := "devices.device.go"
		revision := must(kv.Update(ctx, key, []byte("on"), must(kv.Create(ctx, key, nil))))
		fmt.Print(string(must(kv.GetRevision(ctx, key, revision)).Value()))
		future := must(js.PublishAsync("$KV.config."+key, nil))
		select {
		case <-future.Ok():
		case err := <-future.Err():
			check(err)
		case <-ctx.Done():
			check(ctx.Err())
		}
		must(kv.History(ctx, key))
		check(kv.Purge(ctx, key))
		refused(kv.Put(ctx, "shared.a", nil))
	case "reader":
		store := must(js.ObjectStore(ctx, "firmware"))
		must(store.List(ctx))
		fmt.Print(len(must(store.GetBytes(ctx, "image"))))
	}
	check(nc.Flush())
}
