// reader takes one order in JSON from each line of its input, and reads in that way, for test/interop/reconnects/.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

type order struct {
	ID, URL, Way string
	Start        jetstream.ConsumerConfig
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (o order) report(what any) { fmt.Println(o.ID, what) }

func (o order) onMsg(msg jetstream.Msg) { o.report(must(msg.Metadata()).Sequence.Stream) }

func (o order) subscribe(nc *nats.Conn, options ...nats.SubOpt) {
	start := map[jetstream.DeliverPolicy]func() nats.SubOpt{
		jetstream.DeliverAllPolicy:             nats.DeliverAll,
		jetstream.DeliverLastPolicy:            nats.DeliverLast,
		jetstream.DeliverNewPolicy:             nats.DeliverNew,
		jetstream.DeliverLastPerSubjectPolicy:  nats.DeliverLastPerSubject,
		jetstream.DeliverByStartSequencePolicy: func() nats.SubOpt { return nats.StartSequence(o.Start.OptStartSeq) },
		jetstream.DeliverByStartTimePolicy:     func() nats.SubOpt { return nats.StartTime(*o.Start.OptStartTime) },
	}[o.Start.DeliverPolicy]()
	onMsg := func(msg *nats.Msg) { o.report(must(msg.Metadata()).Sequence.Stream) }
	sub := must(must(nc.JetStream()).Subscribe("$KV."+o.ID+".>", onMsg, append(options, start)...))
	sub.SetClosedHandler(func(string) { o.report("ended") })
}

func (o order) watch(ctx context.Context, bucket jetstream.KeyValue) {
	option := map[jetstream.DeliverPolicy]jetstream.WatchOpt{
		jetstream.DeliverAllPolicy:             jetstream.IncludeHistory(),
		jetstream.DeliverNewPolicy:             jetstream.UpdatesOnly(),
		jetstream.DeliverByStartSequencePolicy: jetstream.ResumeFromRevision(o.Start.OptStartSeq),
	}[o.Start.DeliverPolicy]
	for entry := range must(bucket.WatchAll(ctx, option)).Updates() {
		if entry != nil {
			o.report(entry.Revision())
		}
	}
	o.report("ended")
}

func (o order) read() {
	defer func() {
		if problem := recover(); problem != nil {
			o.report(fmt.Sprint("ended ", problem))
		}
	}()
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
	defer cancel()
	nc := must(nats.Connect(o.URL, nats.ReconnectWait(100*time.Millisecond), nats.ReconnectJitter(0, 0)))
	js := must(jetstream.New(nc))
	ordered := func() jetstream.Consumer {
		return must(js.OrderedConsumer(ctx, "KV_"+o.ID, jetstream.OrderedConsumerConfig{
			DeliverPolicy: o.Start.DeliverPolicy, OptStartSeq: o.Start.OptStartSeq, OptStartTime: o.Start.OptStartTime,
		}))
	}
	switch o.Way {
	case "watch":
		o.watch(ctx, must(js.KeyValue(ctx, o.ID)))
	case "ordered push":
		o.subscribe(nc, nats.OrderedConsumer())
	case "plain push":
		o.subscribe(nc, nats.AckNone(), nats.MaxDeliver(1), nats.EnableFlowControl(), nats.IdleHeartbeat(5*time.Second))
	case "plain pull":
		must(must(js.Consumer(ctx, "KV_"+o.ID, "cache_1")).Consume(o.onMsg))
	case "consume":
		must(ordered().Consume(o.onMsg))
	case "messages":
		for messages := must(ordered().Messages()); ; {
			o.onMsg(must(messages.Next()))
		}
	case "fetch":
		for consumer := ordered(); ; {
			for msg := range must(consumer.Fetch(100, jetstream.FetchMaxWait(time.Minute))).Messages() {
				o.onMsg(msg)
			}
		}
	case "next":
		for consumer := ordered(); ; {
			if msg, err := consumer.Next(jetstream.FetchMaxWait(time.Minute)); !errors.Is(err, nats.ErrTimeout) {
				o.onMsg(must(msg, err))
			}
		}
	case "keys":
		for _, key := range must(must(js.KeyValue(ctx, o.ID)).Keys(ctx)) {
			o.report(strings.TrimPrefix(key, "k"))
		}
	case "history":
		for _, entry := range must(must(js.KeyValue(ctx, o.ID)).History(ctx, ">")) {
			o.report(entry.Revision())
		}
	case "object":
		for _, chunk := range must(must(js.ObjectStore(ctx, o.ID)).GetBytes(ctx, "o")) {
			o.report(chunk)
		}
	}
}

func main() {
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var o order
		must(0, input.Decode(&o))
		go o.read()
	}
}
