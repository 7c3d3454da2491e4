package sim

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

// errUnreadable wraps a refusal to serve, which breaks no promise while faults last.
var errUnreadable = errors.New("cannot be read")

// scan is a consumer that reads one replica and compares all that it gets with the model.
type scan struct {
	*model
	now       time.Time
	isolation partition.Isolation
	next      int64
	ahead     func(pid int64) visibility // see ledger.outcomeAhead
	latest    map[string]int64           // by key: offset of the last record shown
}

// readSometimes reads from in-sync replicas. Runs without it leave damage to the cleaner, the scrub and the followers.
func (w *World) readSometimes() {
	if w.isEnding {
		return
	}
	w.after(w.around(w.set.Logs.ReadEvery), w.readSometimes)
	w.anyLedger().sample(w.anyNode(), w.oneIn(2))
}

// sample reads a replica, if it is in sync, from its start or a random offset.
func (l *ledger) sample(n *node, whole bool) {
	w, r := l.w, l.inSync(n)
	if r == nil || n.pausedUntil.After(w.clock.Now()) {
		return
	}
	from, isolation := r.Log().LogStart(), partition.ReadCommitted
	if !whole {
		from += w.random().Int64N(r.Log().LogEnd() - from + 1)
	}
	if w.oneIn(4) {
		isolation = partition.ReadUncommitted
	}
	if l.remote != nil {
		l.readTiers(n, r, from, l.end(), isolation, func(error) {})
	} else if err := l.read(n, r, from, isolation); err != nil && !errors.Is(err, errUnreadable) {
		w.fail("node %d: %s: %v", n.id, l.t.name, err)
	}
	w.touch(n)
}

// read consumes a replica from an offset to its end.
func (l *ledger) read(n *node, r *partition.Replica, from int64, isolation partition.Isolation) error {
	s := scan{model: l.model, now: l.w.clock.Now(), isolation: isolation, next: from, latest: map[string]int64{}}
	s.ahead = func(pid int64) visibility { return l.outcomeAhead(n, pid, r.Log().LogEnd()) }
	q := partition.ReadRequest{
		MaxBytes: []int{300, 1 << 16}[l.w.random().IntN(2)], MinOne: true, Isolation: isolation,
		CurrentLeaderEpoch: partition.None, LastFetchedEpoch: partition.None, AnyReplica: true,
	}
	for {
		q.Offset = s.next
		got, raw, err := fetchFrom(r, q)
		if err != nil {
			return fmt.Errorf("offset %d %w: %w", s.next, errUnreadable, err)
		}
		if err := s.take(raw, got.Aborted); err != nil {
			return err
		}
		if s.next > q.Offset {
			l.w.count.Read++
			continue
		}
		if isolation != partition.ReadCommitted {
			return s.finish(got.HighWatermark)
		}
		return s.finish(got.LastStable)
	}
}

func fetchFrom(r *partition.Replica, q partition.ReadRequest) (got partition.Read, raw []byte, err error) {
	got, err = r.Read(q)
	defer got.Release()
	for _, region := range got.Regions {
		if err == nil {
			raw, err = region.AppendTo(raw)
		}
	}
	return got, raw, err
}

// take handles one response as Kafka's consumers do.
func (s *scan) take(raw []byte, aborts []storage.AbortedTxn) error {
	slices.SortFunc(aborts, func(a, b storage.AbortedTxn) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	dropped := map[int64]bool{}
	for b, rest, err := batch.Next(raw); err == nil; b, rest, err = batch.Next(rest) { // the last one may be cut
		if !b.CheckCRC() {
			return fmt.Errorf("a damaged batch is served at offset %d", s.next)
		}
		if b.LastOffset() < s.next {
			continue
		}
		for ; len(aborts) > 0 && aborts[0].FirstOffset <= b.LastOffset(); aborts = aborts[1:] {
			dropped[aborts[0].ProducerID] = true
		}
		for r, err := range b.Records(nil) {
			if err == nil && r.Offset >= s.next {
				err = s.takeRecord(b, r, dropped[b.ProducerID()] && b.IsTransactional())
			}
			if err != nil {
				return err
			}
			if b.IsControl() && string(r.Key) == abortKey {
				delete(dropped, b.ProducerID())
			}
		}
		if err := s.skipTo(b.NextOffset()); err != nil {
			return err
		}
	}
	return nil
}

func (s *scan) takeRecord(b batch.Batch, r batch.Record, dropped bool) error {
	want, ok := s.at(r.Offset)
	if !ok {
		return fmt.Errorf("%q=%q is served at offset %d; committed are offsets %d to %d", r.Key, r.Value, r.Offset, s.first, s.end()-1)
	}
	if want.key != string(r.Key) || want.value != string(r.Value) || want.batch.sentBatch != identify(b) {
		return fmt.Errorf("%q=%q of producer %d is served at offset %d; committed is %v", r.Key, r.Value, b.ProducerID(), r.Offset, want)
	}
	if err := s.skipTo(r.Offset); err != nil {
		return err
	}
	s.next++
	v := want.batch.visibility
	if v == pending {
		v = s.ahead(want.batch.pid)
	}
	switch {
	case s.isolation != partition.ReadCommitted || v == marker:
	case dropped && v == shown:
		return fmt.Errorf("read_committed drops %v at offset %d", want, r.Offset)
	case !dropped && v != shown:
		return fmt.Errorf("read_committed shows %v at offset %d", want, r.Offset)
	case !dropped:
		s.latest[want.key] = r.Offset
	}
	return nil
}

// skipTo requires that nothing is missing up to an offset but what compaction may remove.
func (s *scan) skipTo(offset int64) error {
	for ; s.next < offset; s.next++ {
		if r, ok := s.at(s.next); ok && !s.mayLack(s.next, s.now) {
			return fmt.Errorf("%v is missing at offset %d", r, s.next)
		}
	}
	return nil
}

// finish requires that the scan has reached the bound of its reads, and that no value has outlived its tombstone.
func (s *scan) finish(bound int64) error {
	if r, ok := s.at(bound); ok { // a bound holds back the batch that it lies in
		bound = r.batch.base
	}
	if err := s.skipTo(bound); err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(s.latest)) {
		got, _ := s.at(s.latest[key])
		if newest := s.newest(key); newest > s.latest[key] && newest < s.next && !got.tombstone {
			return fmt.Errorf("the final value is %v of offset %d, but the key was deleted at offset %d", got, s.latest[key], newest)
		}
	}
	return nil
}
