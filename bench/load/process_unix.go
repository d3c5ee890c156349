//go:build unix

package main

import (
	"syscall"
	"time"
)

// ownCPU is the CPU time that the generator has used so far.
func ownCPU() time.Duration {
	var usage syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &usage) != nil {
		return 0
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func askForCounts(pid int) error { return syscall.Kill(pid, syscall.SIGURG) }
