package api

import (
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
)

// resetRow gives a partition an empty row, in the place of its old one if it has one.
func (f *fetchState) resetRow(p *fetchPart) *wire.FetchPartition {
	if p.row == nil {
		if len(f.spareRows) == 0 {
			f.spareRows = make([]wire.FetchPartition, len(f.order))
		}
		p.row, f.spareRows = &f.spareRows[0], f.spareRows[1:]
		f.order = append(f.order, p)
	}
	*p.row = wire.NewFetchPartition(p.key.partition)
	return p.row
}

// setOffsetsOnly gives a partition a row with the offsets of its log and no records.
func (f *fetchState) setOffsetsOnly(p *fetchPart) {
	row := f.resetRow(p)
	offsets := p.replica.Log().Offsets()
	row.HighWatermark, row.LastStableOffset = offsets.HighWatermark, offsets.LastStable
	row.LogStartOffset = offsets.LogStart
}

// addUnreadRow gives a full response its row for a partition that was not read.
func (f *fetchState) addUnreadRow(p *fetchPart) {
	if p.row == nil && f.isFull {
		f.setOffsetsOnly(p)
	}
}

// fillRow puts a read into the partition's row, which then owns its regions.
func (f *fetchState) fillRow(p *fetchPart, got partition.Read) readOutcome {
	row := f.resetRow(p)
	row.HighWatermark, row.LastStableOffset, row.LogStartOffset = got.HighWatermark, got.LastStable, got.LogStart
	if got.Diverging != nil {
		row.DivergingEpoch = wire.EpochEndOffset{Epoch: got.Diverging.Epoch, EndOffset: got.Diverging.EndOffset}
		f.isUrgent = true
		return readMore
	}
	if f.req.IsolationLevel == 1 {
		row.AbortedTransactions = make([]wire.AbortedTransaction, len(got.Aborted))
		for i, a := range got.Aborted {
			row.AbortedTransactions[i] = wire.AbortedTransaction{ProducerID: a.ProducerID, FirstOffset: a.FirstOffset}
		}
	}
	if got.FirstBatchCut && f.req.Version >= 3 {
		got.Release() // a cut first batch would look corrupt (KIP-74)
	}
	row.Regions = got.Regions
	if f.req.Version < 4 && got.Size > 0 {
		if err := f.convertDown(p, got); err != nil {
			f.fail(p, err)
			return readMore
		}
	}
	size := row.Size()
	f.size += size
	f.budget -= int(size)
	switch {
	case size > 0:
		return readMore
	case got.FirstBatchCut:
		return readPostponed // only the first partition of a response may exceed the limits
	}
	return readEnd
}

// dropRecords takes the records out of a row, and returns their size to the budget.
func (f *fetchState) dropRecords(row *wire.FetchPartition) {
	size := row.Size()
	for i := range row.Regions {
		row.Regions[i].Release()
	}
	row.Regions, row.Bytes = nil, nil
	f.size -= size
	f.budget += int(size)
}

// fail replaces a partition's row, which must have no records, by an error. Its offsets are -1, as in Kafka.
func (f *fetchState) fail(p *fetchPart, err error) {
	if p.replica != nil {
		p.replica.Stats().FailedFetch.Add(1)
	}
	row := f.resetRow(p)
	row.ErrorCode, row.HighWatermark = code(err), -1
	if f.req.Version < 6 && row.ErrorCode == kerr.KafkaStorageError.Code {
		row.ErrorCode = kerr.NotLeaderForPartition.Code // these clients know no storage error, and would not retry
	}
	f.isUrgent = true
	p.sentHW, p.sentLogStart = -1, -1
	hint := noHint
	if f.req.Version >= 16 {
		hint = addLeaderHint(p, err)
	}
	f.rules.explainError(p, err, hint)
}

// leaderHint says why an error row names a leader (KIP-951).
type leaderHint uint8

const (
	noHint              leaderHint = iota
	notLeader                      // this broker does not lead
	fencedEpoch                    // the client's epoch is old, and this broker or none leads
	fencedByOtherLeader            // the client's epoch is old, and another broker leads
)

