package cleaner

import (
	"cmp"
	"math"
	"slices"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/epoch"
)

// sieve decides what stays. Its fields are fixed once a run has learned its keys.
type sieve struct {
	nowMs, retentionMs     int64 // retentionMs is delete.retention.ms
	dirty, frontier, limit int64
	newest                 *keyTable
	producers              lastBatches
	fetched                int64 // no delete horizon passes from this offset on
	epochs                 []epoch.Entry
}

// traits is what the rules for a record need to know about its batch.
type traits struct {
	role          role
	messageSet    bool // format v0 or v1
	horizonPassed bool // a message set has no horizon: its segment is old
	learned       bool // all its records were offered to the key table
}

// fate is the decision about one record.
type fate uint8

const (
	stays fate = iota
	removed
	removedUnkeyed
)

func (s *sieve) traits(e batch.Entry, r role, oldSegment bool) traits {
	fetched := e.LastOffset() < s.fetched
	learned := s.newest.outdated.learnedWhole(e.LastOffset())
	if b, v2 := e.Batch(); v2 {
		// In the dirty range, a follower that begins during this run may still read the values that a tombstone deletes.
		settled := fetched && e.LastOffset() < s.dirty
		return traits{role: r, learned: learned, horizonPassed: settled && b.HasDeleteHorizon() && b.BaseTimestamp() <= s.nowMs}
	}
	return traits{role: r, learned: learned, messageSet: true, horizonPassed: fetched && oldSegment}
}

// fate decides about a record. The first matching case wins.
func (s *sieve) fate(t traits, r *batch.Record) fate {
	switch {
	case t.role == markerUnused && t.horizonPassed:
		return removed
	case t.role == markerUnused, t.role == markerInUse, t.role == otherControl:
		return stays
	case t.role == abortedData:
		return removed
	case t.messageSet && r.Offset == s.limit-1:
		return stays
	case r.Offset >= s.frontier:
		return stays
	case r.Key == nil:
		return removedUnkeyed
	case r.Value == nil && t.horizonPassed:
		return removed
	case s.superseded(t, r):
		return removed
	}
	return stays
}

// superseded reports whether a record's key was learned at a higher offset.
func (s *sieve) superseded(t traits, r *batch.Record) bool {
	if outdated := &s.newest.outdated; t.learned && outdated.covers(r.Offset) {
		return outdated.has(r.Offset)
	}
	return s.newest.supersedes(r.Key, r.Offset)
}

// supersededWhole returns the number of records of a batch if it is known without reading them that all are superseded, else 0.
func (s *sieve) supersededWhole(t traits, e batch.Entry) int {
	b, v2 := e.Batch()
	if v2 && t.learned && s.newest.outdated.count(b.BaseOffset(), b.LastOffset()) == int(b.Count()) {
		return int(b.Count())
	}
	return 0
}

// keepsHeader reports whether a batch remains, empty, when none of its records stays.
func (s *sieve) keepsHeader(e batch.Entry, r role) bool {
	b, v2 := e.Batch()
	if !v2 {
		return false
	}
	p, known := s.producers[b.ProducerID()]
	switch {
	case b.LastOffset() == s.limit-1 && r != abortedData, s.changesEpochAt(b.BaseOffset()), s.changesEpochAt(b.LastOffset() + 1):
		return true
	case s.producers.includes(b):
		return true
	case !known:
		return false
	case p.LastDataOffset >= 0:
		return b.LastOffset() == p.LastDataOffset
	}
	return b.IsControl() && b.ProducerEpoch() == p.Epoch
}

// changesEpochAt reports whether one leader epoch ends and the next begins at an offset. A replica that copies the log learns
// such places only from the batches on both sides.
func (s *sieve) changesEpochAt(offset int64) bool {
	i, found := slices.BinarySearchFunc(s.epochs, offset, func(e epoch.Entry, o int64) int { return cmp.Compare(e.StartOffset, o) })
	return found && i > 0
}

// horizon returns the delete horizon for batches that get one in this run.
func (s *sieve) horizon(stampMs int64) int64 {
	return stampMs + min(s.retentionMs, math.MaxInt64-max(stampMs, 0))
}
