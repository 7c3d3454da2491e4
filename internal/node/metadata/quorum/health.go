package quorum

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/network/peer"
)

// health is what requests to other nodes have shown, for the log and for the
// decision that this node does not belong to their cluster. Transport.mu guards it.
type health struct {
	errs    map[string]string // by node or address: why the last request failed
	foreign map[string]string // by node or address: the id of its cluster
	refused map[string]string // by node or address: why it responded to the last fetch without data
	brokers map[string]bool   // nodes or addresses that turned out to be a broker's listener
	heard   bool              // a node of this cluster has answered
	since   time.Time         // when the leader was lost; zero while there is one
	told    time.Time
	misled  time.Time  // when a dial last reached the wrong node
	wrong   chan error // gets one error when this node belongs elsewhere

	replaced map[int32]bool // voters at whose address a node with another directory id responds
}

func (h *health) init(now time.Time) {
	h.errs, h.foreign, h.since, h.wrong = map[string]string{}, map[string]string{}, now, make(chan error, 1)
	h.refused, h.brokers, h.replaced = map[string]string{}, map[string]bool{}, map[int32]bool{}
}

func (k linkKey) String() string {
	if k.node == kraft.None {
		return k.address
	}
	return fmt.Sprintf("node %d", k.node)
}

// sayEvery is how often the log is told that there is no leader, sayAfter when first.
const (
	sayEvery = 5 * time.Second
	sayAfter = 2 * time.Second
)

// HasLeader reports whether this node leads the quorum or fetches from its leader. To know a leader is not enough: without a
// majority the epoch does not change, so a voter remembers its dead leader indefinitely. It takes no lock.
func (t *Transport) HasLeader() bool {
	id := t.log.Leader().ID
	return id == t.o.NodeID || id != kraft.None && t.following.Load()
}

// heard notes that a node of this cluster has answered.
func (t *Transport) heard(k linkKey) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.health.heard = true
	delete(t.health.errs, k.String())
	delete(t.health.brokers, k.String())
	t.reportLeaderLocked()
}

// failed notes that no answer came.
func (t *Transport) failed(k linkKey, err error) {
	if t.life.Err() != nil {
		return
	}
	t.o.Logger.Debug("no response from the metadata quorum", "node", k.String(), "err", err)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.health.errs[k.String()] = err.Error()
	if peer.KindOf(err) == peer.WrongPeer {
		t.health.misled = t.o.Clock.Now()
	}
	t.reportLeaderLocked()
}

// reportLeaderLocked logs every few seconds that there is no leader, with what was tried, and once that there is one again.
func (t *Transport) reportLeaderLocked() {
	h, now := &t.health, t.o.Clock.Now()
	switch {
	case t.HasLeader():
		if !h.told.IsZero() {
			t.o.Logger.Info("the metadata quorum has a leader again", "leader", t.log.Leader().ID)
		}
		h.told, h.since = time.Time{}, time.Time{}
		clear(h.refused)
		clear(h.replaced)
	case h.since.IsZero():
		h.since = now
	case now.Sub(h.since) >= sayAfter && now.Sub(h.told) >= sayEvery:
		h.told = now
		reasons := maps.Clone(h.refused)
		maps.Copy(reasons, h.errs)
		t.o.Logger.Warn("waiting for a leader of the metadata quorum",
			"for", now.Sub(h.since).Round(time.Second), "tried", tried(reasons), "hint", t.explainLocked())
	}
}

// explainLocked names the likely reason why there is no leader, and what to do.
func (t *Transport) explainLocked() string {
	const lost = `a voter that has lost its disk needs all others, see "A voter waits for another" in ` +
		"docs/operate/recovery.md; if a majority of the voters is permanently lost, see weir recover-quorum --help"
	if len(t.health.brokers) > 0 {
		return useControllerPort
	}
	if t.o.Clock.Now().Sub(t.health.misled) < sayEvery {
		return "a voter's address leads to another node; wait for DNS to catch up, or correct the address"
	}
	if t.log.AwaitsLeader() {
		return metalog.LeaderWaitAdvice
	}
	if replaced := slices.Sorted(maps.Keys(t.health.replaced)); len(replaced) > 0 {
		return fmt.Sprintf("the nodes at the addresses of the voters %v have other directory ids, and so no vote; "+
			"start the voters that are down, or correct their addresses; "+
			`if all nodes run and those disks are lost, follow "Lost quorum" in docs/operate/recovery.md`, replaced)
	}
	if awaited := t.log.Awaited(); len(awaited) > 0 {
		return fmt.Sprintf("this voter is new or has lost its disk, so it waits for the voters %v; "+
			"start them, or correct their addresses; "+
			`if one is permanently lost, see "A voter waits for another" in docs/operate/recovery.md`, awaited)
	}
	set, version := t.log.Voters()
	if version == 0 && set.Len() == 0 && len(t.o.Endpoints) > 0 && t.log.LogEnd() > 0 {
		return "this node's metadata belongs to a static quorum, whose controllers need controller.quorum.voters"
	}
	if version == 0 && set.Len() > 0 {
		return "start the voters that are down, or correct their addresses in controller.quorum.voters; " + lost
	}
	var stale []string
	for _, v := range set.Voters() {
		stored := t.o.Book.storedAddress(v.ID)
		_, failing := t.health.errs[linkKey{node: v.ID}.String()]
		configured := func(e kraft.Endpoint) bool { return address(e.Host, e.Port) == stored }
		if v.ID == t.o.NodeID && !slices.ContainsFunc(t.o.Endpoints, configured) || failing && !slices.Contains(t.o.Bootstrap, stored) {
			stale = append(stale, fmt.Sprintf("node %d at %s", v.ID, stored))
		}
	}
	advice := "start the voters that are down, or list their new addresses in controller.quorum.bootstrap.servers; " + lost
	if len(stale) > 0 {
		return "the metadata log has addresses that the configuration does not (" + strings.Join(stale, ", ") + "); " + advice
	}
	return advice
}