func addLeaderHint(p *fetchPart, err error) leaderHint {
	if moved, ok := errors.AsType[*partition.NotLeaderError](err); ok {
		p.row.CurrentLeader = wire.LeaderAndEpoch{LeaderID: moved.Leader, LeaderEpoch: moved.LeaderEpoch}
		return notLeader
	}
	epoch, ok := errors.AsType[*partition.EpochError](err)
	if !ok || !epoch.Fenced() || p.replica == nil {
		return noHint
	}
	status := p.replica.Status()
	p.row.CurrentLeader = wire.LeaderAndEpoch{LeaderID: status.Leader, LeaderEpoch: status.LeaderEpoch}
	if status.Leading || status.Leader == image.NoLeader {
		return fencedEpoch
	}
	return fencedByOtherLeader
}

// missingRanks is the number of results of rankMissing.
const missingRanks = 3

// rankMissing orders the rows of a response as Kafka does: existing partitions, unknown ids, unknown partitions.
func rankMissing(err error) int8 {
	switch kind(err) {
	case kerr.UnknownTopicID:
		return 1
	case kerr.UnknownTopicOrPartition, kerr.TopicAuthorizationFailed:
		return 2
	}
	return 0
}

// buildResponse moves the rows into a response. Adjacent rows of one topic share an entry.
func (f *fetchState) buildResponse() *wire.FetchResponse {
	if f.isFull && len(f.held) > 0 { // a full response needs a row for each of them
		for _, p := range slices.SortedFunc(maps.Keys(f.held), compareParts) {
			f.fail(p, f.held[p])
		}
	}
	res := &wire.FetchResponse{Version: f.req.Version, SessionID: f.session.id}
	parts := f.appendListed(make([]*fetchPart, 0, 16))
	rows := make([]wire.FetchPartition, len(parts))
	first := 0 // of the current topic
	for i, p := range parts {
		rows[i] = *p.row
		p.markSent()
		if i+1 < len(parts) && parts[i+1].key.topic == p.key.topic && parts[i+1].key.id == p.key.id {
			continue
		}
		topic := wire.FetchTopic{Topic: p.key.topic, TopicID: p.key.id, Partitions: slices.Clip(rows[first : i+1])}
		res.Topics = append(res.Topics, topic)
		first = i + 1
	}
	return res
}

// appendListed appends the partitions of the response, by rank and then in the order of their first reads.
// An incremental response omits those without news.
func (f *fetchState) appendListed(parts []*fetchPart) []*fetchPart {
	for rank := range int8(missingRanks) {
		for _, p := range f.order {
			if p.missing == rank && (f.isFull || p.hasNews()) {
				parts = append(parts, p)
			}
		}
	}
	return parts
}

// hasNews reports whether the row says anything that the client does not know.
func (p *fetchPart) hasNews() bool {
	row := p.row
	hasNewOffsets := row.HighWatermark != p.sentHW || row.LogStartOffset != p.sentLogStart
	hasDirection := row.DivergingEpoch.Epoch >= 0 || row.PreferredReadReplica >= 0
	return row.ErrorCode != 0 || hasNewOffsets || hasDirection || row.Size() > 0
}

func (p *fetchPart) markSent() {
	p.sentHW, p.sentLogStart = p.row.HighWatermark, p.row.LogStartOffset
	if p.row.DivergingEpoch.EndOffset >= 0 { // a follower takes no offsets from a row that makes it truncate
		p.sentHW = -1
	}
}

// cacheSession keeps the session that a request asks for, or drops one that has too many unknown partitions.
func (f *fetchState) cacheSession(res *wire.FetchResponse, mayStart bool) {
	switch {
	case tooManyUnknown(f.order, len(f.session.parts)):
		f.handler.Sessions.remove(f.session.id, f.session.owner)
	case mayStart && f.isFull && f.req.Version >= 7 && f.req.SessionEpoch == sessionEpochNew:
		res.SessionID = f.handler.Sessions.keep(f.session)
	}
}

// noteServed reports the size of the response's records.
func (f *fetchState) noteServed() {
	if f.size > 0 && f.handler.Followers != nil {
		f.handler.Followers.NoteServed(f.replicaID, f.size)
	}
}
