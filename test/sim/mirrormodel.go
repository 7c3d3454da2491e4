package sim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/mirror"
)

// mirrored is what a ledger knows about a partition that is a mirror, or was one. It compares each batch that the destination
// commits with the model of the source. From the product it takes only the committed state of the topic.
type mirrored struct {
	l, source *ledger
	state     *mirror.Topic

	batches   []entry          // that were copied, if the source has several histories
	holds     bool             // some record was copied
	producers map[int64]bool   // of the copied batches
	aborted   []*committedData // the last batches of the transactions that a failover ended
	deleted   int64            // the highest log start that the source was allowed
	accepted  int64            // the operator has accepted a gap below this offset
	stops     []mirror.Cause   // that were counted
	drain     drainPromise

	switched       bool // it has continued with a new topic of the same name
	awaitsOperator bool // it has stopped at a gap

	// Of a reversal.
	start     *mirror.Cut
	disksLost int  // before it began
	dropping  bool // no leader has dropped the records beyond the start yet
}

// drainPromise is the source when a promotion began.
type drainPromise struct {
	end        int64
	unclean    int32 // its last unclean election; another one ends the promise
	partitions int32
}

// active reports whether the partition refuses producers. m may be nil.
func (m *mirrored) active() bool { return m != nil && !m.state.Writable() }

func (l *ledger) isMirror() bool { return l != nil && l.mirror.active() }

// observeMirroring looks at a node's replica, even if the partition's present history has left it behind.
func (l *ledger) observeMirroring(n *node) {
	if l.mirror != nil {
		l.mirror.checkDropped(n)
	}
	if l.branches == nil || !n.up {
		return
	}
	if r, err := n.replicas.Replica(l.t.id.Topic, l.t.id.Partition); err == nil && r.Status().Leading {
		if l.branches.observe(r.Status().LeaderEpoch, r.Log().Offsets(), l.notes(n).written) {
			l.w.count.SourceLosses++
		}
	}
}

// allowStart lets the mirror delete what the source may have deleted.
func (m *mirrored) allowStart(logEnd int64) {
	m.l.mayStart = max(m.l.mayStart, min(m.deletedBelow(), max(m.l.end(), logEnd)))
}

// followsOnlySource reports whether no replica has ever been allowed its own retention. m may be nil.
func (m *mirrored) followsOnlySource() bool { return m.active() && m.start == nil && !m.source.retired }

// followRestart handles a leader that has emptied its log to continue after a gap. That is committed once the other replicas
// have done the same. It reports whether the model has reached the leader's log.
func (m *mirrored) followRestart(n *node, highWatermark int64) bool {
	l, start := m.l, n.logOf(m.l.t).LogStart()
	if _, written := l.notes(n).written[l.end()]; start <= l.end() || written && start > m.deletedBelow() {
		return true
	}
	if highWatermark == start && slices.ContainsFunc(l.t.newest.ISR, func(id int32) bool {
		log := l.w.node(id).logOf(l.t)
		return log == nil || log.LogEnd() < start
	}) {
		return false
	}
	m.followRecreation()
	if err := m.allowHoles(l.end(), start); err != nil {
		l.w.fail("node %d: %s starts again at %d: %v", n.id, l.t.name, start, err)
	}
	l.leaveOut(start, &committedData{sentBatch: sentBatch{-1, -1, -1}, base: l.end(), last: start - 1, copied: true})
	clear(l.open)
	return true
}

// deletedBelow returns how far the source may have deleted, in any of its histories.
func (m *mirrored) deletedBelow() int64 {
	m.deleted = max(m.deleted, m.source.mayStart, m.source.highestStart)
	return m.deleted
}

