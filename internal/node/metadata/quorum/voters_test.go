package quorum

import (
	"testing"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/controller"
	"weir/internal/node/metadata/kraft"
)

// A decision may use the offset of its records, as a broker's epoch does, so no voter record may take that offset.
func TestVotersDoNotChangeInsideADecision(t *testing.T) {
	self := kraft.Voter{Replica: kraft.Replica{ID: 1, Dir: dir}, MaxVersion: 1, Endpoints: []kraft.Endpoint{{Name: "C", Host: "moved", Port: 1}}}
	other := kraft.Voter{Replica: kraft.Replica{ID: 2, Dir: uuid.UUID{0: 2}}, MaxVersion: 1, Endpoints: []kraft.Endpoint{{Name: "C", Host: "new", Port: 2}}}
	n := startWithClock(t, clock.NewManual(time.UnixMilli(1_800_000_000_000)), newDisk(t), 1<<20) // no timeout can end the leadership
	defer n.stop(t)
	n.register(t, 1)
	epoch := n.Leader().Epoch
	fetchUntil := func(done func() bool) { // while the other node is a voter, a commit needs its fetches
		for {
			request := kraft.FetchRequest{Replica: other.Replica, Epoch: epoch, Offset: n.log.LogEnd(), LastEpoch: epoch, HighWatermark: -1}
			_, regions := n.Answer(t.Context(), other.ID, request)
			if release(regions); done() {
				return
			}
			time.Sleep(time.Millisecond) // not synctest, whose clock stops while a goroutine waits for a mutex
		}
	}
	for _, change := range []kraft.RequestBody{
		kraft.UpgradeRequest{Version: 1},
		kraft.UpdateVoterRequest{Epoch: epoch, Voter: self},
		kraft.AddVoterRequest{Voter: other},
		kraft.RemoveVoterRequest{Voter: other.Replica},
	} {
		changed, decided := make(chan kraft.ResponseBody, 1), make(chan error, 1)
		n.machine.Submit("slow", n.write(func(s controller.Step) controller.Result {
			go func() {
				response, _ := n.Answer(t.Context(), kraft.None, change)
				changed <- response
			}()
			time.Sleep(50 * time.Millisecond) // only makes a fault likely to show; the test passes with any delay
			if end := n.log.LogEnd(); end != s.NextOffset {
				t.Errorf("%T moved the end of the log from %d to %d during a decision", change, s.NextOffset, end)
			}
			return controller.Result{Records: []records.Versioned{{Record: &records.NoOpRecord{}}}}
		}), func(_ any, err error) { decided <- err })
		fetchUntil(func() bool { return len(decided) > 0 })
		if err := <-decided; err != nil {
			t.Fatalf("the decision during %T: %v", change, err)
		}
		fetchUntil(func() bool { return len(changed) > 0 })
		if response, ok := (<-changed).(kraft.ChangeResponse); !ok || response.Code != kraft.OK {
			t.Fatalf("%T: %+v", change, response)
		}
	}
}
