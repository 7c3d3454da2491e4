package cleaner

import (
	"cmp"
	"encoding/binary"
	"slices"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/segment"
)

// role is what a batch means to transactions. README.md defines the terms.
type role uint8

const (
	liveData role = iota // committed, or outside any transaction
	abortedData
	markerInUse
	markerUnused
	otherControl // not a marker, or a marker that has lost its record
)

// controlType is the type in a control record's key.
type controlType int32

const (
	noControlType controlType = -1 // a data batch, an empty batch, or a key that is too short
	abortType     controlType = 0
	commitType    controlType = 1
)

// controlTypeOf returns the type of a control batch's first record.
func controlTypeOf(e batch.Entry, buf *batch.Buffers) (controlType, error) {
	if b, v2 := e.Batch(); v2 && b.IsControl() {
		for r, err := range b.Records(buf) {
			if err != nil || len(r.Key) < 4 {
				return noControlType, err
			}
			return controlType(binary.BigEndian.Uint16(r.Key[2:])), nil
		}
	}
	return noControlType, nil
}

// abortList holds transaction index entries, ordered by producer and then by offset.
type abortList []segment.AbortedTxn

// sortAborts orders entries in place.
func sortAborts(entries []segment.AbortedTxn) abortList {
	slices.SortFunc(entries, compareAborts)
	return entries
}

func compareAborts(a, b segment.AbortedTxn) int {
	return cmp.Or(cmp.Compare(a.ProducerID, b.ProducerID), cmp.Compare(a.LastOffset, b.LastOffset))
}

// find returns the position of the aborted transaction that a batch belongs to, as data or as its marker.
func (l abortList) find(e batch.Entry) (i int, found bool) {
	b, v2 := e.Batch()
	if !v2 || !b.IsTransactional() && !b.IsControl() {
		return 0, false
	}
	producer, offset := b.ProducerID(), b.LastOffset()
	i, _ = slices.BinarySearchFunc(l, segment.AbortedTxn{ProducerID: producer, LastOffset: offset}, compareAborts)
	return i, i < len(l) && l[i].ProducerID == producer && l[i].FirstOffset <= offset
}

// roles assigns a role to each batch of a run's input. It must see all of them, in order.
type roles struct {
	aborts       abortList
	hasData      []bool         // by index into aborts
	awaitsCommit map[int64]bool // by producer
}

func newRoles(aborts abortList) roles {
	return roles{aborts: aborts, hasData: make([]bool, len(aborts)), awaitsCommit: map[int64]bool{}}
}

// next returns the role of the next batch, and for an abort marker in use its index entry.
func (s *roles) next(e batch.Entry, t controlType) (role, *segment.AbortedTxn) {
	b, v2 := e.Batch()
	if !v2 || !b.IsTransactional() && !b.IsControl() {
		return liveData, nil
	}
	i, aborted := s.aborts.find(e)
	switch {
	case !b.IsControl() && aborted:
		s.hasData[i] = true
		return abortedData, nil
	case !b.IsControl():
		s.awaitsCommit[b.ProducerID()] = true
		return liveData, nil
	case t == abortType && aborted && s.hasData[i]:
		return markerInUse, &s.aborts[i]
	case t == commitType && s.awaitsCommit[b.ProducerID()]:
		delete(s.awaitsCommit, b.ProducerID())
		return markerInUse, nil
	case t == abortType, t == commitType:
		return markerUnused, nil
	}
	return otherControl, nil
}
