// Package cputime lets a test limit its work. Unlike elapsed time, CPU time does not grow with the load of other processes.
package cputime

import (
	"syscall"
	"testing"
	"time"
)

// Read returns the CPU time that this process has used so far.
func Read(t *testing.T) time.Duration {
	t.Helper()
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
