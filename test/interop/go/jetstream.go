package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"sort"
	"strconv"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// replicas is the number of copies of each stream.
var replicas, _ = strconv.Atoi(os.Getenv("REPLICAS"))

// world is a connection and what speaks JetStream over it; steps after a failed one do nothing.
type world struct {
	ctx context.Context
	js  jetstream.JetStream
	err error
}

// check remembers the first thing that is not as it must be.
func (w *world) check(ok bool, format string, args ...any) {
	if w.err == nil && !ok {
		w.err = fmt.Errorf(format, args...)
	}
}

func (w *world) must(err error) bool {
	if w.err == nil && err != nil {
		w.err = err
	}
	return w.err == nil
}

// refused wants an error of the API with this code.
func (w *world) refused(err error, code jetstream.ErrorCode) {
	var api jetstream.JetStreamError
	ok := errors.As(err, &api) && api.APIError() != nil && api.APIError().ErrorCode == code
	w.check(ok, "expected error %d, got %v", code, err)
}

func enter(play func(w *world)) func() error {
	return func() error {
		nc, err := open()
		if err != nil {
			return err
		}
		defer nc.Close()
		js, err := jetstream.New(nc, jetstream.WithDefaultTimeout(patience))
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		defer cancel()
		w := &world{ctx: ctx, js: js}
		play(w)
		return w.err
	}
}

func (w *world) publish(subject string, count int) {
	for i := range count {
		_, err := w.js.Publish(w.ctx, subject, fmt.Appendf(nil, "m%d", i+1))
		w.must(err)
	}
}

func streams(w *world) {
	s, err := w.js.CreateStream(w.ctx, jetstream.StreamConfig{
		Name: "ORDERS", Replicas: replicas, Subjects: []string{"orders.*"}, AllowDirect: true, Metadata: map[string]string{"k": "v"},
	})
	if !w.must(err) {
		return
	}
	ack, err := w.js.Publish(w.ctx, "orders.a", []byte("one"), jetstream.WithMsgID("id"))
	w.check(err == nil && ack.Sequence == 1, "acknowledged with %v, %v", ack, err)
	ack, err = w.js.Publish(w.ctx, "orders.a", []byte("one"), jetstream.WithMsgID("id"))
	w.check(err == nil && ack.Duplicate && ack.Sequence == 1, "a duplicate is acknowledged with %v, %v", ack, err)
	_, err = w.js.Publish(w.ctx, "orders.a", nil, jetstream.WithExpectLastSequence(7))
	w.refused(err, jetstream.JSErrCodeStreamWrongLastSequence)
	w.publish("orders.b", 5)
	_, err = w.js.CreateStream(w.ctx, jetstream.StreamConfig{Name: "ORDERS", Subjects: []string{"other"}})
	w.check(errors.Is(err, jetstream.ErrStreamNameAlreadyInUse), "another stream of this name: %v", err)
	_, err = w.js.Stream(w.ctx, "NONE")
	w.check(errors.Is(err, jetstream.ErrStreamNotFound), "no such stream: %v", err)
	m, err := s.GetMsg(w.ctx, 2)
	w.check(err == nil && string(m.Data) == "m1", "message 2 is %v, %v", m, err)
	m, err = s.GetLastMsgForSubject(w.ctx, "orders.b")
	w.check(err == nil && m.Sequence == 6, "the last message is %v, %v", m, err)
	w.must(s.DeleteMsg(w.ctx, 3))
	w.must(s.SecureDeleteMsg(w.ctx, 4))
	_, err = s.GetMsg(w.ctx, 3)
	w.check(errors.Is(err, jetstream.ErrMsgNotFound), "a deleted message: %v", err)
	info, err := s.Info(w.ctx, jetstream.WithDeletedDetails(true), jetstream.WithSubjectFilter(">"))
	if w.must(err) {
		w.check(fmt.Sprint(info.State.Deleted) == "[3 4]" && info.State.Subjects["orders.b"] == 3, "state %+v", info.State)
	}
	w.must(s.Purge(w.ctx, jetstream.WithPurgeSubject("orders.a")))
	w.must(s.Purge(w.ctx, jetstream.WithPurgeKeep(1)))
	info, err = s.Info(w.ctx)
	w.check(err == nil && info.State.Msgs == 1, "%v", err)
	names := w.js.StreamNames(w.ctx)
	count := 0
	for range names.Name() {
		count++
	}
	w.check(names.Err() == nil && count == 1, "%d streams, %v", count, names.Err())
	asynchronous(w)
	w.must(w.js.DeleteStream(w.ctx, "ORDERS"))
}