// accept checks a batch that the destination has committed, and adds it to its model.
func (m *mirrored) accept(b batch.Batch) error {
	l := m.l
	switch {
	case !m.active() && !b.IsControl() && !l.w.side.built[b.CRC()]:
		return fmt.Errorf("%v is committed after the mirror ended, but no producer of this cluster sent it", entryOf(b))
	case !m.active():
		return l.commit(b, l.w.clock.Now())
	case m.state.State.HasCuts():
		return m.acceptAbort(b)
	}
	if !m.source.begins(b) { // a batch of the old topic may be committed after its deletion
		m.followRecreation()
	}
	d := describe(b, l.w.clock.Now())
	d.copied = true
	if err := m.compare(b, d); err != nil {
		return fmt.Errorf("%v: %w", entryOf(b), err)
	}
	if b.Count() > 0 {
		m.holds, m.producers[d.pid] = true, true
		l.w.count.Copied++
	}
	return l.add(b, d)
}

// begins reports whether the model has the batch's first record.
func (m *model) begins(b batch.Batch) bool {
	for r, err := range b.Records(nil) {
		want, ok := m.at(r.Offset)
		return err == nil && ok && want.is(b, r)
	}
	return false
}

// followRecreation lets a mirror continue with a new topic of the same name, if the source has no topic ids and no record is left
// to compare: the mirror is empty, or the new topic begins beyond it. The manual lists this limit.
func (m *mirrored) followRecreation() {
	l := m.l
	next := l.w.side.other.ledger(l.t.name)
	if m.source.retired && next != nil && l.w.set.Mirror.Kafka != "" && (l.mayStart >= l.end() || max(next.mayStart, next.highestStart) >= l.end()) {
		m.source, m.batches, m.switched = next, nil, true
	}
}

// acceptAbort allows nothing after the cut but the end of a transaction that a failover or a lost tail left open.
func (m *mirrored) acceptAbort(b batch.Batch) error {
	l, open := m.l, m.l.open[b.ProducerID()]
	mayBeOpen := m.state.How == mirror.Failover || l.lostBelow(m.state.Cuts[l.t.id.Partition].Offset)
	if !b.IsControl() || outcomeOf(b) != aborted || len(open) == 0 || !mayBeOpen {
		return fmt.Errorf("%v is committed after the cut of a %s, and aborts no open transaction of a failover", entryOf(b), m.state.How)
	}
	m.aborted = append(m.aborted, open[len(open)-1])
	l.w.count.Aborted++
	if o := open[0].original; o != nil && o.visibility == shown {
		l.w.count.Split++
	}
	return l.commit(b, l.w.clock.Now())
}

// mustReport lists the producers whose aborted transactions belong in the report of a failover. A leader need not know one whose
// records are all deleted.
func (m *mirrored) mustReport() (pids []int64) {
	for _, d := range m.aborted {
		if d.last >= m.l.mayStart {
			pids = append(pids, d.pid)
		}
	}
	return pids
}

// compare requires each offset of a batch to hold the source's record, or to lack it for a reason.
func (m *mirrored) compare(b batch.Batch, d *committedData) error {
	if bs := m.source.branches; bs != nil && b.Count() > 0 {
		if !bs.continues(m.batches, entryOf(b)) {
			return errors.New("no leader of the source committed it after the batches that the mirror holds")
		}
		m.batches = append(m.batches, entryOf(b))
		return nil
	}
	history, err := m.findHistory(b)
	if err != nil {
		return err
	}
	next := d.base
	for r, err := range b.Records(nil) {
		if err == nil {
			err = m.allowHoles(next, r.Offset)
		}
		if err != nil {
			return err
		}
		want, ok := history.at(r.Offset)
		if !ok || want.absent {
			return fmt.Errorf("the source has not committed offset %d; it ends at %d", r.Offset, m.source.end())
		}
		if !want.is(b, r) {
			return fmt.Errorf("it has %q=%q at offset %d, and the source has %v", r.Key, r.Value, r.Offset, want)
		}
		// The source's cleaner may have started the time of a tombstone.
		next, d.original, d.committedAt = r.Offset+1, want.batch, want.batch.committedAt
	}
	return m.allowHoles(next, d.last+1)
}

