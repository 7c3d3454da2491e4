package replication

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
)

// successor leads in an epoch, has the first record of epoch 3 in each partition, and commits it at a given time.
type successor struct {
	epoch     int32
	commitsAt time.Time
	logStart  int64
	hangs     bool
	err       error       // of each request
	denial    *kerr.Error // of each row of ListOffsets
	requests  atomic.Int32
}

func (*successor) Closed() bool { return false }
func (*successor) Close()       {}

func (s *successor) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if s.hangs || req.Key() == kmsg.Fetch.Int16() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	s.requests.Add(1)
	if offsets, ok := req.(*kmsg.ListOffsetsRequest); ok {
		return s.listOffsets(offsets.Topics[0]), s.err
	}
	asked := req.(*kmsg.OffsetForLeaderEpochRequest).Topics[0]
	t := kmsg.OffsetForLeaderEpochResponseTopic{Topic: asked.Topic}
	for _, q := range asked.Partitions {
		row := kmsg.OffsetForLeaderEpochResponseTopicPartition{Partition: q.Partition, LeaderEpoch: 3, EndOffset: 1}
		if q.CurrentLeaderEpoch != s.epoch {
			row = kmsg.OffsetForLeaderEpochResponseTopicPartition{Partition: q.Partition}
			row.ErrorCode = kerr.UnknownLeaderEpoch.Code
		}
		t.Partitions = append(t.Partitions, row)
	}
	return &kmsg.OffsetForLeaderEpochResponse{Topics: []kmsg.OffsetForLeaderEpochResponseTopic{t}}, s.err
}

func (s *successor) listOffsets(asked kmsg.ListOffsetsRequestTopic) kmsg.Response {
	t := kmsg.ListOffsetsResponseTopic{Topic: asked.Topic}
	for _, q := range asked.Partitions {
		row := kmsg.ListOffsetsResponseTopicPartition{Partition: q.Partition, Offset: 7}
		if q.Timestamp == earliestOffset {
			row.Offset = s.logStart
		} else if s.denial != nil {
			row.ErrorCode = s.denial.Code
		} else if time.Now().Before(s.commitsAt) {
			row.ErrorCode = kerr.OffsetNotAvailable.Code
		}
		t.Partitions = append(t.Partitions, row)
	}
	return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{t}}
}

// leadWithWaitingWrites leads partitions in epoch 3, and returns two uncommitted writes of each.
func (e *env) leadWithWaitingWrites(partitions int32, successors map[int32]*successor) [][2]*partition.Commit {
	synctest.Wait() // until the fetchers run
	e.o.Connect = func(id int32, _ string) Peer { return successors[id] }
	e.replay(unfencedBroker(self), topic("a", t1))
	writes := make([][2]*partition.Commit, partitions)
	for p := range partitions {
		e.replay(part(t1, p, self, 3, dirA, 1, 2, 3))
		for i := range writes[p] {
			writes[p][i] = e.appendWaiting(e.get(t1, p))
		}
	}
	return writes
}

func (e *env) appendWaiting(r *partition.Replica) *partition.Commit {
	b := batch.NewBuilder(batch.NewOptions())
	b.Append(r.Now().UnixMilli(), nil, nil, nil)
	a, err := r.AppendAsLeader(partition.AppendRequest{
		Records: b.Build(), Version: 9, Acks: partition.AcksAll, Commits: &partition.CommitGroup{},
	})
	e.noError(err)
	return a.Commit
}

func isRefused(c *partition.Commit) bool {
	return c.Decided() && errors.As(c.Err(), new(*partition.NotLeaderError))
}

func (e *env) requireTrueResults(writes ...[2]*partition.Commit) {
	e.t.Helper()
	for p, w := range writes {
		if !w[0].Decided() || w[0].Err() != nil || !isRefused(w[1]) {
			e.t.Fatalf("writes %d: decided %t with %v, and then %v", p, w[0].Decided(), w[0].Err(), w[1].Err())
		}
	}
}

// requireShutdownWait allows for the interval of the polls.
func (e *env) requireShutdownWait(want time.Duration) {
	e.t.Helper()
	began := time.Now()
	e.AwaitUndecidedWrites(e.t.Context())
	if got := time.Since(began); got < want || got > want+want/8+10*time.Millisecond {
		e.t.Errorf("the shutdown waited for %v, want %v", got, want)
	}
}

func TestFormerLeaderGivesTrueResultsAfterASlowCommit(t *testing.T) {
	changes := map[string]records.Metadata{"election": elect(t1, 0, 2), "move": part(t1, 0, 2, 4, dirA, 2, 3)}
	for name, change := range changes {
		follow(t, func(t *testing.T, e *env, _ *fakeLeader) {
			const delay = 7 * time.Second
			writes := e.leadWithWaitingWrites(1, map[int32]*successor{2: {epoch: 4, commitsAt: time.Now().Add(delay)}})
			e.requireWait(0, change)
			synctest.Wait()
			if writes[0][0].Decided() {
				t.Fatalf("%s: a write was decided before its commit: %v", name, writes[0][0].Err())
			}
			e.requireShutdownWait(delay)
			e.requireTrueResults(writes...)
		})
	}
}

func TestCrowdOfPartitionsSharesItsRequestsBesideAHungSuccessor(t *testing.T) {
	follow(t, func(t *testing.T, e *env, _ *fakeLeader) {
		const crowd = 300
		healthy := &successor{epoch: 4}
		writes := e.leadWithWaitingWrites(crowd, map[int32]*successor{2: healthy, 3: {hangs: true}})
		elections := []records.Metadata{elect(t1, 0, 3)}
		for p := int32(1); p < crowd; p++ {
			elections = append(elections, elect(t1, p, 2))
		}
		e.replay(elections...)
		time.Sleep(10 * time.Millisecond)
		e.requireTrueResults(writes[1:]...)
		if got := healthy.requests.Load(); got > 9 {
			t.Errorf("%d requests", got)
		}
		e.requireShutdownWait(transferLimit - 10*time.Millisecond)
		if !isRefused(writes[0][0]) {
			t.Error("a write still waits for a successor that hangs")
		}
	})
}

