package partition

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/journal"
	"weir/internal/node/storage/producer"
)

// The checkpoint of these tests has so many logs, and each of its flushes makes room for one heavy write.
const (
	checkpointedLogs = 64
	heavyWrite       = 4 << 10
)

// onCrowdedDisk runs a test during the first flush of a checkpoint.
func onCrowdedDisk(t *testing.T, test func(*journaledDisk)) {
	pace := journal.Pace{Bytes: checkpointedLogs * heavyWrite, LargeTail: 1 << 20}
	onPacedDisk(t, pace, func(d *journaledDisk) {
		for range checkpointedLogs {
			d.write(d.newLeaderOf("early"), 1, false)
		}
		d.clock.Advance(time.Minute)
		go func() {
			if err := d.journal.Checkpoint(t.Context()); err != nil {
				d.Error(err)
			}
		}()
		synctest.Wait()
		test(d)
	})
}

// writeCrowd writes to so many new partitions of one topic.
func (d *journaledDisk) writeCrowd(partitions, size int, quiet bool) (crowd []*Replica) {
	for i := range partitions {
		crowd = append(crowd, d.newLeaderOf("heavy"))
		d.write(crowd[i], size, quiet)
	}
	return crowd
}

// finishSyncs lets so many syncs of segments end, and then has the postponed logs offered again.
func (d *journaledDisk) finishSyncs(n int) {
	for range n {
		d.release <- struct{}{}
		synctest.Wait()
	}
	for range 2 { // the first offer lacks those that have come during its pause
		d.clock.Advance(postponeFor)
		synctest.Wait()
	}
}

func isWaiting(r *Replica) bool { return r.Log().HighWatermark() < r.Log().LogEnd() }

// countCommitted checks that the replicas are committed in their order.
func (d *journaledDisk) countCommitted(crowd []*Replica) int {
	d.Helper()
	n := slices.IndexFunc(crowd, isWaiting)
	if n < 0 {
		return len(crowd)
	}
	if slices.ContainsFunc(crowd[n:], func(r *Replica) bool { return !isWaiting(r) }) {
		d.Errorf("a later write has passed write %d", n)
	}
	return n
}

func TestPostponedWritesAreCommittedInOrderAsTheCheckpointAdvances(t *testing.T) {
	for _, isFetched := range []bool{false, true} {
		onCrowdedDisk(t, func(d *journaledDisk) {
			crowd := d.writeCrowd(60, heavyWrite, isFetched)
			small, offsets := d.newLeaderOf("small"), d.newLeaderOf("__consumer_offsets")
			d.write(offsets, 2*heavyWrite*checkpointedLogs/8, false) // more than a share
			d.write(offsets, 10, isFetched)
			d.write(small, 10, isFetched)
			if isFetched {
				SyncAll(d.clock, slices.Concat(crowd, []*Replica{small, offsets}))
				synctest.Wait()
			}
			if isWaiting(small) || isWaiting(offsets) {
				d.Error("a small write waits")
			}
			before := d.countCommitted(crowd)
			d.finishSyncs(1 + 4*maxSyncs)
			if after := d.countCommitted(crowd); after <= before || after == len(crowd) {
				d.Errorf("half of the checkpoint has raised the committed writes from %d to %d", before, after)
			}
			d.finishSyncs(checkpointedLogs - 1 - 4*maxSyncs)
			if d.countCommitted(crowd) != len(crowd) || d.ownSyncs.Load() != checkpointedLogs {
				d.Errorf("%d writes are committed after %d syncs of logs", d.countCommitted(crowd), d.ownSyncs.Load())
			}
		})
	}
}

// writeMarker appends the marker of a commit, and requests its sync.
func (d *journaledDisk) writeMarker(r *Replica) {
	d.Helper()
	b := batch.NewBuilder(batch.Options{ProducerID: 1, BaseSequence: -1, Transactional: true, Control: true})
	b.Append(start.UnixMilli(), []byte{0, 0, 0, 1}, make([]byte, 6), nil)
	q := AppendRequest{Records: b.Build(), Version: 9, Acks: AcksAll, Origin: producer.OriginCoordinator}
	if _, err := r.AppendAsLeader(q); err != nil {
		d.Fatal(err)
	}
	synctest.Wait()
}

func TestMarkerPassesThePostponedWritesOfItsTopic(t *testing.T) {
	onCrowdedDisk(t, func(d *journaledDisk) {
		crowd := d.writeCrowd(60, heavyWrite, false)
		settled, waiting := crowd[0], crowd[59]
		d.writeMarker(settled)
		if isWaiting(settled) {
			d.Error("a marker waits although all records before it are durable")
		}
		d.writeMarker(waiting)
		d.finishSyncs(0)
		if isWaiting(waiting) || !isWaiting(crowd[58]) {
			d.Error("the marker has not taken just its own partition ahead")
		}
		d.write(waiting, heavyWrite, false)
		if !isWaiting(waiting) {
			d.Error("the records after the marker go first too")
		}
	})
}

func TestTickLeavesAPostponedLogWaiting(t *testing.T) {
	onCrowdedDisk(t, func(d *journaledDisk) {
		log := d.writeCrowd(20, heavyWrite, false)[19].Log()
		if err := log.Tick(d.clock.Now()); err != nil || !log.AwaitsFlush() {
			d.Errorf("the tick returns %v, and has synced the log: %t", err, !log.AwaitsFlush())
		}
	})
}

func TestSecondHeavyTopicDoesNotWaitBehindTheFirst(t *testing.T) {
	onCrowdedDisk(t, func(d *journaledDisk) {
		second := d.newLeaderOf("second")
		d.write(second, 10*heavyWrite, false)
		crowd := d.writeCrowd(60, heavyWrite, false)
		d.write(second, 10, false)
		if !isWaiting(second) {
			d.Fatal("the second topic is not heavy")
		}
		d.finishSyncs(1 + maxSyncs)
		if isWaiting(second) || d.countCommitted(crowd) > 30 {
			d.Errorf("the second topic waits: %t, after %d of the first", isWaiting(second), d.countCommitted(crowd))
		}
	})
}

func TestTopicsTakeTurnsWhenTheJournalDeclinesEverybody(t *testing.T) {
	for _, isFetched := range []bool{false, true} {
		onPacedDisk(t, journal.Pace{Bytes: 1}, func(d *journaledDisk) {
			crowd := d.writeCrowd(100, 10, isFetched)
			small := d.newLeaderOf("small")
			d.write(small, 10, isFetched)
			if isFetched {
				SyncAll(d.clock, append(crowd, small)) // returns although no sync ends
				synctest.Wait()
			}
			marked := d.newLeaderOf("heavy")
			d.writeMarker(marked)
			d.finishSyncs(2*maxSyncs + 3)
			if isWaiting(small) || isWaiting(marked) {
				d.Errorf("a small write waits after %d syncs have begun", d.ownSyncs.Load())
			}
		})
	}
}
