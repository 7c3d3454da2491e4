package watchdog

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/slowness"
	"weir/internal/node/replication/handover"
	"weir/internal/node/replication/isr"
)

func (c *cluster) setDrain(broker int32, value *string) {
	c.replay(&records.ConfigRecord{ResourceType: image.ResourceBroker, Name: image.DrainKey(broker), Value: value})
}

type overdueCounter struct {
	Replicas
	checks int
}

func (b *overdueCounter) ReportOverdueWaits() { b.checks++ }

func TestDrainedBrokerAsksAtOnceForOtherLeaders(t *testing.T) {
	w, heartbeats := newCluster(t).actor.Watchdog, 0
	w.o.WakeHeartbeat = func() { heartbeats++ }
	w.o.DisconnectSlowProducers = func() {}
	for i, step := range []struct {
		isDrained  bool
		heartbeats int
	}{{false, 0}, {true, 1}, {true, 1}, {false, 1}, {true, 2}} {
		w.followDrain(1, step.isDrained)
		if heartbeats != step.heartbeats {
			t.Fatalf("after step %d: %d heartbeats, want %d", i, heartbeats, step.heartbeats)
		}
	}
}

// The partitions that the broker keeps may have slow producers too, which must get through in the end.
func TestSlowProducersAreDisconnectedOnlyJustAfterTheHandover(t *testing.T) {
	c := newCluster(t)
	c.setDrain(1, new("manual"))
	w := c.actor.Watchdog
	var now handover.Ticks
	var calls []handover.Ticks
	w.o.WakeHeartbeat = func() {}
	w.o.DisconnectSlowProducers = func() { calls = append(calls, now) }
	for now = 1; now < 1000; now++ {
		w.followDrain(now, now >= 101)
	}
	if len(calls) != 11 || calls[0] != 101 || calls[10] != 121 {
		t.Errorf("called at the ticks %v", calls)
	}
}

// voters is a quorum that node 1 leads.
type voters struct {
	MetadataLog
	ids, down    []int32
	resignations atomic.Int32
}

func (q *voters) Leader() kraft.LeaderAndEpoch { return kraft.LeaderAndEpoch{ID: 1, Epoch: 1} }

func (q *voters) ResignAvoiding(int32, []int32) { q.resignations.Add(1) }

func (q *voters) Voters() (kraft.VoterSet, int16) {
	var list []kraft.Voter
	for _, id := range q.ids {
		list = append(list, kraft.Voter{Replica: kraft.Replica{ID: id}})
	}
	set, err := kraft.NewVoterSet(list)
	if err != nil {
		panic(err)
	}
	return set, 0
}

type voterConn struct{ isDown bool }

func (voterConn) Close() {}

func (c voterConn) Do(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	if c.isDown {
		return nil, errors.New("refused")
	}
	return req.ResponseKind(), nil
}

func TestDrainedNodeResignsIfAnotherCanLeadTheQuorum(t *testing.T) {
	type ids = []int32
	for name, c := range map[string]struct {
		voters, down, drained ids
		want                  int32
	}{
		"all are healthy":           {ids{1, 2, 3}, nil, ids{1}, 2},
		"its own vote is needed":    {ids{1, 2, 3}, ids{3}, ids{1}, 2},
		"it is not drained":         {ids{1, 2, 3}, nil, ids{2}, 0},
		"it is the only voter":      {ids{1}, nil, ids{1}, 0},
		"the successor is drained":  {ids{1, 2, 3}, ids{3}, ids{1, 2}, 0},
		"no election could succeed": {ids{1, 2, 3, 4, 5}, ids{3, 4, 5}, ids{1}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			node, q := newCluster(t), &voters{ids: c.voters, down: c.down}
			for _, id := range c.drained {
				node.setDrain(id, new("manual"))
			}
			a := node.actor
			a.o.Log = q
			a.o.ConnectController = func(id int32) Conn { return voterConn{slices.Contains(q.down, id)} }
			var err error
			for now := range 2 * resignAgainAfter { // it wins every election
				err = a.resign(t.Context(), &Health{now: now + 1, drained: a.o.Image().IsDrained(a.o.NodeID)})
			}
			a.tasks.Wait(a.o.Clock)
			if got := q.resignations.Load(); got != c.want || (err != nil) != (c.want == 0 && c.down != nil) {
				t.Errorf("%d resignations, want %d; error %v", got, c.want, err)
			}
		})
	}
}

func TestMeasurementsReachTheReport(t *testing.T) {
	c := newCluster(t)
	c.replay(&records.RegisterBrokerRecord{BrokerID: 3})
	w, replicas := c.actor.Watchdog, &overdueCounter{}
	w.o.Replicas = replicas
	for now := handover.Ticks(1); now <= 12*windowTicks; now++ {
		w.measureSlowness(now, c.img, 10*time.Millisecond)
		w.noteRoundTrip(3, time.Millisecond)
		w.NoteWait(2, isr.Wait{Length: time.Millisecond, Appends: 1})
		w.NoteWait(3, isr.Wait{Length: 100 * time.Millisecond, Appends: 3})
		w.NoteWait(3, isr.Wait{Length: 20 * time.Millisecond, Appends: 1})
		w.NoteWait(9, isr.Wait{Length: time.Hour, Appends: 1}) // not registered
		w.NoteServed(2, 10)
		w.NoteServed(-1, 15)
	}
	if replicas.checks != 11 {
		t.Errorf("%d checks for overdue waits, want one in each window after the first", replicas.checks)
	}
	got := w.Slowness()
	peers := []slowness.Peer{
		{Broker: 2, Opinion: slowness.Normal, WaitMs: 1, OthersWaitMs: 80},
		{Broker: 3, Opinion: slowness.Slow, WaitMs: 80, OthersWaitMs: 1},
	}
	if !slices.Equal(got.Peers, peers) || got.LocalStats != (slowness.LocalStats{BytesPerSecond: 100, LateMs: 10}) {
		t.Errorf("got %+v", got)
	}
}
