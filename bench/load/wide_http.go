package main

// Rows of the HTTP API. nats-server has none, so there the official client does the same work over NATS.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand"
	"net/http"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const httpClients = 16

var httpRows = []wideRow{
	{"publish, 16 clients", "http", plain, eitherWay(func(*scene) {},
		func(s *scene) { s.call("PUT", "/nats/subjects/m", value) },
		func(s *scene) func() {
			nc := s.near()
			return func() { check(nc.Publish("m", value)); check(nc.FlushTimeout(widePatience)) }
		})},
	{"request, 16 clients", "http", plain, eitherWay(
		func(s *scene) {
			service := s.near()
			must(service.Subscribe("service", func(m *nats.Msg) { check(m.Respond(m.Data)) }))
			check(service.FlushTimeout(widePatience))
		},
		func(s *scene) { s.call("POST", "/nats/subjects/service", value) },
		func(s *scene) func() {
			nc := s.near()
			return func() { must(nc.Request("service", value, widePatience)) }
		})},
	{"publish to a stream, 16 clients", "http", synced, eitherWay(func(s *scene) { s.stream(streamConfig{}) },
		func(s *scene) { s.call("POST", "/js/publish/s.x", value) },
		func(s *scene) func() {
			js := s.newJetStream()
			return func() { must(js.Publish(anyTime, "s.x", value)) }
		})},
	{"get keys, 16 at a time", "http", plain, eitherWay(func(s *scene) { s.bucket(s.scaled(1000)) },
		func(s *scene) { s.call("GET", fmt.Sprint("/kv/B/key.", rand.Intn(s.scaled(1000))), nil) },
		func(s *scene) func() {
			kv := must(s.newJetStream().KeyValue(anyTime, "B"))
			return func() { must(kv.Get(anyTime, fmt.Sprint("key.", rand.Intn(s.scaled(1000))))) }
		})},
	{"publish, pull and acknowledge a job, 16 clients", "http", synced, eitherWay(
		func(s *scene) { must(s.stream(streamConfig{}).CreateConsumer(anyTime, consumerConfig{Durable: "C"})) },
		func(s *scene) {
			s.call("POST", "/js/publish/s.x", value)
			var jobs []struct{ Reply string }
			check(json.Unmarshal(s.call("POST", "/js/streams/S/consumers/C/next", nil), &jobs))
			expect(len(jobs) == 1, "a pull got %d jobs", len(jobs))
			s.call("POST", "/js/ack", must(json.Marshal([]string{jobs[0].Reply})))
		},
		func(s *scene) func() {
			js := s.newJetStream()
			consumer := must(js.Consumer(anyTime, "S", "C"))
			return func() {
				must(js.Publish(anyTime, "s.x", value))
				check(must(consumer.Next()).DoubleAck(anyTime))
			}
		})},
	{"get objects of 1 MB, 16 at a time", "http", plain, eitherWay(
		func(s *scene) {
			putObject(must(s.jetStream().CreateObjectStore(anyTime, jetstream.ObjectStoreConfig{Bucket: "O"})), "o", megabyte)
		},
		func(s *scene) {
			expect(len(s.call("GET", "/obj/O/o", nil)) == len(megabyte), "the object has another size")
		},
		func(s *scene) func() {
			store := must(s.newJetStream().ObjectStore(anyTime, "O"))
			return func() { getObject(store, "o", megabyte) }
		})},
}

var (
	megabyte  = text(1_000_000)
	apiClient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: httpClients}, Timeout: widePatience}
)

// eitherWay does an operation over HTTP if the server has that API, and otherwise over NATS.
func eitherWay(prepare, overHTTP func(*scene), overNats func(*scene) func()) func(*scene) step {
	return func(s *scene) step {
		prepare(s)
		return together(httpClients, 5, func(int) func() {
			if s.api == "" {
				return overNats(s)
			}
			return func() { overHTTP(s) }
		})
	}
}

// call returns the body of a successful response.
func (s *scene) call(method, path string, body []byte) []byte {
	response := must(apiClient.Do(must(http.NewRequest(method, s.api+path, bytes.NewReader(body)))))
	defer response.Body.Close()
	content := must(io.ReadAll(response.Body))
	expect(response.StatusCode < 300, "%s %s has the status %d: %s", method, path, response.StatusCode, content[:min(len(content), 200)])
	return content
}
