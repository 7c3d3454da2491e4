// Package testseed gives randomized tests their seeds. They are fixed unless the environment chooses others: WEIR_SEED is the
// first seed, and WEIR_SEEDS is their number. make test-long draws a new WEIR_SEED for each run.
package testseed

import (
	"os"
	"strconv"
	"testing"
)

// First returns WEIR_SEED, or 1. A test that fails logs it.
func First(t testing.TB) uint64 {
	t.Helper()
	seed := readNumber(t, "WEIR_SEED", 1)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("WEIR_SEED=%d repeats this run", seed)
		}
	})
	return uint64(seed)
}

// Count returns WEIR_SEEDS, or the test's usual number of seeds.
func Count(t testing.TB, usual int) int {
	t.Helper()
	return readNumber(t, "WEIR_SEEDS", usual)
}

// Scale returns the size of a sweep: short with -short, and otherwise full. `make test-sweeps` runs the full form of
// every package whose tests call it.
func Scale[T any](short, full T) T {
	if testing.Short() {
		return short
	}
	return full
}

// List returns Count seeds, beginning with First.
func List(t testing.TB, usual int) []uint64 {
	t.Helper()
	first, seeds := First(t), make([]uint64, Count(t, usual))
	for i := range seeds {
		seeds[i] = first + uint64(i)
	}
	return seeds
}

func readNumber(t testing.TB, variable string, usual int) int {
	t.Helper()
	text := os.Getenv(variable)
	if text == "" {
		return usual
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("%s=%s is not a positive number", variable, text)
	}
	return n
}
