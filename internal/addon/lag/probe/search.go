package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"weir/internal/addon/lag"
)

const (
	// A read starts small, and grows until a record is found. The second size holds a producer's default batch of
	// 16 KiB, and the last one the largest batch that a topic accepts by default.
	firstReadBytes = 2112
	readGrowth     = 8
	maxReadBytes   = firstReadBytes * readGrowth * readGrowth * readGrowth

	maxRoundBytes = 4 << 20
	maxRoundReads = 1000
	// maxIdleRounds ends a search that gets nothing, as while remote storage is down.
	maxIdleRounds = 3
)

// ErrBudget means that there were more records to read than the budget allows.
var ErrBudget = errors.New("there are too many records to read")

var errNoRecords = errors.New("the broker returns no records")

// ReadError is the failure of one partition, after which the others are still read.
type ReadError struct {
	Partition Partition
	Err       error
}

func (e *ReadError) Error() string {
	return fmt.Sprintf("cannot read %s-%d: %v", e.Partition.Topic, e.Partition.Index, e.Err)
}

func (e *ReadError) Unwrap() error { return e.Err }

// search looks for the first record from one position on.
type search struct {
	position
	first      lag.Record
	end        int64
	isLive     bool
	waits      int
	readBytes  int32
	idleRounds int  // in which no search advanced
	isUnstable bool // see lag.Batches
	isOver     bool
}

func newSearch(at position, from int64, q Query, waits int) *search {
	return &search{
		position: at, first: lag.Record{Offset: from}, end: q.End,
		isLive: q.IsLive, waits: waits, readBytes: firstReadBytes,
	}
}

type searcher struct {
	source  Source
	budget  Budget        // what is left
	keep    func(*search) // is called when a search has advanced
	skipped error         // the first *ReadError
}

func (r *searcher) run(ctx context.Context, searches []*search) error {
	for open := range slices.Chunk(searches, maxRoundReads) {
		for len(open) > 0 {
			if r.budget.Bytes <= 0 {
				return ErrBudget
			}
			if err := r.readRound(ctx, open); err != nil {
				return err
			}
			open = slices.DeleteFunc(open, func(s *search) bool { return s.isOver })
		}
	}
	return nil
}

// chooseRound returns at least one search, and at most one for each partition.
func (r *searcher) chooseRound(open []*search) (round []*search) {
	chosen, bytesLeft := map[Partition]bool{}, min(r.budget.Bytes, maxRoundBytes)
	for _, s := range open {
		if chosen[s.Partition] {
			continue
		}
		bytesLeft -= int64(s.readBytes)
		if bytesLeft < 0 && len(round) > 0 {
			break
		}
		chosen[s.Partition] = true
		round = append(round, s)
	}
	return round
}

// readRound reads for some of the open searches. The others use those batches too, if their records are among them.
func (r *searcher) readRound(ctx context.Context, open []*search) error {
	round := r.chooseRound(open)
	reads, readFrom := make([]Read, len(round)), map[Partition]int64{}
	for i, s := range round {
		reads[i] = Read{Partition: s.Partition, Offset: s.first.Offset, MaxBytes: s.readBytes}
		readFrom[s.Partition] = s.first.Offset
	}
	batches, err := r.source.ReadBatches(ctx, reads)
	if errors.As(err, new(*ReadError)) {
		r.skipped, err = cmp.Or(r.skipped, err), nil
	}
	hasAdvanced := false
	for _, s := range open {
		if ctx.Err() != nil { // decompression takes time too
			return ctx.Err()
		}
		if s.first.Offset < readFrom[s.Partition] {
			continue
		}
		read := batches[s.Partition]
		if next := lag.FindRecord(read, s.first.Offset, r.budget.Buffers); next != s.first {
			s.isUnstable = read.IsUnstable
			s.first, s.isOver, hasAdvanced = next, next.Found || next.Offset >= s.end, true
			r.keep(s)
		}
	}
	for _, s := range round {
		read, isRead := batches[s.Partition]
		r.budget.Bytes -= int64(len(read.Data))
		s.readBytes = min(s.readBytes*readGrowth, maxReadBytes)
		if !hasAdvanced {
			s.idleRounds++
		}
		if s.idleRounds == maxIdleRounds {
			r.skipped = cmp.Or[error](r.skipped, &ReadError{s.Partition, errNoRecords})
		}
		s.isOver = s.isOver || !isRead || r.budget.ReadsOnce || s.idleRounds == maxIdleRounds
	}
	return err
}