func (m *mirrored) allowHoles(from, end int64) error {
	count := &m.l.w.count
	for offset := from; offset < end; offset++ {
		deleted := offset < m.deletedBelow()
		r, known := m.source.at(offset)
		switch {
		case deleted && !m.holds:
			if offset == 0 {
				count.LateStarts++
			}
		case deleted:
			count.Skipped++
		case !known || m.source.branches != nil || !m.source.mayLack(offset, m.l.w.clock.Now()):
			return fmt.Errorf("offset %d is left out; the source may have deleted below %d", offset, m.deleted)
		default:
			count.Holes++
			if err := m.checkHarmless(offset, r); err != nil && (offset >= m.accepted || !r.tombstone) {
				return err
			}
		}
	}
	return nil
}

// checkHarmless refuses to miss a marker or a tombstone that the source has removed, if the mirror holds what it applies to.
func (m *mirrored) checkHarmless(offset int64, r record) error {
	l := m.l
	if r.absent {
		return nil
	}
	if open := l.open[r.batch.pid]; r.batch.visibility == marker && slices.Contains(l.openProducers(), r.batch.pid) {
		return fmt.Errorf("the marker at offset %d is left out, so the transaction from offset %d stays open", offset, open[0].base)
	}
	if !r.tombstone || r.batch.visibility != shown || m.source.newest(r.key) != offset {
		return nil
	}
	held := l.newest(r.key)
	if old, ok := l.at(held); ok && !old.tombstone && held >= max(l.mayStart, m.deletedBelow()) {
		return fmt.Errorf("the tombstone at offset %d is left out, so %v of offset %d stays", offset, old, held)
	}
	return nil
}

// change checks a new committed state of the topic.
func (m *mirrored) change(next *mirror.Topic) error {
	was := m.state
	m.state = next
	m.accepted = max(m.accepted, next.AcceptGaps[m.l.t.id.Partition])
	switch {
	case next.State == mirror.Draining && was.State != mirror.Draining:
		m.promise()
	case next.State.HasCuts() && !was.State.HasCuts():
		return m.checkCut()
	case next.State == mirror.Ended && was.State != mirror.Ended:
		return m.checkEnded()
	}
	return nil
}

func (m *mirrored) promise() {
	s := m.source
	g := s.w.side.group(s.t.name)
	m.drain, g.lowest = drainPromise{end: s.end(), unclean: s.t.cut}, g.served()
	if t, ok := s.w.check.meta.image.TopicByID(s.t.id.Topic); ok {
		m.drain.partitions = int32(t.NumPartitions())
	}
}

// promised reports whether the mirror is being promoted, and the source has lost nothing since that began.
func (m *mirrored) promised() bool {
	return m.state.How == mirror.Promote && m.drain.unclean == m.source.t.unclean && !m.sourceGone()
}

// sourceGone reports whether the topic that the mirror began with is deleted.
func (m *mirrored) sourceGone() bool { return m.source.retired || m.switched }

// checkCut requires that the cut is the committed end, and that a promotion has all that the source had when it began.
func (m *mirrored) checkCut() error {
	l, cuts := m.l, m.state.Cuts
	if int(l.t.id.Partition) >= len(cuts) {
		return fmt.Errorf("the cuts %v leave it out", cuts)
	}
	cut := cuts[l.t.id.Partition].Offset
	switch {
	case cut != l.end():
		return fmt.Errorf("it is cut at offset %d, but its committed records end at %d", cut, l.end())
	case m.state.How == mirror.Promote && len(l.openProducers()) > 0:
		return fmt.Errorf("it is promoted with open transactions of the producers %v", l.openProducers())
	case !m.promised():
		l.w.count.LostRecords += int(max(m.source.end()-cut, 0))
	case cut < m.drain.end || len(cuts) < int(m.drain.partitions):
		return fmt.Errorf("it is promoted at offset %d with %d partitions, but the source had committed below %d and had %d partitions",
			cut, len(cuts), m.drain.end, m.drain.partitions)
	default:
		return m.checkSameHistory()
	}
	return nil
}