func asynchronous(w *world) {
	for i := range 1000 {
		_, err := w.js.PublishAsync("orders.many", fmt.Appendf(nil, "%d", i))
		w.must(err)
	}
	select {
	case <-w.js.PublishAsyncComplete():
	case <-time.After(patience):
		w.must(errors.New("acknowledgements are missing"))
	}
	_, err := w.js.CreateStream(w.ctx, jetstream.StreamConfig{Name: "MIRROR", Replicas: replicas, Mirror: &jetstream.StreamSource{Name: "ORDERS"}})
	w.must(err)
	for range 400 {
		s, err := w.js.Stream(w.ctx, "MIRROR")
		if !w.must(err) || s.CachedInfo().State.Msgs == 1001 {
			return
		}
		time.Sleep(25 * time.Millisecond)
	}
	w.must(errors.New("the mirror does not catch up"))
}

func consumers(w *world) {
	_, err := w.js.CreateStream(w.ctx, jetstream.StreamConfig{Name: "WORK", Replicas: replicas, Subjects: []string{"work.>"}})
	if !w.must(err) {
		return
	}
	w.publish("work.a", 20)
	c, err := w.js.CreateOrUpdateConsumer(w.ctx, "WORK", jetstream.ConsumerConfig{Durable: "pull", MaxDeliver: 5})
	if !w.must(err) {
		return
	}
	m, err := c.Next()
	if w.must(err) {
		w.must(m.DoubleAck(w.ctx))
	}
	batch, err := c.Fetch(4)
	if !w.must(err) {
		return
	}
	var got []jetstream.Msg
	for m := range batch.Messages() {
		got = append(got, m)
	}
	w.check(len(got) == 4, "fetched %d", len(got))
	if w.err != nil {
		return
	}
	w.must(got[0].Nak())
	w.must(got[1].NakWithDelay(200 * time.Millisecond))
	w.must(got[2].TermWithReason("no use"))
	w.must(got[3].DoubleAck(w.ctx))
	seen := map[string]uint64{}
	messages, err := c.Messages()
	if !w.must(err) {
		return
	}
	for len(seen) < 17 {
		m, err := messages.Next()
		if !w.must(err) {
			return
		}
		meta, err := m.Metadata()
		w.must(err)
		seen[string(m.Data())] = meta.NumDelivered
		w.must(m.DoubleAck(w.ctx))
	}
	messages.Stop()
	w.check(seen["m2"] == 2 && seen["m3"] == 2 && seen["m4"] == 0, "delivered %v", seen)
	info, err := c.Info(w.ctx)
	w.check(err == nil && info.NumPending == 0 && info.NumAckPending == 0, "consumer %+v, %v", info, err)
	reading(w)
	paused, err := w.js.PauseConsumer(w.ctx, "WORK", "pull", time.Now().Add(time.Minute))
	w.check(err == nil && paused.Paused, "not paused: %v", err)
	resumed, err := w.js.ResumeConsumer(w.ctx, "WORK", "pull")
	w.check(err == nil && !resumed.Paused, "still paused: %v", err)
	_, err = w.js.Consumer(w.ctx, "WORK", "none")
	w.check(errors.Is(err, jetstream.ErrConsumerNotFound), "no such consumer: %v", err)
	w.must(w.js.DeleteConsumer(w.ctx, "WORK", "pull"))
}

// reading covers the ordered and the push consumer.
func reading(w *world) {
	ordered, err := w.js.OrderedConsumer(w.ctx, "WORK", jetstream.OrderedConsumerConfig{})
	if !w.must(err) {
		return
	}
	batch, err := ordered.Fetch(20)
	if !w.must(err) {
		return
	}
	next := 1
	for m := range batch.Messages() {
		w.check(string(m.Data()) == fmt.Sprintf("m%d", next), "%q instead of m%d", m.Data(), next)
		next++
	}
	w.check(next == 21, "read %d", next-1)
	push, err := w.js.CreatePushConsumer(w.ctx, "WORK", jetstream.ConsumerConfig{
		Durable: "push", DeliverSubject: "deliver.to.me", DeliverGroup: "group", FlowControl: true, IdleHeartbeat: time.Second,
	})
	if !w.must(err) {
		return
	}
	done := make(chan string, 100)
	h, err := push.Consume(func(m jetstream.Msg) {
		_ = m.Ack()
		done <- string(m.Data())
	})
	if !w.must(err) {
		return
	}
	defer h.Stop()
	for i := range 20 {
		select {
		case text := <-done:
			w.check(text == fmt.Sprintf("m%d", i+1), "pushed %q", text)
		case <-time.After(patience):
			w.must(fmt.Errorf("pushed only %d", i))
			return
		}
	}
}

