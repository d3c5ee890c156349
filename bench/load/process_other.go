//go:build !unix

package main

import (
	"errors"
	"time"
)

// ownCPU is not measured on this system.
func ownCPU() time.Duration { return 0 }

func askForCounts(int) error { return errors.ErrUnsupported }