func TestFormerLeaderAsksTheNextLeaderIfItsSuccessorIsReplaced(t *testing.T) {
	follow(t, func(_ *testing.T, e *env, _ *fakeLeader) {
		writes := e.leadWithWaitingWrites(1, map[int32]*successor{2: {epoch: 3}, 3: {epoch: 5}})
		e.replay(elect(t1, 0, 2))
		time.Sleep(time.Second)
		e.replay(elect(t1, 0, 3))
		time.Sleep(time.Second)
		e.requireTrueResults(writes...)
	})
}

func TestWritesAreRefusedIfNoResultCanBeExpected(t *testing.T) {
	fenced := &records.BrokerRegistrationChangeRecord{BrokerID: self, BrokerEpoch: 1, Fenced: 1}
	for name, c := range map[string]struct {
		successor *successor
		then      records.Metadata // with the election
		wait      time.Duration
	}{
		"a failover":                {successor: &successor{epoch: 4}, then: fenced},
		"the successor has ended":   {successor: &successor{epoch: 3, err: io.EOF}},
		"the epoch was deleted":     {successor: &successor{epoch: 4, logStart: 1}},
		"an ACL is missing":         {successor: &successor{epoch: 4, denial: kerr.TopicAuthorizationFailed}},
		"the successor never leads": {successor: &successor{epoch: 3}, wait: undecidedLimit},
	} {
		follow(t, func(t *testing.T, e *env, _ *fakeLeader) {
			writes := e.leadWithWaitingWrites(1, map[int32]*successor{2: c.successor})
			changes := []records.Metadata{elect(t1, 0, 2)}
			if c.then != nil {
				changes = append(changes, c.then)
			}
			e.replay(changes...)
			e.requireShutdownWait(c.wait)
			if !isRefused(writes[0][0]) || !isRefused(writes[0][1]) {
				t.Errorf("%s: got %v and %v", name, writes[0][0].Err(), writes[0][1].Err())
			}
		})
	}
}

func TestUndecidedWritesEndWithTheirTopicOrItsLastLeader(t *testing.T) {
	for _, change := range []records.Metadata{&records.RemoveTopicRecord{TopicID: t1}, elect(t1, 0, partition.None)} {
		follow(t, func(t *testing.T, e *env, _ *fakeLeader) {
			writes := e.leadWithWaitingWrites(1, map[int32]*successor{2: {epoch: 3}, partition.None: {epoch: 3}})
			e.replay(elect(t1, 0, 2))
			e.replay(change)
			e.requireShutdownWait(0)
			if !isRefused(writes[0][0]) {
				t.Errorf("after a %T: got %v", change, writes[0][0].Err())
			}
		})
	}
}

func TestFormerLeaderThatReadsTheMetadataLateGivesTrueResults(t *testing.T) {
	shrink := records.NewPartitionChangeRecord()
	shrink.TopicID, shrink.PartitionID, shrink.ISR = t1, 0, []int32{2, 3}
	stop := &records.BrokerRegistrationChangeRecord{BrokerID: self, BrokerEpoch: 1, InControlledShutdown: 1}
	fence := &records.BrokerRegistrationChangeRecord{BrokerID: self, BrokerEpoch: 1, Fenced: 1}
	drain, shutdown := []records.Metadata{elect(t1, 0, 2), &shrink}, []records.Metadata{stop, elect(t1, 0, 2), fence}
	for _, delta := range [][]records.Metadata{drain, shutdown} {
		follow(t, func(_ *testing.T, e *env, _ *fakeLeader) {
			writes := e.leadWithWaitingWrites(1, map[int32]*successor{2: {epoch: 4}})
			e.replay(delta...)
			e.requireShutdownWait(0)
			e.requireTrueResults(writes...)
		})
	}
}

// A handover follows a fault, so the successor may be out of reach.
func TestHandoverRefusesTheWaitingWritesAtOnce(t *testing.T) {
	follow(t, func(t *testing.T, e *env, _ *fakeLeader) {
		writes := e.leadWithWaitingWrites(1, map[int32]*successor{2: {hangs: true}})
		e.HandOver([]image.PartitionID{{Topic: t1}})
		e.replay(elect(t1, 0, 2))
		synctest.Wait()
		if !writes[0][0].Decided() || writes[0][0].Err() == nil {
			t.Errorf("decided %t with %v", writes[0][0].Decided(), writes[0][0].Err())
		}
	})
}

func TestMoveFromADiskThatIsBehindGivesTrueResults(t *testing.T) {
	e := newHungEnv(t)
	e.o.Connect = func(int32, string) Peer { return &successor{epoch: 4} }
	e.await("the fetchers run", func() bool { return e.fetchers.Lifetime() != nil })
	e.replay(unfencedBroker(self), topic("c", t3), part(t3, 0, self, 3, dirA, 1, 2, 3))
	write := e.appendWaiting(e.get(t3, 0))
	e.hangInAppend()
	e.advanceUntil("the disk is left behind", runBeside(func() { e.replay(leaderChange(t1, self)) }))
	e.advanceUntil("the move is published", runBeside(func() { e.replay(part(t3, 0, 2, 4, dirA, 2, 3)) }))
	e.gate.release()
	e.advanceUntil("the write is decided", write.Decided)
	e.noError(write.Err())
}