func keyValue(w *world) {
	kv, err := w.js.CreateKeyValue(w.ctx, jetstream.KeyValueConfig{Bucket: "settings", Replicas: replicas, History: 5, LimitMarkerTTL: 5 * time.Second})
	if !w.must(err) {
		return
	}
	watch, err := kv.WatchAll(w.ctx)
	if !w.must(err) {
		return
	}
	_, err = kv.PutString(w.ctx, "color", "red")
	w.must(err)
	e, err := kv.Get(w.ctx, "color")
	w.check(err == nil && string(e.Value()) == "red" && e.Revision() == 1, "got %v, %v", e, err)
	_, err = kv.Get(w.ctx, "none")
	w.check(errors.Is(err, jetstream.ErrKeyNotFound), "no such key: %v", err)
	revision, err := kv.Create(w.ctx, "size", []byte("1"))
	w.must(err)
	_, err = kv.Create(w.ctx, "size", []byte("1"))
	w.check(errors.Is(err, jetstream.ErrKeyExists), "created twice: %v", err)
	_, err = kv.Update(w.ctx, "size", []byte("2"), revision)
	w.must(err)
	_, err = kv.Update(w.ctx, "size", []byte("3"), revision)
	w.refused(err, jetstream.JSErrCodeStreamWrongLastSequence)
	w.must(kv.Delete(w.ctx, "color"))
	_, err = kv.Create(w.ctx, "color", []byte("blue"))
	w.must(err)
	history, err := kv.History(w.ctx, "color")
	w.check(err == nil && len(history) == 3, "history of %d, %v", len(history), err)
	keys, err := kv.Keys(w.ctx)
	sort.Strings(keys)
	w.check(err == nil && fmt.Sprint(keys) == "[color size]", "keys %v, %v", keys, err)
	w.must(kv.Purge(w.ctx, "color"))
	_, err = kv.Create(w.ctx, "brief", []byte("x"), jetstream.KeyTTL(time.Second))
	w.must(err)
	w.must(kv.PurgeDeletes(w.ctx, jetstream.DeleteMarkersOlderThan(-1)))
	status, err := kv.Status(w.ctx)
	w.check(err == nil && status.History() == 5 && status.Bucket() == "settings", "status %v", err)
	for _, want := range []string{"-", "color", "size", "size", "color", "color", "color", "brief"} {
		w.watched(watch, want)
	}
	w.watched(watch, "brief")
	w.must(watch.Stop())
	w.must(w.js.DeleteKeyValue(w.ctx, "settings"))
}

// watched wants the next entry to be of this key; "-" is the end of what was there before.
func (w *world) watched(watch jetstream.KeyWatcher, want string) {
	select {
	case e := <-watch.Updates():
		got := "-"
		if e != nil {
			got = e.Key()
		}
		w.check(got == want, "watched %s instead of %s", got, want)
	case <-time.After(patience):
		w.check(false, "watched in vain for %s", want)
	}
}

func objects(w *world) {
	store, err := w.js.CreateObjectStore(w.ctx, jetstream.ObjectStoreConfig{Bucket: "files", Replicas: replicas, Compression: true})
	if !w.must(err) {
		return
	}
	data := make([]byte, 3_000_000)
	for i := range data {
		data[i] = byte(i * 31 % 251)
	}
	info, err := store.PutBytes(w.ctx, "big", data)
	w.check(err == nil && info.Chunks == 23, "put %+v, %v", info, err)
	got, err := store.GetBytes(w.ctx, "big")
	w.check(err == nil && bytes.Equal(got, data), "got %d bytes, %v", len(got), err)
	_, err = store.PutString(w.ctx, "small", "one")
	w.must(err)
	_, err = store.PutString(w.ctx, "small", "two")
	w.must(err)
	text, err := store.GetString(w.ctx, "small")
	w.check(err == nil && text == "two", "got %q, %v", text, err)
	_, err = store.GetInfo(w.ctx, "none")
	w.check(errors.Is(err, jetstream.ErrObjectNotFound), "no such object: %v", err)
	big, err := store.GetInfo(w.ctx, "big")
	if w.must(err) {
		_, err = store.AddLink(w.ctx, "alias", big)
		w.must(err)
	}
	list, err := store.List(w.ctx)
	w.check(err == nil && len(list) == 3, "%d objects, %v", len(list), err)
	w.must(store.Delete(w.ctx, "small"))
	w.must(store.Seal(w.ctx))
	_, err = store.PutString(w.ctx, "late", "x")
	w.check(err != nil, "a sealed store took an object")
	w.must(w.js.DeleteObjectStore(w.ctx, "files"))
}

var jetStreamScenarios = map[string]scenario{
	"js-streams":   enter(streams),
	"js-consumers": enter(consumers),
	"js-kv":        enter(keyValue),
	"js-object":    enter(objects),
}
