package api

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/replication/partition"
)

// readOutcome says when a partition is read next.
type readOutcome uint8

const (
	readEnd       readOutcome = iota // when it changes, since the client has everything
	readMore                         // in the next pass
	readPostponed                    // first in the next pass, since it has had no turn
)

// readNews makes one pass over the partitions that have news, as far as the budget goes.
func (f *fetchState) readNews() {
	news := f.session.take()
	f.isLoading = false
	postponed := news[:0] // it never overtakes the loop
	served := make([]*fetchPart, 0, 16)
	for _, p := range news {
		switch f.readPartition(p) {
		case readEnd:
		case readMore:
			served = append(served, p)
		case readPostponed:
			postponed = append(postponed, p)
		}
	}
	// As in Kafka, the partitions that were served go behind the others.
	f.session.requeue(append(postponed, served...))
}

// readPartition fills a partition's row. The order of its checks decides which error a client gets.
func (f *fetchState) readPartition(p *fetchPart) readOutcome {
	isFirstRead := p.row == nil
	var previousSize int64
	if !isFirstRead {
		if p.row.ErrorCode != 0 {
			return readMore
		}
		previousSize = p.row.Size()
		f.dropRecords(p.row) // more has come during the wait, and one read takes it all
	}
	if err := f.resolve(p); err != nil {
		f.failUnresolved(p, err)
		return readMore
	}
	p.missing = 0
	delete(f.held, p)
	// Old formats have no zstd (KIP-110). From v4 on, Kafka sends whatever is stored.
	if f.req.Version < 4 && p.replica.Log().Config().CompressionType == "zstd" {
		f.fail(p, kerr.UnsupportedCompressionType)
		return readMore
	}
	if err := f.rules.checkReplica(p); err != nil {
		return f.holdOrFail(p, err)
	}
	if isFirstRead {
		p.replica.Stats().FetchRequests.Add(1)
	}
	hasNegativeLimit := p.maxBytes < 0 || f.req.MaxBytes < 0 && f.req.Version >= 3
	if hasNegativeLimit && p.offset < p.replica.Log().HighWatermark() {
		f.fail(p, kerr.UnknownServerError) // Kafka's read throws
		return readMore
	}
	limit := min(p.maxBytes, f.budget)
	if limit <= 0 && f.size > 0 || f.memory >= maxHeldMemory {
		f.isExhausted = true
		f.addUnreadRow(p)
		return readPostponed
	}
	q := partition.ReadRequest{
		Offset: p.offset, MaxBytes: limit, MinOne: f.size == 0,
		CurrentLeaderEpoch: p.leaderEpoch, LastFetchedEpoch: p.epochFor,
	}
	return f.rules.read(p, q, previousSize)
}

// resolve finds the replica of a partition that the client may read.
func (f *fetchState) resolve(p *fetchPart) error {
	if err := f.rules.authorize(p); err != nil {
		p.unwatch()
		return err
	}
	return p.resolve(f.img, f.handler.Replicas)
}

func (f *fetchState) failUnresolved(p *fetchPart, err error) {
	f.fail(p, err)
	p.missing = rankMissing(err)
	if p.missing != 0 && !f.wasWoken {
		p.row.AbortedTransactions = []wire.AbortedTransaction{} // Kafka sends an empty list here, not null
	}
}

// holdOrFail puts an error into the row, unless the client has merely heard of a leader epoch before this broker has.
// Such a partition stays on watch until the metadata arrives here too.
func (f *fetchState) holdOrFail(p *fetchPart, err error) readOutcome {
	epoch, ok := errors.AsType[*partition.EpochError](err)
	if !ok || epoch.Fenced() || !f.rules.mayAwaitEpoch(p) {
		f.fail(p, err)
		return readMore
	}
	if f.held == nil {
		f.held = map[*fetchPart]error{}
	}
	f.held[p] = err
	return readEnd
}

// failRead handles the error of a read.
func (f *fetchState) failRead(p *fetchPart, got partition.Read, err error) readOutcome {
	outcome := f.holdOrFail(p, err)
	if kind(err) == kerr.OffsetMovedToTieredStorage { // Kafka's follower takes its log start from this row
		p.row.HighWatermark, p.row.LogStartOffset = got.HighWatermark, got.LogStart
	}
	return outcome
}

// dropCutBatch removes the partial batch from the end of a read that has reached its limit, if min bytes allows.
func (f *fetchState) dropCutBatch(got *partition.Read, limit int) {
	if got.Size == int64(limit) && f.req.Version >= 4 { // a conversion changes the size
		got.DropCutBatch(int64(f.minBytes) - f.size)
	}
}
