package replication

import (
	"slices"
	"testing"
	"time"

	"weir/internal/common/base/tally"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
)

// staleEnv is a follower of broker 2 whose only record, at offset 0, is a week old. The test plays the controller.
type staleEnv struct {
	*env
	state records.PartitionRecord
}

func newStaleEnv(t *testing.T, isr, elr []int32) *staleEnv {
	e := &staleEnv{env: newEnv(t), state: *part(t1, 0, 2, 1, dirA, 1, 2, 3).(*records.PartitionRecord)}
	e.replay(topic("a", t1), topicSetting("a", "cleanup.policy", "compact"), topicSetting("a", "min.insync.replicas", "2"))
	e.list(dirA, isr, elr)
	_, err := e.get(t1, 0).Log().Append(rotBatch(0), storage.Append{Origin: producer.OriginReplication})
	e.noError(err)
	e.clock.Advance(7 * 24 * time.Hour)
	return e
}

// list publishes the controller's view of the partition.
func (e *staleEnv) list(dir uuid.UUID, isr, elr []int32) {
	e.state.Directories, e.state.ISR, e.state.EligibleLeaderReplicas = []uuid.UUID{dir, dirB, dirB}, isr, elr
	e.state.PartitionEpoch++
	e.replay(new(e.state))
}

// meetGap lets the leader send a batch at offset 4, and checks whether the follower empties its log.
func (e *staleEnv) meetGap(highWatermark int64, emptied bool) {
	e.t.Helper()
	r := e.get(t1, 0)
	_, err := r.AppendAsFollower(partition.FollowerAppend{Records: rotBatch(4), LeaderEpoch: e.state.LeaderEpoch, HighWatermark: highWatermark})
	if end := r.Log().LogEnd(); (err == nil) != emptied || end != int64(tally.OneIf(!emptied)) {
		e.t.Fatalf("want emptied %v: the log ends at %d, %v", emptied, end, err)
	}
}

// expectSent checks the directories that the broker reports next.
func (e *staleEnv) expectSent(want ...uuid.UUID) {
	e.t.Helper()
	e.ctl.assigned = nil
	e.ledger.sendAssignments(e.t.Context())
	var got []uuid.UUID
	for _, req := range e.ctl.assigned {
		got = append(got, req.Directories[0].ID)
	}
	if !slices.Equal(got, want) {
		e.t.Fatalf("reported %v, want %v", got, want)
	}
}

// It has every committed record, and would be elected cleanly if the leader failed now.
func TestEligibleFollowerKeepsItsLogAtAGap(t *testing.T) {
	e := newStaleEnv(t, []int32{2, 1}, nil)
	e.meetGap(1, false)
	e.list(dirA, []int32{2}, []int32{1})
	e.meetGap(1, false)
	e.expectSent()
}

func TestLaggingFollowerThatNoElectionCanChooseStartsOverAtOnce(t *testing.T) {
	e := newStaleEnv(t, []int32{2, 3}, nil)
	e.meetGap(5, true)
	e.expectSent()
}

// Otherwise it would stay in the ELR, and keep the partition below min.insync.replicas.
func TestLaggingFollowerLeavesTheELRAndStartsOver(t *testing.T) {
	e := newStaleEnv(t, []int32{2}, []int32{1})
	e.meetGap(5, false)
	e.expectSent(uuid.DirLost)
	e.list(uuid.DirLost, []int32{2}, []int32{1})
	e.meetGap(5, false)
	e.expectSent(dirA)
	e.list(dirA, []int32{2}, []int32{1}) // a controller that still trusts it is not asked again
	e.meetGap(5, false)
	e.expectSent()
	e.list(dirA, []int32{2}, nil)
	e.meetGap(5, true)
	e.expectSent()
}

// The leader has seen it fetch at the high watermark, and may already have proposed it for the ISR.
func TestFollowerAtTheHighWatermarkIsOfflineWhileItStartsOver(t *testing.T) {
	e := newStaleEnv(t, []int32{2, 3}, nil)
	e.meetGap(1, false)
	e.expectSent(uuid.DirLost)
	e.meetGap(1, false)
	e.list(uuid.DirLost, []int32{2, 3}, nil)
	e.meetGap(1, true)
	e.expectSent()
	e.ledger.caughtUp(e.get(t1, 0))
	e.expectSent(dirA)
}

func TestStaleFollowerReturnsIfTheGapIsGone(t *testing.T) {
	for name, end := range map[string]func(*staleEnv){
		"it catches up": func(e *staleEnv) { e.ledger.caughtUp(e.get(t1, 0)) },
		"a new leader": func(e *staleEnv) {
			e.state.Leader, e.state.LeaderEpoch = 3, 2
			e.list(uuid.DirLost, []int32{3}, nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := newStaleEnv(t, []int32{2, 3}, nil)
			e.meetGap(1, false)
			e.expectSent(uuid.DirLost)
			e.list(uuid.DirLost, []int32{2, 3}, nil)
			end(e)
			e.expectSent(dirA)
		})
	}
}

func TestRefillingReplicaReturnsWhenLogsAreCompared(t *testing.T) {
	e := newStaleEnv(t, []int32{2, 3}, nil)
	e.meetGap(1, false)
	e.expectSent(uuid.DirLost)
	e.list(uuid.DirLost, []int32{2, 3}, nil)
	e.meetGap(1, true)
	e.state.Leader, e.state.LeaderEpoch = partition.None, 2
	e.list(uuid.DirLost, nil, []int32{2})
	e.expectSent()
	e.list(uuid.DirLost, nil, nil)
	e.expectSent(dirA)
}

func TestRefillingReplicaStaysAwayFromAnUncleanElection(t *testing.T) {
	e := newStaleEnv(t, []int32{2, 3}, nil)
	e.replay(topicSetting("a", "unclean.leader.election.enable", "true"), &records.RegisterBrokerRecord{BrokerID: 2})
	e.meetGap(1, false)
	e.expectSent(uuid.DirLost)
	e.list(uuid.DirLost, []int32{2, 3}, nil)
	e.meetGap(1, true)
	e.state.Leader, e.state.LeaderEpoch = partition.None, 2
	e.list(uuid.DirLost, nil, nil)
	e.expectSent()
}
