// Command load puts one kind of load on a NATS server and prints what it measured as one line of
// JSON. It uses the official Go client, so that the client is the same for every server.
//
// Each run is one measurement: connect, warm up with the same traffic, collect garbage, then a
// fixed number of messages against the clock. The caller (bench/run.mjs) chooses the numbers and
// alternates the servers. `-pid` names the server's process: its CPU time in the measured window
// is read from the kernel, because messages per second of a saturated client say little about the
// server, and CPU per message does.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"sort"
	"strconv"

	"github.com/nats-io/nats.go/jetstream"
)

// load is what one run does; every kind reads the fields it needs.
type load struct {
	url           string
	far           string
	mqtt          string
	qos           int
	pid           int
	ca            string
	users         bool
	nkeySeed      string
	count         int
	warmup        int
	size          int
	publishers    int
	subscribers   int
	queue         bool
	subjects      int
	churn         int
	connections   int
	requesters    int
	subscriptions int
	rate          int
	seconds       float64
	seed          int64
	streams       int
	replicas      int
	routed        bool
	memory        bool
	consumers     int
	inflight      int
	stored        int
	batch         int
	dir           string
	order         bool
	lookAhead     int
	ackPending    int
	strong        bool
	row           string
	monitor       string
	api           string
	scale         float64
	counts        string
}

var kinds = map[string]func(*load) (result, error){
	"publish": runPublish,
	"fanout":  runFanout,
	"request": runRequest,
	"ring":    runRing,
	"paced":   runPaced,
	"hold":    runHold,
	"stall":   runStall,
	"soak":    runSoak,
	"wide":    runWide,

	"js-sync":      runJsSync,
	"js-waiting":   runJsWaiting,
	"js-async":     runJsAsync,
	"js-atomic":    runJsBatches(jetstream.StreamConfig{AllowAtomicPublish: true}, publishAtomic),
	"js-fast":      runJsBatches(jetstream.StreamConfig{AllowBatchPublish: true}, publishFast),
	"js-ordered":   runJsRead(readOrdered),
	"js-consume":   runJsRead(readConsume),
	"js-fetch":     runJsRead(readFetch),
	"js-push":      runJsRead(readPush),
	"js-work":      runJsAcknowledged(jetstream.WorkQueuePolicy),
	"js-acked":     runJsAcknowledged(jetstream.LimitsPolicy),
	"js-keyed":     runJsKeyed(false),
	"js-held":      runJsKeyed(true),
	"js-workers":   runJsWorkers,
	"js-kv-put":    runJsKv(false),
	"js-kv-get":    runJsKv(true),
	"js-direct":    runJsDirect,
	"js-purge":     runJsPurge,
	"js-subjects":  runJsManySubjects,
	"js-consumers": runJsConsumers,
	"js-spread":    runJsSpread,
	"js-idle":      runJsIdle,
	"js-fill":      runJsFill,
	"js-trickle":   runJsTrickle,
	"sync-floor":   runSyncFloor,

	"js-make-stream":  runJsAdmin(makeStream),
	"js-make-durable": runJsAdmin(makeDurable),
	"js-make-again":   runJsAdmin(makeSameDurable),
	"js-make-both":    runJsAdmin(makeStreamWithDurable),
	"js-make-watcher": runJsAdmin(makeWatcher),
	"js-failover":     runJsFailover,

	"mqtt":      runMqtt,
	"mqtt-hold": runMqttHold,
	"nats-mqtt": runNatsToMqtt,
}

func main() {
	if len(os.Args) < 2 {
		fail(fmt.Errorf("usage: load <%v|cert DIR> [flags]", kindNames()))
	}
	if os.Args[1] == "cert" {
		if len(os.Args) != 3 {
			fail(fmt.Errorf("usage: load cert DIR"))
		}
		if err := writeCertificates(os.Args[2]); err != nil {
			fail(err)
		}
		return
	}
	if os.Args[1] == "floor-server" && len(os.Args) >= 3 {
		if err := serveFloor(os.Args[2], os.Args[3:]); err != nil {
			fail(err)
		}
		return
	}
	if os.Args[1] == "wide-rows" {
		check(printWideRows())
		return
	}
	run, ok := kinds[os.Args[1]]
	if !ok {
		fail(fmt.Errorf("no load named %q: one of %v", os.Args[1], kindNames()))
	}
	// Fewer collections in the generator: its pauses would be counted as the server's.
	debug.SetGCPercent(800)
	out, err := run(parseFlags(os.Args[2:]))
	if err != nil {
		fail(err)
	}
	if err := json.NewEncoder(os.Stdout).Encode(out); err != nil {
		fail(err)
	}
}

