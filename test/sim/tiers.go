package sim

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"weir/internal/addon/tier"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage"
)

// remoteTier is what a ledger knows about the remote part of its partition. Its promise is that finished copies hold the
// model's records from the justified log start up to the local start of every in-sync replica.
type remoteTier struct {
	copies []*remoteCopy // by start offset
	// written is every batch that any leader has written, under each of its offsets.
	written map[epochOffset]batch.Batch
	// neededBelow is the highest local start of an in-sync replica in the model's history.
	neededBelow int64
}

// epochOffset identifies a record across all histories of a partition.
type epochOffset struct {
	epoch  int32
	offset int64
}

func (r *remoteTier) add(c *remoteCopy) {
	i, _ := slices.BinarySearchFunc(r.copies, c, func(a, b *remoteCopy) int { return cmp.Compare(a.StartOffset, b.StartOffset) })
	r.copies = slices.Insert(r.copies, i, c)
}

func (r *remoteTier) noteWrite(b batch.Batch) {
	for offset := b.BaseOffset(); offset <= b.LastOffset(); offset++ {
		r.written[epochOffset{b.LeaderEpoch(), offset}] = b
	}
}

// ledgerByID returns the ledger of a partition, which may have been deleted, or nil.
func (w *World) ledgerByID(topic uuid.UUID, partition int32) *ledger {
	for _, l := range slices.Concat(w.ledgers, w.retired) {
		if l.t.id.Topic == topic && l.t.id.Partition == partition {
			return l
		}
	}
	return nil
}

// copiedFrom returns the first offset at or after from that no finished copy holds.
func (l *ledger) copiedFrom(from int64) int64 {
	for _, c := range l.remote.copies {
		if c.State == tier.CopyFinished && !c.lost && c.StartOffset <= from && c.EndOffset >= from {
			from = max(from, c.agreesUpTo(l.model))
		}
	}
	return from
}

func (l *ledger) checkCovered() error {
	if l.retired || l.t.cut < l.t.unclean && l.t.wild {
		return nil
	}
	if gap := l.copiedFrom(l.mayStart); gap < l.remote.neededBelow {
		return fmt.Errorf("offset %d of %s has no remote copy, although a replica's local log starts at %d and only records below %d may go",
			gap, l.t.name, l.remote.neededBelow, l.mayStart)
	}
	return nil
}

// allowDropping lets all that was uploaded go while a node sees tiering turned off. That includes records which are still
// local: the deletion of their copies may be recorded only when tiering is on again, and replicas have relied on them.
func (l *ledger) allowDropping(n *node) {
	isOff := func(img *image.Image) bool {
		return img.Configs(image.ResourceTopic, l.t.topic)[deleteOnDisableKey] == "true"
	}
	// A node's replicas apply a committed change before its image shows it.
	own := n.q.Images().Image()
	isApplying := !n.q.Images().Current(own) && isOff(l.w.check.meta.image)
	if !isOff(own) && !isApplying {
		return
	}
	for _, c := range l.remote.copies {
		if c.batches != nil {
			l.mayStart = max(l.mayStart, min(c.EndOffset+1, l.end()))
		}
	}
}

// observeTiers checks where the local log of an in-sync replica starts.
func (l *ledger) observeTiers(n *node, o storage.Tiers) {
	if o.LocalStart <= max(o.LogStart, l.remote.neededBelow) {
		return
	}
	l.remote.neededBelow = o.LocalStart
	if err := l.checkCovered(); err != nil {
		l.w.fail("node %d: %v", n.id, err)
	}
}

// countTierChanges compares a replica's offsets with those of the last step.
func (l *ledger) countTierChanges(n *node, o storage.Tiers) {
	notes := l.notes(n)
	if was := notes.offsets; notes.seenIn == n.run && o.LocalStart > max(o.LogStart, was.LocalStart) {
		if o.LocalStart > was.LogEnd {
			n.logger.Info("- starts from the remote tier", "partition", l.t.name, "start", o.LogStart, "local_start", o.LocalStart)
			l.w.count.RemoteStarts++
		} else {
			l.w.count.LocalDeletions++
		}
	}
	notes.offsets, notes.seenIn = o, n.run
}