func tried(errs map[string]string) string {
	var out []string
	for _, who := range slices.Sorted(maps.Keys(errs)) {
		if strings.HasPrefix(errs[who], who) {
			out = append(out, errs[who])
		} else {
			out = append(out, who+": "+errs[who])
		}
	}
	return strings.Join(out, "; ")
}

// foreign notes that a node belongs to another cluster. When nobody of this
// node's cluster has ever answered and all the others that it may ask belong
// elsewhere, then it is this one that does not belong: it gives up.
func (t *Transport) foreign(k linkKey, id string) {
	t.failed(k, fmt.Errorf("it belongs to cluster %s, this node to cluster %s", id, t.o.ClusterID))
	t.mu.Lock()
	defer t.mu.Unlock()
	h := &t.health
	h.foreign[k.String()] = id
	if !h.heard && len(h.foreign) >= t.configuredPeers() {
		t.giveUp(fmt.Errorf("wrong cluster: this node belongs to cluster %s (meta.properties), %s to cluster %s; "+
			"correct the controllers' addresses, or to join that cluster format empty directories with its id", t.o.ClusterID, k, id))
	}
}

// configuredPeers returns how many other controllers the settings name.
func (t *Transport) configuredPeers() int {
	if len(t.o.Bootstrap) > 0 {
		return len(t.o.Bootstrap)
	}
	return len(slices.DeleteFunc(slices.Clone(t.o.Static), func(id int32) bool { return id == t.o.NodeID }))
}

func (t *Transport) giveUp(err error) {
	select {
	case t.health.wrong <- err:
	default:
	}
}

var errBrokerListener = errors.New("this is a broker's listener, not a controller's")

const useControllerPort = "controller.quorum.bootstrap.servers and controller.quorum.voters need the port of the listener " +
	"that the controllers name in controller.listener.names"

// brokerListener notes that an address is not a controller's. A new broker that knows only such addresses gives up;
// any other node may still find the quorum through its metadata, or be found by it.
func (t *Transport) brokerListener(k linkKey) {
	isNew := t.isNewBroker()
	t.mu.Lock()
	t.health.brokers[k.String()] = true
	if isNew && !t.health.heard && len(t.health.brokers) >= t.configuredPeers() {
		t.giveUp(fmt.Errorf("%s: %w; %s", k, errBrokerListener, useControllerPort))
	}
	t.mu.Unlock()
	t.failed(k, errBrokerListener)
}

func (t *Transport) isNewBroker() bool { return len(t.o.Endpoints) == 0 && t.log.LogEnd() == 0 }

// noteFetchResponse keeps the reason why a fetch led to no leader, and ends a new broker that has the leader's id.
// One with metadata may hold records, and works again under the next leader.
func (t *Transport) noteFetchResponse(k linkKey, r kraft.FetchResponse) {
	var reason string
	switch {
	case r.Leader.ID == t.o.NodeID && r.Code == kraft.OK && t.isNewBroker(): // only the leader itself responds with OK
		t.giveUp(fmt.Errorf("node.id %d is that of the active controller at %s; give this node an id of its own and format it again",
			t.o.NodeID, k))
		return
	case r.Leader.ID == t.o.NodeID && r.Code != kraft.OK && len(t.o.Endpoints) > 0:
		reason = "it still names this node as the leader, which it has been unless its node.id is used twice"
	case r.Leader.ID == t.o.NodeID:
		reason = fmt.Sprintf("its leader has this node's id %d; is that node.id used twice?", t.o.NodeID)
	case r.Leader.ID == kraft.None:
		reason = "it responds, but knows no leader"
	default:
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.health.refused[k.String()] = reason
}

// noteVoteResponse keeps whether another node has responded for a voter of a dynamic quorum. body may be nil.
func (t *Transport) noteVoteResponse(voter kraft.Replica, body kraft.ResponseBody) {
	r, hasResponded := body.(kraft.VoteResponse)
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case r.Code == kraft.InvalidVoterKey && !voter.Dir.IsZero():
		t.health.replaced[voter.ID] = true
	case !hasResponded, r.Code == kraft.OK: // other errors precede the check of the directory id
		delete(t.health.replaced, voter.ID)
	}
}

// Wrong gets an error when this node can never join the quorum that its settings name.
func (t *Transport) Wrong() <-chan error { return t.health.wrong }