func parseFlags(args []string) *load {
	l := &load{}
	f := flag.NewFlagSet("load", flag.ExitOnError)
	f.StringVar(&l.url, "url", "nats://127.0.0.1:4222", "server")
	f.StringVar(&l.far, "far", "", "other servers of a cluster, for the subscribers in turn")
	f.StringVar(&l.mqtt, "mqtt", "", "host and port of the server's MQTT listener")
	f.IntVar(&l.qos, "qos", 0, "of MQTT messages and subscriptions: 0 or 1")
	f.IntVar(&l.pid, "pid", 0, "process of the server; 0: do not read its CPU time and memory")
	f.StringVar(&l.ca, "ca", "", "certificate authority; connects with TLS")
	f.StringVar(&l.nkeySeed, "nkey", "", "log in with the nkey of this seed")
	f.BoolVar(&l.users, "users", false, "log in as publisher, subscriber, requester or responder")
	f.IntVar(&l.count, "count", 100_000, "messages (requests, hops) in the measured window, in all")
	f.IntVar(&l.warmup, "warmup", 0, "messages before it")
	f.IntVar(&l.size, "size", 128, "payload bytes")
	f.IntVar(&l.publishers, "publishers", 1, "publishing connections")
	f.IntVar(&l.subscribers, "subscribers", 1, "subscribing connections")
	f.BoolVar(&l.queue, "queue", false, "the subscribers form one queue group")
	f.IntVar(&l.subjects, "subjects", 1, "publish to this many subjects in turn; above 1 the subscribers use wildcards")
	f.IntVar(&l.churn, "churn", 0, "SUB and UNSUB pairs per second by one more connection")
	f.IntVar(&l.connections, "connections", 500, "connections of ring, paced and hold")
	f.IntVar(&l.requesters, "requesters", 1, "requesting connections")
	f.IntVar(&l.subscriptions, "subscriptions", 0, "subscriptions of hold, in all")
	f.IntVar(&l.rate, "rate", 5000, "messages per second of paced, in all")
	f.Float64Var(&l.seconds, "seconds", 5, "length of paced, stall and soak; settling time of hold")
	f.Int64Var(&l.seed, "seed", 1, "seed of soak")
	f.IntVar(&l.streams, "streams", 1, "streams that are published to in turn")
	f.BoolVar(&l.routed, "routed", false, "the client's server holds no replica")
	f.IntVar(&l.replicas, "replicas", 1, "of each stream, and of pull consumers")
	f.BoolVar(&l.memory, "memory", false, "streams are kept in memory")
	f.Func("peer", "process of another server whose CPU time counts, too; may be repeated", func(text string) error {
		pid, err := strconv.Atoi(text)
		peerPids = append(peerPids, pid)
		return err
	})
	f.IntVar(&l.consumers, "consumers", 1, "consumers of a stream")
	f.IntVar(&l.inflight, "inflight", 500, "unacknowledged messages of each publisher")
	f.IntVar(&l.stored, "stored", 100_000, "messages of the stream that is read")
	f.IntVar(&l.batch, "batch", 100, "messages of an atomic batch; flow of a fast one")
	f.StringVar(&l.dir, "dir", "", "folder of sync-floor")
	f.BoolVar(&l.order, "order", false, "the consumer has order per key")
	f.IntVar(&l.lookAhead, "look-ahead", 10_000, "messages that may wait behind their keys")
	f.IntVar(&l.ackPending, "ack-pending", 5_000, "max_ack_pending of js-keyed, js-held and js-workers")
	f.BoolVar(&l.strong, "strong", false, "the bucket has strong reads")
	f.StringVar(&l.row, "row", "", "of the wide bench")
	f.StringVar(&l.monitor, "monitor", "", "URL of the monitoring port")
	f.StringVar(&l.api, "api", "", "URL of the HTTP API, with its version")
	f.Float64Var(&l.scale, "scale", 1, "multiplies the data of a wide row")
	f.StringVar(&l.counts, "counts", "", "folder to which the servers write their calls")
	_ = f.Parse(args)
	return l
}

func kindNames() []string {
	names := make([]string, 0, len(kinds))
	for name := range kinds {
		names = append(names, name)
	}
	sort.Strings(names)
	return names
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, "load:", err)
	os.Exit(1)
}
