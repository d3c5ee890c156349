package main

// The wide bench (bench/wide/): many short rows of ordinary operations. A row prepares its data and returns a step, which is repeated
// until the time is over. So a row needs no count, and a slow one takes no longer than a fast one.

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"time"
)

// step does some operations, waits for their results, and returns how many they were. It panics if a result is wrong.
type step func() int

type wideRow struct {
	Name string `json:"name"`
	// The setups of bench/wide/setups.mjs on which the row runs, separated by spaces.
	On      string `json:"on"`
	Traits  trait  `json:"traits"`
	prepare func(s *scene) step
}

type trait string

const (
	plain trait = ""
	// Each operation waits for a sync, which nats-server does not do by default.
	synced trait = "synced"
	// The row gets new servers, and its step runs once, without a warm-up.
	cold trait = "cold"
	// The row has a steady rate, and its result is the latency.
	paced trait = "paced"
)

// floorRow is what bench/wide/floor.ts can serve.
var floorRow = wideRow{"floor", "", synced, func(s *scene) step { return s.publishAndWait(s.publishers, 20) }}

func wideRows() []wideRow {
	return slices.Concat(coreRows, streamRows, consumerRows, bucketRows, adminRows, deviceRows, httpRows, featureRows, latencyRows, countedRows, lateRows)
}

func printWideRows() error {
	type listed struct {
		wideRow
		IsLate bool `json:"isLate"`
	}
	rows := wideRows()
	list := make([]listed, len(rows))
	for i, row := range rows {
		list[i] = listed{row, i >= len(rows)-len(lateRows)}
	}
	return json.NewEncoder(os.Stdout).Encode(list)
}

func runWide(l *load) (out result, err error) {
	rows := append(wideRows(), floorRow)
	at := slices.IndexFunc(rows, func(row wideRow) bool { return row.Name == l.row })
	if at < 0 {
		return out, fmt.Errorf("no wide row is named %q", l.row)
	}
	s := &scene{load: l}
	one := rows[at].prepare(s)
	length := time.Duration(l.seconds * float64(time.Second))
	if rows[at].Traits == cold {
		length = 0
	} else {
		repeat(one, length/2)
	}
	s.latencies = nil
	s.takeCounts()
	w := openWindow(l.pid)
	out = w.close(int64(repeat(one, length)))
	s.takeCounts()
	out.Clients = clientsAtOnce
	out.percentiles(s.latencies)
	err = troubled()
	s.deleteStreams()
	return out, err
}

// takeCounts has each server write what it has counted since the last time (bench/calls/counter.ts).
func (s *scene) takeCounts() {
	if s.counts == "" {
		return
	}
	for _, pid := range append([]int{s.pid}, peerPids...) {
		file := fmt.Sprintf("%s/%d.json", s.counts, pid)
		check(os.RemoveAll(file))
		check(askForCounts(pid))
		await("the counts", func() bool { _, err := os.Stat(file); return err == nil })
	}
}

func repeat(one step, length time.Duration) int {
	end := time.Now().Add(length)
	count := one()
	for time.Now().Before(end) {
		count += one()
	}
	return count
}
