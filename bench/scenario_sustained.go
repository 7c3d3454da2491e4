package bench

import (
	"fmt"
	"os"
	"strings"
	"sync"

	"weir/internal/common/base/vfs"
)

const (
	sustainedName = "sustained"
	// A round writes this many times the kernel's dirty limit. The first time only fills the page cache.
	sustainedLimits = 3
)

// readDirtyLimit returns how many unwritten bytes the kernel allows. It varies with the free memory, so it is read once
// for all sides.
var readDirtyLimit = sync.OnceValues(func() (int64, error) {
	text, err := os.ReadFile("/proc/vmstat")
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), "\nnr_dirty_threshold ")
	var pages int64
	if _, err := fmt.Sscan(rest, &pages); err != nil {
		return 0, fmt.Errorf("nr_dirty_threshold of /proc/vmstat: %w", err)
	}
	return pages * int64(os.Getpagesize()), nil
})

// sustainedWrites measures writes once the disk has to keep up with them. Nothing is deleted during a round, because
// deleted records may never reach the disk.
func sustainedWrites(b *Bench) {
	limit, err := readDirtyLimit()
	b.check(err)
	limit = max(limit, gb) // with a low limit a round would be too short to measure
	if b.result == nil {   // a JVM warms up without the disk
		limit = 0.75 * gb
	}
	limit = amount(b, limit, 3<<20)
	b.needDisk(sustainedLimits * limit)

	tp := b.topic(threeBrokers.partitions, threeBrokers.replicas)
	ps := newProducers(b.T, tp, defaultLoad, threeBrokers.clients)
	defer ps.close()
	values := limit / int64(threeBrokers.replicas)
	first := ps.run(b.T, values)
	var w work
	b.throughput(func() work {
		w = ps.run(b.T, (sustainedLimits-1)*values)
		return w
	})
	b.put(figure{Name: "Written by all replicas", Unit: "GB"}, float64((first.bytes+w.bytes)*members)/gb)
	b.ends(tp, first.records+w.records)
	b.drop(tp)
}

// needDisk fails unless the nodes can store so many bytes and still have a fifth of that free.
func (b *Bench) needDisk(bytes int64) {
	b.Helper()
	free, _, err := vfs.OS().Free(os.TempDir())
	b.check(err)
	if need := 1.2 * float64(bytes); float64(free) < need {
		b.Fatalf("%s needs %.1f GB in %s, which has %.1f GB free; set TMPDIR, or lower vm.dirty_ratio",
			b.workload, need/gb, os.TempDir(), float64(free)/gb)
	}
}
