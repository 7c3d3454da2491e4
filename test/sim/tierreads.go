package sim

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

// tierRead is a consumer of one in-sync replica of a tiered topic. It runs as a task of the node, because the handlers may
// wait for the store, and gives up when the replica is no longer the one that it began with.
type tierRead struct {
	l     *ledger
	n     *node
	r     *partition.Replica
	model *model
	end   int64 // the reading stops here
}

// readResult is the outcome of reading a replica from its start.
type readResult struct {
	run int   // the process that read, as node.run counts
	end int64 // where it was to stop
	err error
}

var (
	errReading = fmt.Errorf("it %w yet: the reading goes on", errUnreadable)
	errChanged = fmt.Errorf("it %w any more: it has left the ISR, or the log was replaced", errUnreadable)
)

// readTiers reads a replica between two offsets, and looks up a time.
func (l *ledger) readTiers(n *node, r *partition.Replica, from, end int64, isolation partition.Isolation, then func(error)) {
	t := tierRead{l, n, r, l.model, end}
	n.tasks.Go(func() {
		err := t.consume(from, isolation)
		if err == nil {
			err = t.lookUpTime()
		}
		if err == nil && t.current() && r.Log().Prefix().Tiers().Settled {
			err = l.checkHead(n, r.Log())
		}
		if err != nil && !errors.Is(err, errUnreadable) {
			l.w.fail("node %d: %s: %v", n.id, l.t.name, err)
		}
		then(err)
	})
	l.w.touch(n)
}

// checkReadInTiers returns nil once the replica has been read from its start up to end.
func (l *ledger) checkReadInTiers(n *node, r *partition.Replica, end int64) error {
	last := &l.notes(n).read
	if last.run == n.run && (last.err == errReading || last.err == nil && last.end >= end) {
		return last.err
	}
	before := cmp.Or(last.err, errReading) // the caller reports why the last one failed
	*last = readResult{n.run, end, errReading}
	l.readTiers(n, r, r.Log().LogStart(), end, partition.ReadCommitted, func(err error) { last.err = err })
	return before
}

// current brings the model up to date, and reports whether it still applies to the replica.
func (t tierRead) current() bool {
	if t.l.inSync(t.n) != t.r {
		return false
	}
	t.l.observe(t.n)
	return t.l.model == t.model
}

func (t tierRead) consume(from int64, isolation partition.Isolation) error {
	const maxEmpty = 3 // responses in a row while the store is slow
	l, w := t.l, t.l.w
	if l.rewound { // the model begins where the new leader's log will start, and a follower may still have older records
		from = max(from, t.model.first)
	}
	s := scan{model: t.model, isolation: isolation, next: from, latest: map[string]int64{}}
	s.ahead = func(pid int64) visibility { return l.outcomeAhead(t.n, pid, t.r.Log().LogEnd()) }
	maxBytes := oneOf[int32](w.random(), 300, 1<<16, 1<<16)
	for empty := 0; empty < maxEmpty; empty++ {
		offset, before := s.next, t.r.Log().Prefix().Tiers()
		row := t.fetch(offset, maxBytes, isolation)
		if row == nil || !t.current() {
			return errChanged
		}
		if row.ErrorCode == kerr.OffsetOutOfRange.Code && offset >= l.mayStart && offset < before.HighWatermark {
			return fmt.Errorf("offset %d is out of range, but only records below %d were allowed to go", offset, l.mayStart)
		}
		if start := t.r.Log().LogStart(); start > offset && row.ErrorCode != 0 {
			s.next, empty = start, -1
			continue
		}
		if err := kerr.ErrorForCode(row.ErrorCode); err != nil {
			return fmt.Errorf("offset %d %w: %w", offset, errUnreadable, err)
		}
		var aborts []storage.AbortedTxn
		for _, a := range row.AbortedTransactions {
			aborts = append(aborts, storage.AbortedTxn{ProducerID: a.ProducerID, FirstOffset: a.FirstOffset})
		}
		if err := s.take(row.RecordBatches, aborts); err != nil {
			return err
		}
		bound := row.HighWatermark
		if isolation == partition.ReadCommitted {
			bound = row.LastStableOffset
		}
		if r, ok := l.at(bound); ok { // a bound holds back the batch that it lies in
			bound = r.batch.base
		}
		if s.next > offset {
			empty = -1
			if w.count.Read++; offset < before.LocalStart {
				w.count.RemoteReads++
			}
		}
		if s.next >= min(bound, t.end) {
			return nil
		}
	}
	return fmt.Errorf("offset %d %w: the responses are empty", s.next, errUnreadable)
}

// fetch returns nil if the handler closes the connection.
func (t tierRead) fetch(offset int64, maxBytes int32, isolation partition.Isolation) *kmsg.FetchResponseTopicPartition {
	req, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = t.l.t.id.Partition, offset, maxBytes
	req.Version, req.IsolationLevel, req.MinBytes, req.MaxWaitMillis = req.MaxVersion(), int8(isolation), 1, fetchWaitMs
	req.Topics = []kmsg.FetchRequestTopic{{TopicID: t.l.t.id.Topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	if res, ok := t.n.handle(req).(*kmsg.FetchResponse); ok {
		return &res.Topics[0].Partitions[0]
	}
	return nil
}

// lookUpTime asks a leader for the time of a committed record. The result must be the first record that is not older.
func (t tierRead) lookUpTime() error {
	l, o := t.l, t.r.Log().Prefix().Tiers()
	if !t.r.Status().Leading || !o.Settled || o.HighWatermark <= o.LogStart {
		return nil
	}
	asked := o.LogStart + l.w.random().Int64N(o.HighWatermark-o.LogStart)
	r, ok := l.at(asked)
	if !ok || r.absent || l.notes(t.n).flipped && asked >= o.LocalStart { // a lookup trusts a local time index until the scrub has seen it
		return nil
	}
	req, p := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.Timestamp = l.t.id.Partition, r.batch.timestampMs
	req.Version, req.ReplicaID, req.TimeoutMillis = req.MaxVersion(), -1, 4*storeMs
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: l.t.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	row := t.n.handle(req).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
	if !t.current() {
		return errChanged
	}
	if err := kerr.ErrorForCode(row.ErrorCode); err != nil {
		return fmt.Errorf("the time of offset %d %w: %w", asked, errUnreadable, err)
	}
	below := asked + 1
	if row.Offset >= 0 {
		if found, ok := l.at(row.Offset); !ok || row.Offset < o.LogStart || found.batch.timestampMs != row.Timestamp || row.Timestamp < p.Timestamp {
			return fmt.Errorf("the time %d of offset %d is found as %d at offset %d", p.Timestamp, asked, row.Timestamp, row.Offset)
		}
		below = min(below, row.Offset)
	}
	for offset := t.r.Log().LogStart(); offset < below; offset++ {
		if r, _ := l.at(offset); r.batch.timestampMs >= p.Timestamp {
			return fmt.Errorf("the time %d is found at offset %d, but offset %d has %d", p.Timestamp, row.Offset, offset, r.batch.timestampMs)
		}
	}
	if asked < o.LocalStart {
		l.w.count.RemoteLookups++
	}
	return nil
}
