// Package aborted finds the batches that a read_committed consumer drops from a fetch response.
package aborted

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
)

// Txn is an aborted transaction, as a response lists it.
type Txn = kmsg.FetchResponseTopicPartitionAbortedTransaction

// Filter tracks whose transactions are aborted at the current position in a response.
type Filter struct {
	upcoming  []Txn // in order of their first offsets
	producers map[int64]bool
}

// NewFilter returns the filter for one partition's batches. It sorts the list in place.
func NewFilter(list []Txn) *Filter {
	slices.SortFunc(list, func(a, b Txn) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return &Filter{upcoming: list, producers: map[int64]bool{}}
}

// Advance moves past a batch, and reports whether its records are aborted. It must see every batch in order, and reads
// only their headers.
func (f *Filter) Advance(b batch.Batch) (isAborted bool) {
	for len(f.upcoming) > 0 && f.upcoming[0].FirstOffset <= b.LastOffset() {
		f.producers[f.upcoming[0].ProducerID] = true
		f.upcoming = f.upcoming[1:]
	}
	if b.IsControl() {
		delete(f.producers, b.ProducerID())
	}
	return b.IsTransactional() && f.producers[b.ProducerID()]
}
