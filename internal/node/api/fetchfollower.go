package api

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/replication"
	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/partition"
)

// followerFetch is a fetch by a broker that replicates from this one.
type followerFetch struct {
	fetchState
	brokerEpoch int64 // -1 before v15
}

func (f *followerFetch) serve(ctx context.Context) wire.Response {
	f.start(f, f.handler.responseLimit(f.req))
	defer f.finish()

	f.readNews()
	if f.shouldWait() {
		f.handler.trackFailover(f.img) // so that a death is noticed on time for the consumers
		limit, newLeadership := f.planWait()
		f.awaitRecords(ctx, limit, newLeadership)
	}

	f.noteServed()
	f.countResponseHeader()
	res := f.buildResponse()
	f.cacheSession(res, true)
	return res
}

// planWait returns how long the fetch may wait, and a channel that is closed when the follower has more to ask for.
func (f *followerFetch) planWait() (limit time.Duration, newLeadership <-chan struct{}) {
	limit = f.maxWait()
	// A client can claim any id, so only those of brokers are noted.
	if _, registered := f.img.Broker(f.replicaID); !registered || f.handler.Starts == nil {
		return limit, nil
	}
	newLeadership, justStarted := f.handler.Starts.Starts(f.replicaID)
	if justStarted && len(f.held) == 0 {
		limit = min(limit, replication.StartWait)
	}
	return limit, newLeadership
}

// authorize accepts every partition, because the rule of the API has checked CLUSTER_ACTION.
func (*followerFetch) authorize(*fetchPart) error { return nil }

// checkReplica accepts the partition's followers.
func (f *followerFetch) checkReplica(p *fetchPart) error {
	if err := p.replica.CheckEpoch(p.leaderEpoch); err != nil {
		return err
	}
	status := p.replica.Status()
	state := partitionOf(f.img, p)
	if status.Leading && f.replicaID != status.Leader && state != nil && slices.Contains(state.Replicas, f.replicaID) {
		return nil
	}
	return &partition.NotLeaderError{
		Topic: p.topic, Partition: p.key.partition, Leader: status.Leader, LeaderEpoch: status.LeaderEpoch,
	}
}

// read serves the local log up to its end, including empty batches.
func (f *followerFetch) read(p *fetchPart, q partition.ReadRequest, previousSize int64) readOutcome {
	isThrottled := f.isThrottled(p)
	// The throttle withholds only the records, so the follower still learns the offsets and may join the ISR.
	// Records that it has counted already are sent.
	q.NoRecords = isThrottled && previousSize == 0 && f.handler.Throttle.Exceeded()
	q.Isolation = partition.ReadLogEnd
	got, err := p.replica.Read(q)
	if err != nil {
		return f.failRead(p, got, err)
	}
	f.dropCutBatch(&got, q.MaxBytes)
	if got.FirstBatchCut && q.MaxBytes == f.budget || got.LaterSegment && !isThrottled {
		f.isExhausted = true
	}
	if err := f.recordPosition(p, &got); err != nil {
		got.Release()
		f.fail(p, err)
		return readMore
	}
	outcome := f.fillRow(p, got)
	if p.offset < got.HighWatermark && p.row.Size() > 0 { // a follower that is in sync sees the records arrive
		p.row.Arrival = wire.Arrival(got.FindArrival())
	}
	f.countReplication(p, p.row.Size()-previousSize)
	if q.NoRecords {
		return readMore
	}
	return outcome
}

// recordPosition tells the leader how far the follower's log reaches, unless that log has diverged.
func (f *followerFetch) recordPosition(p *fetchPart, got *partition.Read) error {
	if got.Diverging != nil {
		return nil
	}
	accepted := p.replica.Fetched(isr.Fetch{
		Follower: f.replicaID, LeaderEpoch: got.LeaderEpoch, BrokerEpoch: f.brokerEpoch,
		Offset: p.offset, LogStart: p.logStart, Now: f.handler.Clock.Now(),
	})
	if accepted {
		return nil
	}
	return cmp.Or(p.replica.CheckEpoch(p.leaderEpoch), error(kerr.UnknownLeaderEpoch))
}

// mayAwaitEpoch always holds, since followers often learn of a new leader before the leader does.
func (*followerFetch) mayAwaitEpoch(*fetchPart) bool { return true }

// explainError adds nothing, because brokers know each other's addresses and report their own errors.
func (*followerFetch) explainError(*fetchPart, error, leaderHint) {}
