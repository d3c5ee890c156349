package main

import (
	"fmt"

	"github.com/nats-io/nats.go/jetstream"
)

var adminRows = []wideRow{
	{"create and delete a stream", "one three", synced, func(s *scene) step {
		return alone(func() {
			s.stream(streamConfig{})
			check(s.js.DeleteStream(anyTime, "S"))
		})
	}},
	{"create and delete a consumer", "one three", synced, onStream(func(_ *scene, stream jetstream.Stream, n int) {
		must(stream.CreateConsumer(anyTime, consumerConfig{Durable: fmt.Sprint("new", n), FilterSubject: "s.7.*"}))
		check(stream.DeleteConsumer(anyTime, fmt.Sprint("new", n)))
	})},
	{"update a stream", "one three", synced, onStream(func(s *scene, stream jetstream.Stream, n int) {
		config := stream.CachedInfo().Config
		config.Description = fmt.Sprint(n)
		must(s.js.UpdateStream(anyTime, config))
	})},
	{"purge a subject", "one three", synced, onStream(func(s *scene, stream jetstream.Stream, _ int) {
		s.publishMany(20, value, cycle("s.gone.%d", 1))
		check(stream.Purge(anyTime, jetstream.WithPurgeSubject("s.gone.0")))
	})},
	{"delete a message", "one three", synced, onStream(func(s *scene, stream jetstream.Stream, _ int) {
		check(stream.DeleteMsg(anyTime, must(s.js.Publish(anyTime, "s.gone", value)).Sequence))
	})},
	{"stream info", "one three", plain, onStream(func(_ *scene, stream jetstream.Stream, _ int) { must(stream.Info(anyTime)) })},
	{"stream info with 5,000 subjects", "one", plain, onStream(func(_ *scene, stream jetstream.Stream, _ int) {
		must(stream.Info(anyTime, jetstream.WithSubjectFilter(">")))
	})},
	{"consumer info", "one three", plain, onStream(func(_ *scene, stream jetstream.Stream, _ int) { must(stream.Consumer(anyTime, "C0")) })},
	{"list 20 consumers", "one three", plain, onStream(func(_ *scene, stream jetstream.Stream, _ int) {
		list := stream.ListConsumers(anyTime)
		for range list.Info() {
		}
		check(list.Err())
	})},
	{"account info", "one three", plain, onStream(func(s *scene, _ jetstream.Stream, _ int) { must(s.js.AccountInfo(anyTime)) })},
	{"/jsz?consumers=1", "one", plain, onStream(func(s *scene, _ jetstream.Stream, _ int) { s.get("/jsz?consumers=1") })},
}

// onStream repeats an operation beside a stream with 50,000 messages, 5,000 subjects and 20 consumers.
func onStream(operation func(s *scene, stream jetstream.Stream, n int)) func(*scene) step {
	return func(s *scene) step {
		stream := s.filled(streamConfig{}, s.scaled(50_000), s.scaled(5000), 100)
		for i := range s.scaled(20) {
			must(stream.CreateConsumer(anyTime, consumerConfig{Durable: fmt.Sprint("C", i), FilterSubject: fmt.Sprintf("s.%d.*", i)}))
		}
		n := 0
		return alone(func() {
			n++
			operation(s, stream, n)
		})
	}
}
