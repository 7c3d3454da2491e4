package quorum

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/network/peer"
)

// Confirm is like CatchUp, but makes one attempt, and waits for no earlier one. With an error, noQuorum reports that so
// many voters refuse connections that nothing can be committed without this node.
func (n *Node) Confirm(ctx context.Context, timeout time.Duration) (noQuorum bool, err error) {
	limited, cancel := clock.WithTimeout(ctx, n.o.Clock, timeout)
	defer cancel()
	read := func(id int32, leader kraft.LeaderAndEpoch) voterView {
		return n.readView(ctx, id, confirmations, leader, timeout)
	}
	p, err := n.pollVoters(ctx, timeout, n.leaderChanged(), read)
	if err != nil {
		return p.lacksQuorum(), err
	}
	return false, n.awaitImage(limited, p.committedEnd, p.leader.Epoch)
}

// pollVoters returns the responses so far, with an error unless they confirm the quorum's leader. It gives up
// when abort is closed. It waits for other evidence as it does for a voter.
func (n *Node) pollVoters(
	ctx context.Context, timeout time.Duration, abort <-chan struct{}, read viewReader, evidence ...func() voterView,
) (poll, error) {
	p := poll{self: n.o.NodeID, leader: n.Leader()}
	set, _ := n.o.Log.Voters()
	for _, v := range set.Voters() {
		p.voters = append(p.voters, v.ID)
	}
	asked := p.listNodes()
	views := make(chan voterView, len(asked)+len(evidence))
	for _, id := range asked {
		// Each request runs to its end, because canceling it would close its connection.
		clock.Go(n.o.Clock, func() { views <- read(id, p.leader) })
	}
	for _, await := range evidence {
		clock.Go(n.o.Clock, func() { views <- await() })
	}

	limited, cancel := clock.WithTimeout(ctx, n.o.Clock, timeout)
	defer cancel()
	failures := errors.New("too few voters confirm the quorum's leader")
	for range cap(views) {
		view, err := clock.Receive(limited, n.o.Clock, views, abort)
		if err != nil {
			return p, errors.Join(failures, err)
		}
		failures = errors.Join(failures, view.err)
		p.add(view)
		if p.isConfirmed() {
			return p, nil
		}
	}
	return p, failures
}

// voterView is what one node says about the quorum.
type voterView struct {
	id           int32
	epoch        int32
	leads        bool  // in the epoch that was asked for
	committedEnd int64 // if it leads
	logEnd       int64 // if it leads; 0 if unknown
	isNewCommit  bool  // no node's view, but the result of awaitCommit
	err          error
}

// viewReader asks a node whether it knows a successor of the leader.
type viewReader func(id int32, leader kraft.LeaderAndEpoch) voterView

func (n *Node) readView(
	ctx context.Context, id int32, on lane, leader kraft.LeaderAndEpoch, timeout time.Duration,
) voterView {
	if id == n.o.NodeID {
		now := n.Leader()
		return voterView{id: id, epoch: now.Epoch, leads: now.ID == id, committedEnd: n.o.Log.HighWatermark()}
	}
	ctx, cancel := clock.WithTimeout(ctx, n.o.Clock, timeout)
	defer cancel()
	res, err := n.controllerClient(id, on).Do(ctx, n.buildEndFetch(leader.Epoch))
	if err != nil {
		return voterView{id: id, err: err}
	}
	fetched, err := decodeEndFetch(res)
	if err != nil {
		return voterView{id: id, err: fmt.Errorf("node %d: %w", id, err)}
	}
	view := voterView{
		id:           id,
		epoch:        fetched.Leader.Epoch,
		leads:        fetched.Code == kraft.OK,
		committedEnd: fetched.HighWatermark,
	}
	if fetched.Diverging != nil && fetched.Diverging.Epoch == leader.Epoch {
		view.logEnd = fetched.Diverging.Offset
	}
	return view
}

// poll counts the responses to one round of requests.
type poll struct {
	self   int32
	leader kraft.LeaderAndEpoch
	voters []int32

	leaderResponded bool
	hasNewCommit    bool
	committedEnd    int64
	agreeing        int // voters that know no later epoch
	down            int // voters that refuse connections
}

// listNodes returns the voters and the leader, which may be leaving them.
func (p *poll) listNodes() []int32 {
	if p.leader.ID == kraft.None || slices.Contains(p.voters, p.leader.ID) {
		return p.voters
	}
	return append([]int32{p.leader.ID}, p.voters...)
}

func (p *poll) add(v voterView) {
	if v.isNewCommit {
		p.hasNewCommit = true
	}
	agrees := v.err == nil && v.epoch <= p.leader.Epoch
	if agrees && v.leads {
		p.leaderResponded = true
		p.committedEnd = v.committedEnd
	}
	if !slices.Contains(p.voters, v.id) {
		return
	}
	if agrees {
		p.agreeing++
	}
	if peer.KindOf(v.err) == peer.Refused {
		p.down++
	}
}

// blocksMajority reports whether no majority can form without one of so many voters.
func (p *poll) blocksMajority(count int) bool { return 2*count >= len(p.voters) }

func (p *poll) isConfirmed() bool {
	return p.leaderResponded && (p.hasNewCommit || p.blocksMajority(p.agreeing))
}

func (p *poll) lacksQuorum() bool {
	absent := p.down
	if slices.Contains(p.voters, p.self) {
		absent++
	}
	return absent > 0 && p.blocksMajority(absent)
}
