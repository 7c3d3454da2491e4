package quorum

import (
	"errors"
	"slices"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/kraft/rpc"
)

// A dynamic quorum keeps its voters' addresses in the log, and only a leader can update them. If a majority moves at once, there
// is none. So a vote request that does not reach its voter is offered to the bootstrap servers. It names the voter's id and
// directory, and every other node rejects it with INVALID_VOTER_KEY.

// searchInterval is the least time between two searches for one voter.
const searchInterval = 500 * time.Millisecond

// move is where a voter was found. It holds until the log names another address than stale.
type move struct{ stale, found string }

// storedAddress returns the address that the voter set has for id, or "".
func (b *Book) storedAddress(id int32) string {
	b.mu.Lock()
	voters := b.voters
	b.mu.Unlock()
	if voters == nil {
		return ""
	}
	v, _ := voters().Get(id)
	if e, ok := v.Endpoint(b.listener); ok {
		return address(e.Host, e.Port)
	}
	return ""
}

// setMoved records where a voter was found; "" forgets it.
func (b *Book) setMoved(id int32, found string) {
	stale := b.storedAddress(id)
	b.mu.Lock()
	defer b.mu.Unlock()
	if found == "" {
		delete(b.moved, id)
		return
	}
	b.moved[id] = move{stale: stale, found: found}
}

var errAnotherNode = errors.New("its address leads to another node, or to one with another disk")

// fromAnotherNode reports whether a response proves that the request for node reached a different one. A new connection does not
// show that if only the directory id differs, or if the peer does not tell its id.
func fromAnotherNode(node int32, body kraft.ResponseBody) bool {
	switch r := body.(type) {
	case kraft.VoteResponse:
		return r.Code == kraft.InvalidVoterKey
	case kraft.BeginResponse:
		return r.Code == kraft.InvalidVoterKey
	case kraft.FetchResponse:
		return r.Code == kraft.NotLeader && r.Leader.ID == node
	}
	return false
}

// followMove handles the outcome of a request to a voter, and returns the response for the core.
func (t *Transport) followMove(k linkKey, s kraft.Send, body kraft.ResponseBody, misdirected bool) kraft.ResponseBody {
	if _, version := t.log.Voters(); version == 0 || k.node == kraft.None {
		return body
	}
	if misdirected {
		t.o.Book.setMoved(k.node, "")
	}
	q, isVote := s.Body.(kraft.VoteRequest)
	if !isVote || q.Voter.Dir == uuid.Zero || body != nil && !misdirected || !t.claimSearch(k.node) {
		return body
	}
	for _, addr := range t.o.Bootstrap {
		if !misdirected && t.isStored(addr) {
			continue
		}
		r, isVoter := t.offerVote(addr, q)
		// Nodes check the epoch before the voter, so none can be identified until this node has learned theirs.
		// The response may be another node's, so its code must not let an emptied voter count it as the voter's.
		if r.Code == kraft.FencedLeaderEpoch {
			body = kraft.VoteResponse{Head: kraft.Head{Code: kraft.BrokerNotAvailable, Leader: r.Leader}}
		}
		if isVoter {
			t.o.Logger.Info("found a voter at a bootstrap server's address", "node", k.node, "stored", t.o.Book.storedAddress(k.node), "address", addr)
			t.o.Book.setMoved(k.node, addr)
			t.disconnect(linkKey{node: k.node})
			t.disconnect(linkKey{node: k.node, fetch: true})
			t.heard(k)
			return r
		}
	}
	return body
}

// Bootstrap returns the addresses at which this node searches for a voter that has moved.
func (t *Transport) Bootstrap() []string { return t.o.Bootstrap }

func (t *Transport) isStored(addr string) bool {
	set, _ := t.log.Voters()
	return slices.ContainsFunc(set.Voters(), func(v kraft.Voter) bool { return t.o.Book.storedAddress(v.ID) == addr })
}

func (t *Transport) claimSearch(id int32) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.o.Clock.Now()
	if at, ok := t.searched[id]; ok && now.Sub(at) < searchInterval {
		return false
	}
	t.searched[id] = now
	return true
}

// offerVote sends q to an address and reports whether its voter responded there.
func (t *Transport) offerVote(addr string, q kraft.VoteRequest) (kraft.VoteResponse, bool) {
	k := linkKey{node: kraft.None, address: addr}
	c := t.link(k)
	if c == nil {
		return kraft.VoteResponse{}, false
	}
	ctx, cancel := clock.WithTimeout(t.life, t.o.Clock, t.o.RequestTimeout)
	defer cancel()
	version, err := c.Version(ctx, int16(rpc.KeyOf(q)), 0)
	var body kraft.ResponseBody
	if err == nil && version > 0 { // version 0 does not name the voter
		body, _, err = t.exchange(ctx, c, q)
	}
	if err != nil {
		t.failed(k, err)
	} else {
		t.heard(k)
	}
	r, ok := body.(kraft.VoteResponse)
	if ok && r.Code != kraft.OK {
		t.expire(k, c)
	}
	return r, ok && r.Code == kraft.OK
}

// disconnect makes the next request on a link dial again.
func (t *Transport) disconnect(k linkKey) {
	t.mu.Lock()
	c := t.links[k]
	delete(t.links, k)
	t.mu.Unlock()
	if c != nil {
		c.Close()
	}
}
