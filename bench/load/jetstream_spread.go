// Many replicated streams on a whole cluster, with what each server spends on them.
package main

import (
	"math/rand"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// serverUse is what one server spent in the window: nanoseconds per message of the whole cluster, and resident bytes.
type serverUse struct {
	MainThread float64 `json:"main_thread_ns"`
	AllThreads float64 `json:"all_threads_ns"`
	RSS        int64   `json:"rss"`
}

// runJsSpread gives each stream one publisher on a random server. The cluster chooses the replicas and the leaders.
func runJsSpread(l *load) (result, error) {
	urls := strings.Split(l.far, ",")
	random := rand.New(rand.NewSource(l.seed))
	clients := make([]*jsClient, l.streams)
	subjects := make([]string, l.streams)
	for i := range clients {
		own := *l
		own.url = urls[random.Intn(len(urls))]
		c, err := own.openJetStream("publisher")
		if err != nil {
			return result{}, err
		}
		clients[i], subjects[i] = c, benchSubject+"."+strconv.Itoa(i)
		config := jetstream.StreamConfig{Name: benchStream + strconv.Itoa(i), Subjects: subjects[i : i+1]}
		if err := c.place(config); err != nil {
			return result{}, err
		}
	}
	// The interest in the subjects has to reach all servers.
	time.Sleep(time.Second)
	payload := payloadOf(l.size)
	publish := func(c *jsClient, i, share int) error {
		return c.publishAsync(func(int) string { return subjects[i] }, share, payload)
	}
	if err := each(clients, l.warmup, publish); err != nil {
		return result{}, err
	}
	w := openWindow(l.pid)
	pids := append([]int{l.pid}, peerPids...)
	before := useOf(pids)
	if err := each(clients, l.count, publish); err != nil {
		return result{}, err
	}
	r := w.close(int64(l.count))
	r.Servers = useOf(pids)
	for i := range r.Servers {
		use := &r.Servers[i]
		use.MainThread = (use.MainThread - before[i].MainThread) / float64(l.count)
		use.AllThreads = (use.AllThreads - before[i].AllThreads) / float64(l.count)
	}
	return r, l.expectAll(clients[0], subjects)
}

// useOf has the times since the start of each process.
func useOf(pids []int) []serverUse {
	uses := make([]serverUse, len(pids))
	for i, pid := range pids {
		rss, _ := processMemory(pid)
		uses[i] = serverUse{float64(threadsCPU(pid)[strconv.Itoa(pid)]), float64(processCPU(pid)), rss}
	}
	return uses
}
