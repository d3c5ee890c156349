package main

import (
	"math"
	"runtime"
	"sort"
	"strconv"
	"time"
)

// result is the line of JSON that a run prints. Fields that a kind does not measure are left out.
type result struct {
	// Messages counts what the row counts: deliveries, for publish only messages, round trips.
	Messages int64   `json:"messages"`
	Seconds  float64 `json:"seconds"`
	Rate     float64 `json:"rate"`
	// CPU time in the window, nanoseconds per message.
	ServerCPU float64 `json:"server_cpu_ns,omitempty"`
	ClientCPU float64 `json:"client_cpu_ns,omitempty"`
	// Of the first server, per message: nanoseconds of its main thread, of each other one that has
	// worked (the busiest first) and of all, and the bytes that it wrote to the disk.
	MainThread   float64   `json:"main_thread_ns,omitempty"`
	OtherThreads []float64 `json:"other_threads_ns,omitempty"`
	AllThreads   float64   `json:"all_threads_ns,omitempty"`
	Written      float64   `json:"written_bytes,omitempty"`
	// Servers has the first server and then its peers.
	Servers []serverUse `json:"servers,omitempty"`
	// OthersCPU is how many cores neither the server nor the generator used: the disturbance.
	OthersCPU float64 `json:"others_cpu"`
	// Cores is what each server used while it had nothing to do.
	Cores float64 `json:"cores,omitempty"`
	// EachMs is the time of one task of administration, HealedMs that until streams take messages again.
	EachMs   float64 `json:"each_ms,omitempty"`
	HealedMs float64 `json:"healed_ms,omitempty"`
	// Resident memory of the server, bytes; the peak is that of its whole life.
	RSS     int64 `json:"rss,omitempty"`
	PeakRSS int64 `json:"peak_rss,omitempty"`
	// Clients is how many operations of a wide row are under way at a time.
	Clients int `json:"clients,omitempty"`
	// Latency in microseconds.
	P50 float64 `json:"p50_us,omitempty"`
	P99 float64 `json:"p99_us,omitempty"`
	// ChurnRate is what the churning connection really did per second.
	ChurnRate float64 `json:"churn_rate,omitempty"`
	// Of stall: was the stalled connection closed, how many others were, the slowest second.
	StalledClosed *bool   `json:"stalled_closed,omitempty"`
	OthersClosed  *int    `json:"others_closed,omitempty"`
	SlowestSecond float64 `json:"slowest_second,omitempty"`
}

// peerPids are the other servers that hold replicas.
var peerPids []int

func serversCPU(pid int) time.Duration {
	total := processCPU(pid)
	for _, peer := range peerPids {
		total += processCPU(peer)
	}
	return total
}

// window is a measurement under way.
type window struct {
	pid     int
	start   time.Time
	server  time.Duration
	client  time.Duration
	all     time.Duration
	threads map[string]time.Duration
	written int64
}

// openWindow settles the generator's heap and starts the clocks.
func openWindow(pid int) window {
	runtime.GC()
	time.Sleep(20 * time.Millisecond)
	w := window{pid: pid, server: serversCPU(pid), client: ownCPU(), all: machineCPU()}
	w.threads, w.written = threadsCPU(pid), writtenBytes(pid)
	w.start = time.Now()
	return w
}

// close stops the clocks. `messages` is what was done since openWindow.
func (w window) close(messages int64) result {
	elapsed := time.Since(w.start)
	r := result{Messages: messages, Seconds: elapsed.Seconds()}
	r.Rate = float64(messages) / r.Seconds
	per := float64(max(messages, 1))
	server, client := serversCPU(w.pid)-w.server, ownCPU()-w.client
	r.ServerCPU, r.ClientCPU = float64(server)/per, float64(client)/per
	r.OthersCPU = max((machineCPU()-w.all-server-client).Seconds()/r.Seconds, 0)
	r.RSS, r.PeakRSS = processMemory(w.pid)
	r.Written = float64(writtenBytes(w.pid)-w.written) / per
	w.countThreads(&r, per)
	return r
}

func (w window) countThreads(r *result, messages float64) {
	for id, used := range threadsCPU(w.pid) {
		each := float64(used-w.threads[id]) / messages
		r.AllThreads += each
		if id == strconv.Itoa(w.pid) {
			r.MainThread = each
		} else if each > 0 {
			r.OtherThreads = append(r.OtherThreads, each)
		}
	}
	sort.Sort(sort.Reverse(sort.Float64Slice(r.OtherThreads)))
}

// percentiles sets P50 and P99 from samples in nanoseconds; it sorts them.
func (r *result) percentiles(samples []int64) {
	if len(samples) == 0 {
		return
	}
	sort.Slice(samples, func(i, j int) bool { return samples[i] < samples[j] })
	at := func(p float64) float64 {
		i := int(math.Ceil(p*float64(len(samples)))) - 1
		return float64(samples[max(i, 0)]) / 1000
	}
	r.P50, r.P99 = at(0.50), at(0.99)
}
