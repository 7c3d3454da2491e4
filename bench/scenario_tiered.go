package bench

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"weir/test/harness/seaweed"
)

// earliestLocal is the timestamp of ListOffsets for the local log start.
const earliestLocal = -4

// tiered writes a topic to a slow store, reads it back beside live writes, and then replaces a broker's disk.
func tiered(b *Bench) {
	store := seaweed.Start(b.T)
	proxy := b.startChild(proxyVariable, store.Endpoint.Host)
	store.Endpoint.Host = b.readLine(proxy)
	props := store.Settings("bench/")
	// These only shorten the preparation.
	props["remote.log.manager.task.interval.ms"], props["log.retention.check.interval.ms"] = "500", "500"
	props["auto.leader.rebalance.enable"] = "false"
	sys := b.startTrio(props)
	old, localStarts := b.fillTiered(amount[int64](b, 10*gb, 24<<20), amount[int64](b, 128<<20, 2<<20))
	b.yieldCores(store.Process.Pid)
	b.yieldCores(proxy.pid)
	b.readBesideWrites(old, localStarts)

	n := sys.victim(b.T, false)
	n.Stop(b.T)
	b.goesOn(sys, old.name, n)
	n.Wipe(b.T)
	b.quiesce()
	b.put(figure{Name: "Empty broker, start until in sync", Unit: "s", limit: 10}, timed(func() { b.rejoin(sys, n, old.name) }))
	copied, err := storedBytes(n, old.name)
	b.check(err)
	b.put(figure{Name: "Empty broker, copied", Unit: "GB", Neutral: true}, float64(copied)/gb)
}

// fillTiered writes a topic until so many bytes are only in the store, and returns the local starts of its partitions.
// It lets the uploads keep up, so that the replicas need little disk space.
func (b *Bench) fillTiered(bytes, segmentBytes int64) (topic, []int64) {
	tp := createTopic(b.T, b.System, "tiered", members, members,
		"remote.storage.enable=true", "local.retention.bytes=1", fmt.Sprint("segment.bytes=", segmentBytes))
	ps := newProducers(b.T, tp, largeLoad, 1)
	defer ps.close()
	recordBytes := int64(largeLoad.valueBytes)
	var records int64
	var starts []int64
	for sum(starts)*recordBytes < bytes {
		records += ps.run(b.T, 2*members*segmentBytes, inFlight, nil).records
		pollEvery(b.T, 5*askEvery, clusterLimit, "closed segments leave the disks", func() (err error) {
			if starts, err = tp.offsets(earliestLocal); err == nil && (records-sum(starts))*recordBytes > members*segmentBytes {
				err = fmt.Errorf("%d of %d records are local", records-sum(starts), records)
			}
			return err
		})
	}
	b.put(figure{Name: "Only in the store", Unit: "GB", Neutral: true}, float64(sum(starts)*recordBytes)/gb)
	return tp, starts
}

// readBesideWrites compares the latency of live writes without a remote reader, with one at 100 MB/s, and with one at full speed.
func (b *Bench) readBesideWrites(old topic, localStarts []int64) {
	live := b.topic(2*members, members)
	ps := newProducers(b.T, live, load{valueBytes: 1 << 10, batchBytes: pacedBatch, acks: -1}, 2)
	defer ps.close()
	length := amount(b, 5*time.Second, 100*time.Millisecond)
	measure := func(name string) float64 {
		acked, _ := b.paced(ps, live, clusterInterval, length)
		p99 := quantile(acked, 0.99)
		b.put(figure{Name: "Live writes " + name + ", p99", Unit: "ms"}, p99)
		return p99
	}
	beside := func(name string, r replay, alone float64) (rate float64) {
		r.Brokers, r.Topic, r.Length = b.System.Bootstrap(), old.name, length+length/10
		spec, err := json.Marshal(r)
		b.check(err)
		consumer := b.startChild(replayVariable, string(spec))
		defer consumer.stop()
		b.yieldCores(consumer.pid)
		b.readLine(consumer)
		b.put(figure{Name: "Growth of that p99 " + name, Unit: "times", limit: 2}, measure(name)/alone)
		rate, err = strconv.ParseFloat(b.readLine(consumer), 64)
		b.check(err)
		return rate
	}
	b.paced(ps, live, clusterInterval, amount(b, pacedLeadIn, clusterInterval))
	for p, end := range localStarts[:amount(b, members, 1)] { // no range is read twice, so none comes from a node's cache
		limited, unlimited := replay{Partition: int32(p), End: end / 5, BytesPerSecond: 100e6}, replay{Partition: int32(p), From: end / 4, End: end}
		b.quiesce()
		alone := measure("alone")
		b.put(figure{Name: "Rate of the limited reader", Unit: "MB/s", Neutral: true}, beside("beside 100 MB/s", limited, alone)/1e6)
		var rate float64
		c := b.meter(func() { rate = beside("beside full speed", unlimited, alone) })
		b.put(figure{Name: "Rate at full speed", Unit: "MB/s", More: true, limit: 100}, rate/1e6)
		b.put(figure{Name: memoryRow, Unit: "MB"}, c.peak/1e6)
	}
}

// yieldCores makes a process run only when the nodes and the producers do not, as if it were on another machine.
func (b *Bench) yieldCores(pid int) {
	policy := amount(b, unix.SCHED_IDLE, unix.SCHED_BATCH) // a small run must also end on a busy machine
	// A new thread inherits the policy, and the second pass finds those that began during the first.
	for range 2 {
		threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
		b.check(err)
		for _, thread := range threads {
			id, err := strconv.Atoi(thread.Name())
			b.check(err)
			if err := unix.SchedSetAttr(id, &unix.SchedAttr{Policy: uint32(policy)}, 0); !errors.Is(err, unix.ESRCH) {
				b.check(err)
			}
		}
	}
}