// checkSameHistory requires the mirror to follow the source's present history, if the source has several.
func (m *mirrored) checkSameHistory() error {
	bs := m.source.branches
	if !m.follows(m.source.model) || len(bs) > 0 && !bs[slices.Max(slices.Collect(maps.Keys(bs)))].agreesWithAll(m.batches) {
		return errors.New("it holds records that the source has lost")
	}
	return nil
}

// openProducers lists those with an open transaction. One whose records may all be deleted needs no marker; a replica that still
// has them fails the later reads.
func (m *model) openProducers() []int64 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.open)), func(pid int64) bool { return m.open[pid][len(m.open[pid])-1].last < m.mayStart })
}

func (m *mirrored) checkEnded() error {
	l, count := m.l, &m.l.w.count
	if open := l.openProducers(); len(open) > 0 {
		return fmt.Errorf("it has ended with open transactions of the producers %v", open)
	}
	g := l.w.side.group(l.t.name)
	got, want := g.stored, m.source.w.side.group(l.t.name).lowest
	// An offset from before a reversal stays until the link replaces it, which only a promotion waits for. The manual lists this limit.
	left := m.start != nil && !g.copied && (!m.promised() || want < 0)
	if got > l.highestEnd() && !left || m.promised() && got < min(want, l.end()) {
		return fmt.Errorf("it has ended at offset %d with the group at %d; at the source the group had reached %d", l.end(), got, want)
	}
	clear(l.open)
	switch {
	case m.state.How == mirror.Failover:
		count.Failovers++
	case m.state.Reversals > 0:
		count.Returns++
	default:
		count.Promotions++
	}
	return nil
}

// checkStop requires a reason for a partition to stop. logEnd includes what the leader has not committed yet.
func (m *mirrored) checkStop(s mirror.Status, logEnd int64) error {
	count, source := &m.l.w.count, m.source
	var counter *int
	if m.state.State.HasCuts() { // the status includes the markers that followed
		s.End = min(s.End, m.state.Cuts[s.Partition].Offset)
	}
	switch cause := s.Stop.Cause; {
	// Without topic ids only records identify the source, and a rehearsal may have deleted all that the mirror had.
	case source.retired, cause == mirror.Recreated && m.start != nil && m.l.w.set.Mirror.Kafka != "" && m.l.mayStart >= logEnd:
		counter = &count.Recreated
	case cause == mirror.Diverged && m.mayDiverge(logEnd):
		counter = &count.Diverged
	case cause == mirror.Tombstones && m.mayMissTombstones(s.End):
		counter = &count.Outwaited
	default:
		return fmt.Errorf("it stops at offset %d without a reason: %+v; the source may start at %d and ends at %d", s.End, s.Stop, m.deleted, source.end())
	}
	m.awaitsOperator = s.Stop.Offset > 0
	if !slices.Contains(m.stops, s.Stop.Cause) {
		m.stops = append(m.stops, s.Stop.Cause)
		*counter++
	}
	return nil
}

// mayMissTombstones reports whether the source may have compacted a record that is not copied, and the mirror is so far behind
// that it could have been a tombstone. A wrong clock makes any lag look long.
func (m *mirrored) mayMissTombstones(end int64) bool {
	source, now := m.source, m.l.w.clock.Now()
	copiedAt := time.Time{}
	if last, ok := source.at(end - 1); ok {
		copiedAt = last.batch.committedAt
	}
	if now.Sub(copiedAt) < source.deleteRetention/2 && source.w.badClock == nil && m.l.w.badClock == nil {
		return false
	}
	for offset := max(end, source.first); offset < source.end(); offset++ {
		if source.mayLack(offset, now) {
			return true
		}
	}
	return false
}
