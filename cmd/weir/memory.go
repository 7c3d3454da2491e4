package main

import (
	"log/slog"
	"math"
	"os"
	"runtime/debug"

	"weir/internal/common/base/platform"
	"weir/internal/common/config"
	"weir/internal/node/network"
)

// applyMemoryLimit makes the garbage collector respect the process's memory limit, unless GOMEMLIMIT is set, and logs the limits.
func applyMemoryLimit(static *config.Static, logger *slog.Logger) {
	found := platform.FindMemoryLimit()
	if os.Getenv("GOMEMLIMIT") == "" && found.Bytes > 0 {
		debug.SetMemoryLimit(found.Heap() + spareHeap) // the spare heap is never resident
	}
	budget := static.Long("queued.max.request.bytes")
	if budget <= 0 {
		budget = network.DefaultBudget()
	}
	attrs := []any{"limit_mib", found.Bytes >> 20, "source", found.Source, "request_budget_mib", budget >> 20}
	if soft := debug.SetMemoryLimit(-1); soft != math.MaxInt64 {
		attrs = append(attrs, "gomemlimit_mib", soft>>20)
	}
	logger.Info("memory limit", attrs...)
}

// usableCores returns the cores that fetchers and cleaners are sized for. A container often sees all cores of its host, but has
// little memory. With this much for each core, their default buffers take less than a tenth of it.
func usableCores(cores int, memory int64) int {
	const memoryPerCore = 512 << 20
	return int(min(int64(cores), memory/memoryPerCore))
}
