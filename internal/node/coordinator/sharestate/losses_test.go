package sharestate

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// lossRig has one share partition, of the topic t.
type lossRig struct {
	*testing.T
	step Step
	key  Key
}

func newLossRig(t *testing.T) *lossRig {
	r := &lossRig{T: t, key: Key{Group: "g", Topic: uuid.UUID{1}}}
	r.step = Step{State: NewState(), NowMs: 1000, Image: image.New(), Exists: func(uuid.UUID, int32) bool { return true }}
	for name, id := range map[string]uuid.UUID{"t": r.key.Topic, Topic: {2}} {
		r.replay(&records.TopicRecord{Name: name, TopicID: id})
		r.replay(&records.PartitionRecord{TopicID: id, Replicas: []int32{1, 2}, ISR: []int32{1}, Leader: 1})
	}
	return r
}

func (r *lossRig) replay(m records.Metadata) {
	d := image.NewDelta(r.step.Image)
	for _, v := range r.step.Image.WithLosses([]records.Versioned{{Record: m}}, 2000) {
		if err := d.Replay(v); err != nil {
			r.Fatal(err)
		}
	}
	r.step.Image = d.Image()
}

// lose begins leader epoch 1 with an unclean election, at 2000 ms.
func (r *lossRig) lose(topic string) {
	t, _ := r.step.Image.Topic(topic)
	change := records.NewPartitionChangeRecord()
	change.TopicID, change.PartitionID, change.Leader, change.ISR, change.LeaderRecoveryState = t.ID, 0, 2, []int32{2}, 1
	r.replay(&change)
}

func (r *lossRig) decide(op Op, u Update, want *kerr.Error) Result {
	r.Helper()
	u.Key = r.key
	recs, res := r.step.Decide(&Request{op, u})
	if res.Err != want {
		r.Fatalf("operation %d: got %v, want %v", op, res.Err, want)
	}
	r.step.State = r.step.State.Apply(recs)
	return res
}

func (r *lossRig) reconcile(end int64, known bool) (stored, lowered int) {
	recs, notices := r.step.Reconcile(func(image.PartitionID, image.Losses) (int64, bool) { return end, known })
	r.step.State = r.step.State.Apply(recs)
	return len(recs), len(notices)
}

func TestStateForgetsOnlyLostOffsets(t *testing.T) {
	batches := []Batch{{12, 15, Acknowledged, 1}, {17, 19, Available, 2}}
	for _, x := range []struct {
		end, start int64
		batches    []Batch
		lowered    int
	}{{4, 4, nil, 1}, {14, 10, []Batch{{12, 13, Acknowledged, 1}}, 1}, {20, 10, batches, 0}} {
		r := newLossRig(t)
		r.step.NowMs = 9000 // the clock must not matter
		r.decide(OpInitialize, Update{}, nil)
		r.decide(OpWrite, Update{StartOffset: 10, Batches: batches}, nil)
		r.lose("t")
		r.reconcile(0, false)
		r.decide(OpRead, Update{LeaderEpoch: 1}, kerr.CoordinatorLoadInProgress)
		if _, lowered := r.reconcile(x.end, true); lowered != x.lowered {
			t.Errorf("end %d: %d notices", x.end, lowered)
		}
		r.decide(OpWrite, Update{StartOffset: 30}, kerr.FencedLeaderEpoch)
		if got := r.decide(OpRead, Update{LeaderEpoch: 1}, nil); got.StartOffset != x.start || !slices.Equal(got.Batches, x.batches) {
			t.Errorf("end %d: got %+v", x.end, got)
		}
		if stored, _ := r.reconcile(0, true); stored > 0 {
			t.Errorf("end %d: the state is reconciled twice", x.end)
		}
	}
}

func TestStartOffsetThatIsSetAfterALossStays(t *testing.T) {
	r := newLossRig(t)
	r.lose("t")
	r.decide(OpInitialize, Update{StartOffset: 50}, nil)
	r.reconcile(4, true)
	if got := r.decide(OpRead, Update{LeaderEpoch: 1}, nil); got.StartOffset != 50 {
		t.Errorf("got %+v", got)
	}
}

func TestLostFirstStartOffsetIsNotChosenAgain(t *testing.T) {
	r := newLossRig(t)
	r.decide(OpInitialize, Update{StartOffset: Unset}, nil)
	r.lose(Topic)
	for _, want := range []int64{0, Unset} {
		for epoch := range int32(3) {
			if got := r.decide(OpRead, Update{LeaderEpoch: epoch}, nil); got.StartOffset != want {
				t.Errorf("got the start offset %d, want %d", got.StartOffset, want)
			}
		}
		r.key.Group = "created after the loss"
		r.decide(OpInitialize, Update{StartOffset: Unset}, nil)
	}
}

func TestStateOfAnEmptiedLogStaysUntilItIsUsed(t *testing.T) {
	for used, want := range map[bool]int64{false: 50, true: 0} {
		r := newLossRig(t)
		r.decide(OpInitialize, Update{StartOffset: 50}, nil)
		r.lose("t")
		r.reconcile(0, true)
		if used {
			empty := func(image.PartitionID, image.Losses) (int64, bool) { return 0, true }
			r.step.State = r.step.State.Apply(r.step.ReconcileUsed(r.key, empty))
		} else {
			r.reconcile(50, true) // the disk is back
		}
		if got := r.decide(OpRead, Update{LeaderEpoch: 1}, nil); got.StartOffset != want {
			t.Errorf("used %t: got %+v", used, got)
		}
	}
}
