package bench

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestSplitCores(t *testing.T) {
	set := func(cores ...int) (s unix.CPUSet) {
		for _, core := range cores {
			s.Set(core)
		}
		return s
	}
	clients, brokers, err := splitCores(set(1, 4, 5, 70, 71))
	if err != nil || clients != set(1, 4) || brokers != set(5, 70, 71) {
		t.Errorf("clients %x, brokers %x, error %v", clients, brokers, err)
	}
	if _, _, err := splitCores(set(3)); err == nil {
		t.Error("one core is accepted")
	}
}
