package quorum

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/network/peer/peertest"
)

// confirmTimeout is shorter than the election timeout, and than the slow subscriber's second.
const confirmTimeout = 100 * time.Millisecond

type slowCluster struct {
	*netw
	all              []*member
	active, observer *member
	followers        []*member
}

// runSlowCluster passes three voters and an observer, whose images are current.
func runSlowCluster(t *testing.T, test func(*testing.T, slowCluster)) {
	synctest.Test(t, func(t *testing.T) {
		w, all := startSlowCluster(t)
		for _, m := range all {
			defer w.stop(m)
		}
		active := leader(t, all[:3]...)
		time.Sleep(time.Second)
		test(t, slowCluster{w, all, active, all[3], others(all[:3], active)})
	})
}

// alterPolls changes how a member responds to the requests of Confirm.
func (c slowCluster) alterPolls(m *member, alter func(*kmsg.FetchResponseTopicPartition)) {
	c.Set(m.addr, peertest.Serves(func(h wire.Header, req kmsg.Request) []byte {
		fetch, isFetch := req.(*kmsg.FetchRequest)
		if !isFetch || fetch.ReplicaState.ID != kraft.None {
			return m.serve(h, req)
		}
		res := m.answer(m.ctx, req).(*kmsg.FetchResponse)
		alter(&res.Topics[0].Partitions[0])
		return wire.AppendResponse(nil, h, res)
	}))
}

func TestConfirmWaitsForTheImage(t *testing.T) {
	runSlowCluster(t, func(t *testing.T, c slowCluster) {
		for _, m := range c.all {
			mustRegister(t, m, 10+m.id)
			if noQuorum, err := m.Confirm(t.Context(), confirmTimeout); noQuorum || err == nil {
				t.Errorf("node %d has an old image: no quorum %t, %v", m.id, noQuorum, err)
			}
			_, err := m.Confirm(t.Context(), 2*time.Second)
			if _, found := m.Images().Image().Broker(10 + m.id); err != nil || !found {
				t.Errorf("node %d: the image has the change: %t; %v", m.id, found, err)
			}
		}
	})
}

// A new leader's high watermark may be older than what an earlier leader has committed.
func TestConfirmWaitsForTheLeadersEpoch(t *testing.T) {
	runSlowCluster(t, func(t *testing.T, c slowCluster) {
		c.alterPolls(c.active, func(p *kmsg.FetchResponseTopicPartition) { p.HighWatermark = 0 })
		c.alterPolls(c.followers[0], func(p *kmsg.FetchResponseTopicPartition) { p.HighWatermark = 0 })
		c.alterPolls(c.followers[1], func(p *kmsg.FetchResponseTopicPartition) { p.HighWatermark = 0 })
		mustRegister(t, c.active, 10)
		if err := c.active.Resign(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(confirmTimeout)
		_, err := c.active.Confirm(t.Context(), 2*time.Second)
		if _, found := c.active.Images().Image().Broker(10); err != nil || !found {
			t.Errorf("the image has the earlier leader's change: %t; %v", found, err)
		}
	})
}

func TestConfirmNeedsTheLeaderAndItsVoters(t *testing.T) {
	type row = kmsg.FetchResponseTopicPartition
	keep := func(*row) {}
	for name, x := range map[string]struct {
		leader, followers func(*row)
		confirms          bool
	}{
		"all agree":               {keep, keep, true},
		"the leader has resigned": {func(p *row) { p.ErrorCode = int16(kraft.NotLeader) }, keep, false},
		"there is a later epoch":  {keep, func(p *row) { p.CurrentLeader.LeaderEpoch++ }, false},
		"the followers fail":      {keep, func(p *row) { p.ErrorCode = -1 }, false},
		"the followers hang":      {keep, func(*row) { time.Sleep(2 * confirmTimeout) }, false},
	} {
		runSlowCluster(t, func(t *testing.T, c slowCluster) {
			c.alterPolls(c.active, x.leader)
			for _, m := range c.followers {
				c.alterPolls(m, x.followers)
			}
			noQuorum, err := c.observer.Confirm(t.Context(), confirmTimeout)
			if noQuorum || (err == nil) != x.confirms {
				t.Errorf("%s: no quorum %t, %v", name, noQuorum, err)
			}
			time.Sleep(2 * confirmTimeout)
		})
	}
}

func TestRefusingVotersMeanNoQuorum(t *testing.T) {
	runSlowCluster(t, func(t *testing.T, c slowCluster) {
		for _, m := range c.followers {
			c.Unset(m.addr)
		}
		if noQuorum, err := c.observer.Confirm(t.Context(), confirmTimeout); !noQuorum || err == nil {
			t.Errorf("most voters refuse connections: no quorum %t, %v", noQuorum, err)
		}
	})
}

// The leader may change between the start of a poll and a node's look at itself.
func TestNodeReportsItsPresentViewToItsOwnPoll(t *testing.T) {
	runSlowCluster(t, func(t *testing.T, c slowCluster) {
		m := c.followers[0]
		earlier := kraft.LeaderAndEpoch{ID: m.id, Epoch: m.Leader().Epoch - 1}
		view := m.readView(t.Context(), m.id, confirmations, earlier, confirmTimeout)
		if view.leads || view.epoch <= earlier.Epoch {
			t.Errorf("got %+v", view)
		}
	})
}

func TestLeaderThatHasLeftTheVotersIsAskedButNotCounted(t *testing.T) {
	p := poll{self: 9, leader: kraft.LeaderAndEpoch{ID: 0, Epoch: 5}, voters: []int32{1, 2, 3}}
	if asked := p.listNodes(); len(asked) != 4 {
		t.Errorf("it asks %v", asked)
	}
	p.add(voterView{id: 0, epoch: 5, leads: true})
	p.add(voterView{id: 1, epoch: 5})
	if p.isConfirmed() {
		t.Error("one of three voters confirms the leader")
	}
}

func TestHalfOfTheVotersConfirmALeader(t *testing.T) {
	p := poll{self: 9, leader: kraft.LeaderAndEpoch{ID: 0, Epoch: 5}, voters: []int32{0, 1}}
	p.add(voterView{id: 0, epoch: 6, leads: true})
	p.add(voterView{id: 1, epoch: 5})
	if p.isConfirmed() {
		t.Error("a leader that was elected again confirms its earlier epoch")
	}
	p = poll{self: p.self, leader: p.leader, voters: p.voters}
	p.add(voterView{id: 0, epoch: 5, leads: true})
	if !p.isConfirmed() {
		t.Error("the other voter could not elect a leader alone, but is waited for")
	}
}

func TestControllerSeesAPrincipalWithoutItsGroups(t *testing.T) {
	member := principal.User("a")
	var err error
	member.Groups, err = principal.NewGroups([]string{"staff"})
	if got := principalOf(WithPrincipal(context.Background(), member)); err != nil || got != principal.User("a") {
		t.Errorf("got %+v, %v", got, err)
	}
}
