package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// processCPU is the CPU time that a process has used so far, from the scheduler's nanosecond
// counters of its threads; from the 10 ms ticks of /proc/<pid>/stat where the kernel keeps none;
// zero where there is no /proc.
func processCPU(pid int) time.Duration {
	if pid == 0 {
		return 0
	}
	var total time.Duration
	for _, used := range threadsCPU(pid) {
		total += used
	}
	if total > 0 {
		return total
	}
	return processTicks(pid)
}

// threadsCPU is the CPU time of each thread by its id. The main thread has the id of the process.
func threadsCPU(pid int) map[string]time.Duration {
	threads := map[string]time.Duration{}
	tasks, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	for _, task := range tasks {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/schedstat", pid, task.Name()))
		if err != nil {
			continue
		}
		if fields := strings.Fields(string(text)); len(fields) > 0 {
			ns, _ := strconv.ParseInt(fields[0], 10, 64)
			threads[task.Name()] = time.Duration(ns)
		}
	}
	return threads
}

// writtenBytes is what the kernel has counted as written to the disk by a process. It counts whole pages,
// and a page again each time that it is changed after a sync.
func writtenBytes(pid int) int64 {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	_, rest, _ := strings.Cut(string(text), "\nwrite_bytes: ")
	number, _, _ := strings.Cut(rest, "\n")
	bytes, _ := strconv.ParseInt(number, 10, 64)
	return bytes
}

func processTicks(pid int) time.Duration {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0
	}
	// The command name may hold spaces: count the fields after its closing parenthesis.
	_, rest, _ := strings.Cut(string(text), ") ")
	fields := strings.Fields(rest)
	if len(fields) < 13 {
		return 0
	}
	user, _ := strconv.ParseInt(fields[11], 10, 64)
	system, _ := strconv.ParseInt(fields[12], 10, 64)
	return time.Duration(user+system) * 10 * time.Millisecond
}

// processMemory is the resident set of a process and the largest it ever was, in bytes.
func processMemory(pid int) (rss, peak int64) {
	if pid == 0 {
		return 0, 0
	}
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, 0
	}
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) < 2 {
			continue
		}
		kib, _ := strconv.ParseInt(fields[1], 10, 64)
		switch fields[0] {
		case "VmRSS:":
			rss = kib * 1024
		case "VmHWM:":
			peak = kib * 1024
		}
	}
	return rss, peak
}

// machineCPU is the CPU time that all processes have used so far, and what the hypervisor took
// away; not the interrupts, which are nobody's. Zero where there is no /proc.
func machineCPU() time.Duration {
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0
	}
	first, _, _ := strings.Cut(string(text), "\n")
	var ticks int64
	for i, field := range strings.Fields(first) {
		// cpu user nice system idle iowait irq softirq steal
		if i >= 1 && i <= 3 || i == 8 {
			n, _ := strconv.ParseInt(field, 10, 64)
			ticks += n
		}
	}
	return time.Duration(ticks) * 10 * time.Millisecond
}
