package group

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/coordinator/group/share"
	"weir/internal/node/coordinator/sharestate"
	"weir/internal/node/metadata/image"
)

// allocatedBy returns the bytes that f allocates.
func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// wideGroup is a consumer or share group whose members all name the same topics, of one partition each.
type wideGroup struct {
	*sim
	t      *testing.T
	shared bool
	topics []string
	epochs []int32 // of each member
}

func newWideGroup(t *testing.T, shared bool, size int) *wideGroup {
	g := &wideGroup{sim: newSim(), t: t, shared: shared, epochs: make([]int32, size)}
	g.config.Consumer.MaxSize = size
	g.config.Share = share.Config{MaxSize: size, Settings: func(*image.Image, string) consumer.Settings { return g.own }}
	for i := range 4 * size {
		g.topics = append(g.topics, fmt.Sprint("t", i))
		g.topic(g.topics[i], 1)
	}
	g.own.AssignmentInterval = time.Hour // one assignment for all joins
	g.sendAll()
	g.own.AssignmentInterval = 0
	g.sendAll()
	g.sendAll()
	return g
}

func (g *wideGroup) commit(r Result) {
	if len(r.Records) > 0 {
		g.state, g.log = g.state.Apply(0, r.Records), append(g.log, r.Records)
	}
}

// send is a heartbeat of a member that revokes at once.
func (g *wideGroup) send(i int) {
	id, names := fmt.Sprint("member-", i), g.topics
	if g.epochs[i] != 0 {
		names = nil
	}
	if g.shared {
		g.sendShare(&kmsg.ShareGroupHeartbeatRequest{GroupID: "g", MemberID: id, MemberEpoch: g.epochs[i], SubscribedTopicNames: names}, i)
		return
	}
	r := g.core.ConsumerHeartbeat(g.now0(), &kmsg.ConsumerGroupHeartbeatRequest{
		Group: "g", MemberID: id, MemberEpoch: g.epochs[i], SubscribedTopicNames: names, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}, classic.Client{}, nil)
	g.commit(r)
	m := r.Answers[0].Response.(*kmsg.ConsumerGroupHeartbeatResponse)
	if m.ErrorCode != 0 {
		g.t.Fatal(errorName(m.ErrorCode))
	}
	g.epochs[i] = max(m.MemberEpoch, 0)
}

func (g *wideGroup) sendShare(q *kmsg.ShareGroupHeartbeatRequest, i int) {
	run := func(decide func(*share.Step) *share.Error) *share.Change {
		r, change, err := g.core.StepShare(g.now0(), "g", ShareCreate, decide)
		if err != nil {
			g.t.Fatal(err)
		}
		g.commit(r)
		return change
	}
	change := run(func(s *share.Step) *share.Error {
		m, err := s.Heartbeat(q, classic.Client{})
		if err == nil {
			g.epochs[i] = max(m.MemberEpoch, 0)
		}
		return err
	})
	if change != nil {
		change.Results = make([]sharestate.Result, len(change.Initialize))
		run(func(s *share.Step) *share.Error { return s.Finish(change) })
	}
}

func (g *wideGroup) sendAll() {
	for i := range g.epochs {
		g.send(i)
	}
}

// Four times the members and topics may cost four times as much, with some room for deeper trees, but not sixteen times.
func TestCostOfReplacingAMemberIsLinear(t *testing.T) {
	for _, shared := range []bool{false, true} {
		var rebalance, load [2]uint64
		for i, size := range []int{40, 160} {
			g := newWideGroup(t, shared, size)
			before, earlier := replay(g.log), len(g.log)
			rebalance[i] = allocatedBy(func() {
				g.epochs[0] = consumer.LeaveEpoch
				g.send(0)
				g.sendAll()
				g.sendAll()
			})
			if len(g.log) < earlier+size {
				t.Fatalf("%d members wrote only %d batches", size, len(g.log)-earlier)
			}
			load[i] = allocatedBy(func() {
				for _, batch := range g.log[earlier:] {
					before = before.Apply(0, batch)
				}
			})
		}
		if rebalance[1] > 6*rebalance[0] || load[1] > 6*load[0] {
			t.Errorf("share group %t: the rebalances allocate %d bytes, and loading them %d", shared, rebalance, load)
		}
	}
}
