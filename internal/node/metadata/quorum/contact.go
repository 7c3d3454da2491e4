package quorum

import (
	"sync"
	"time"

	"weir/internal/node/metadata/kraft"
)

// maxSilence is twice the longest time for which a leader holds a fetch of the metadata log.
const maxSilence = time.Second

// fetchTimes has the time of each voter's last fetch at this node.
type fetchTimes struct {
	sync.Mutex
	byVoter map[int32]time.Time
}

// HearsController reports whether the quorum's leader has just responded to this node. The leader itself must have
// heard a majority instead. A node's own pause does not count as silence.
func (n *Node) HearsController() bool {
	if n.o.Transport != nil && n.o.Transport.pauses.hasJustWoken(n.o.Clock) {
		return true
	}
	switch n.Leader().ID {
	case kraft.None:
		return false
	case n.o.NodeID:
		return n.hearsMajority()
	}
	last := n.o.Transport.lastFetched.Load()
	return last != nil && n.o.Clock.Now().Sub(*last) < maxSilence
}

func (n *Node) hearsMajority() bool {
	set, _ := n.o.Log.Voters()
	now := n.o.Clock.Now()
	n.fetches.Lock()
	defer n.fetches.Unlock()
	heard := 0
	for _, voter := range set.Voters() {
		last, hasFetched := n.fetches.byVoter[voter.ID]
		if voter.ID == n.o.NodeID || hasFetched && now.Sub(last) < maxSilence {
			heard++
		}
	}
	return 2*heard > set.Len()
}

// noteFetch records a request if it is a voter's fetch.
func (n *Node) noteFetch(body kraft.RequestBody) {
	fetch, isFetch := body.(kraft.FetchRequest)
	if !isFetch {
		return
	}
	set, _ := n.o.Log.Voters()
	if _, isVoter := set.Get(fetch.Replica.ID); !isVoter {
		return
	}
	if n.o.Transport != nil {
		n.o.Transport.pauses.noteMessage(n.o.Clock)
	}
	n.fetches.Lock()
	defer n.fetches.Unlock()
	if n.fetches.byVoter == nil {
		n.fetches.byVoter = map[int32]time.Time{}
	}
	n.fetches.byVoter[fetch.Replica.ID] = n.o.Clock.Now()
}
