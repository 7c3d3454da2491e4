package bench

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"weir/test/harness/testnode"
)

// segments returns the topic's log files on a node, including those that wait for deletion.
func segments(n *testnode.Node, topic string) ([]string, error) {
	return filepath.Glob(filepath.Join(n.LogDirs[0], topic+"-*", "*.log*"))
}

func storedBytes(n *testnode.Node, topic string) (int64, error) {
	paths, err := segments(n, topic)
	var total int64
	for _, path := range paths {
		if info, statErr := os.Stat(path); statErr == nil {
			total += info.Size()
		} else if !errors.Is(statErr, fs.ErrNotExist) {
			return 0, statErr
		}
	}
	return total, err
}

// evict removes the topic's log files from the page cache.
func evict(n *testnode.Node, topic string) error {
	paths, err := segments(n, topic)
	if err != nil {
		return err
	}
	for _, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		// Dirty pages would stay.
		if err := errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close()); err != nil {
			return err
		}
	}
	return nil
}

// refill starts a node with an empty disk and waits until it has copied a topic from the others.
func refill(b *Bench) func() {
	sys := b.System.(trio)
	tp := b.keptTopic(partitions, members)
	written := b.fill(tp, defaultLoad, amount[int64](b, 0.6*gb, 1<<20))
	return func() {
		n := sys.victim(b.T, false)
		n.Stop(b.T)
		b.goesOn(sys, tp.name, n)
		n.Wipe(b.T)
		b.quiesce()
		before := b.cpu()
		b.put(figure{Name: "Start until in sync", Unit: "s", goal: 1}, timed(func() {
			b.rejoin(sys, n, tp.name)
			pollEvery(b.T, askEvery, clusterLimit, "the node has the records", func() error {
				stored, err := storedBytes(n, tp.name)
				if err == nil && stored < written.bytes {
					err = fmt.Errorf("it has %d of %d bytes", stored, written.bytes)
				}
				return err
			})
		}))
		b.put(figure{Name: cpuRow, Unit: "s", goal: 1}, b.cpu()-before)
		b.preferred(sys, []string{tp.name})
	}
}

// sustainedLimit ends the writes early on a slow disk.
const sustainedLimit = 70 * time.Second

// sustained writes far more than retention keeps, so that segments roll, reach the disk and are deleted meanwhile.
func sustained(b *Bench) {
	segment, chunk := amount[int64](b, 256<<20, 1<<20), amount[int64](b, gb, 3<<20)
	b.startNode(map[string]string{
		"log.segment.bytes": fmt.Sprint(segment), "log.retention.bytes": fmt.Sprint(segment), "log.retention.check.interval.ms": "500",
	}, nil)
	tp := b.topic(amount(b, partitions, clients), 1)
	ps := newProducers(b.T, tp, load{valueBytes: 1 << 10, batchBytes: 64 << 10, acks: -1}, clients)
	defer ps.close()
	var all sent
	var rates []float64
	b.throughput(goals{rate: 1, cpu: 1, memory: 1}, func() work {
		for len(rates) < amount(b, 20, 5) && all.took < sustainedLimit {
			s := ps.run(b.T, chunk, inFlight, nil)
			all.work = work{all.bytes + s.bytes, all.records + s.records, all.requests + s.requests, all.took + s.took}
			all.delays, rates = append(all.delays, s.delays...), append(rates, float64(s.records)/s.took.Seconds())
		}
		return all.work
	})
	b.ends(tp, all.records)
	slices.Sort(all.delays)
	b.put(figure{Name: "Rate of the slowest GB", Unit: "records/s", More: true, goal: 1}, slices.Min(rates))
	b.putLatency("Acknowledged", all.delays, 1)
	b.put(figure{Name: "Written", Unit: "GB", Neutral: true}, float64(all.bytes)/gb)
	pollEvery(b.T, askEvery, patience, "retention", func() error {
		stored, err := storedBytes(b.System.(oneNode).Node, tp.name)
		if err == nil && stored > 2*segment*int64(tp.partitions) {
			err = fmt.Errorf("%d bytes are left", stored)
		}
		return err
	})
}