// bytesInTiers returns the size of a replica's batches between two offsets, wherever they are.
func (l *ledger) bytesInTiers(log *storage.Log, from, end int64) (size int64) {
	for from < end {
		b := l.batchOf(log, from)
		if b == nil {
			break
		}
		size, from = size+int64(b.Len()), b.NextOffset()
	}
	return size
}

// batchOf returns the batch that a log has at an offset according to its leader epochs, or nil.
func (l *ledger) batchOf(log *storage.Log, offset int64) batch.Batch {
	if epoch, ok := log.EpochAt(offset); ok {
		return l.remote.written[epochOffset{epoch, offset}]
	}
	return nil
}

// adoptRemote lets the model learn the remote records of a leader that was elected uncleanly. It returns their first offset.
func (l *ledger) adoptRemote(n *node, log *storage.Log) (first int64) {
	o := log.Prefix().Tiers()
	first, l.remote.neededBelow = o.LogStart, 0
	if !o.Settled && len(o.Epochs) > 0 { // its log start may still rise to where its epochs begin
		first = min(max(first, o.Epochs[0].StartOffset), o.LocalStart)
	}
	for offset := first; offset < o.LocalStart; offset++ {
		b := l.batchOf(log, offset)
		if b == nil {
			l.w.fail("node %d: %s: no leader wrote offset %d in the epoch that %v gives", n.id, l.t.name, offset, log.Epochs())
			break
		}
		first, l.notes(n).written[b.BaseOffset()] = min(first, b.BaseOffset()), writtenBatch{Batch: b}
	}
	return first
}

// onlyInSnapshot reports whether a leader may rightly fail to recognize the retry of a committed batch: a producer snapshot
// holds only each producer's last batch.
func (l *ledger) onlyInSnapshot(b sentBatch) bool {
	offset, committed := l.sent[b]
	return l.remote != nil && committed && offset < l.remote.neededBelow && l.last[b.pid].sentBatch != b
}

// overlaps reports whether a finished copy has ever shared an offset with another, or lies across a local start.
func (r *remoteTier) overlaps(localStart int64) bool {
	end := int64(-1)
	for _, c := range r.copies {
		if c.batches == nil {
			continue
		}
		if c.StartOffset <= end || c.StartOffset < localStart && localStart <= c.EndOffset {
			return true
		}
		end = c.EndOffset
	}
	return false
}

// checkHead requires an in-sync replica to know the leader epochs and the producers of records that it may never have had.
func (l *ledger) checkHead(n *node, log *storage.Log) error {
	o := log.Prefix().Tiers()
	for offset := max(o.LogStart, l.mayStart); offset < o.LocalStart; offset++ {
		r, ok := l.at(offset)
		if epoch, known := log.EpochAt(offset); ok && (!known || epoch != r.batch.leaderEpoch) {
			return fmt.Errorf("offset %d is of leader epoch %d, but the replica has %v", offset, r.batch.leaderEpoch, log.Epochs())
		}
	}
	if l.notes(n).corrupt { // the producer state may wait for a repair
		return nil
	}
	known := log.Producers().Active()
	for _, pid := range slices.Sorted(maps.Keys(l.last)) {
		last := l.last[pid]
		i := slices.IndexFunc(known, func(p storage.ProducerState) bool { return p.ProducerID == pid })
		if l.mayForget(pid) || i >= 0 && cmp.Or(cmp.Compare(known[i].ProducerEpoch, int32(last.epoch)), cmp.Compare(known[i].LastSequence, last.seq)) >= 0 {
			continue
		}
		if l.mayHaveExpired(pid) {
			continue
		}
		return fmt.Errorf("it has forgotten %+v of offset %d; its local log starts at %d", last.sentBatch, last.base, o.LocalStart)
	}
	return nil
}

// mayHaveExpired reports whether a slow clock has dated a marker after a producer's last records beyond producer.id.expiration.ms.
func (l *ledger) mayHaveExpired(pid int64) bool {
	for offset := l.last[pid].last + 1; offset < l.end(); offset++ {
		if r, ok := l.at(offset); ok {
			b := l.remote.written[epochOffset{r.batch.leaderEpoch, offset}]
			if b != nil && b.ProducerID() == pid && b.MaxTimestamp() <= l.w.clock.Now().UnixMilli()-math.MaxInt32 {
				return true
			}
		}
	}
	return false
}
