package classic

import (
	"iter"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/tally"
)

// Protocol is one entry of a member's offer.
type Protocol struct {
	Name     string
	Metadata []byte
}

// Member is one member of a group. Its slices are shared with records and responses: they are replaced, never modified.
type Member struct {
	ID                               string
	InstanceID                       *string // nil for a dynamic member
	ClientID, ClientHost             string
	Protocols                        []Protocol // in order of preference
	SessionTimeout, RebalanceTimeout int32      // milliseconds
	Assignment                       []byte     // the last committed one, which a rebalance leaves in place

	join, sync *Waiting // held requests
	newcomer   bool
	owesSync   bool
	prev, next *Member
}

// Metadata returns what the member offers for a protocol, or nil.
func (m *Member) Metadata(protocol string) []byte {
	if i := indexOf(m.Protocols, protocol); i >= 0 {
		return m.Protocols[i].Metadata
	}
	return nil
}

func indexOf(protocols []Protocol, name string) int {
	return slices.IndexFunc(protocols, func(p Protocol) bool { return p.Name == name })
}

// offer is the part of a member that a later JoinGroup can change.
type offer struct {
	protocols          []Protocol
	session, rebalance int32
}

func (m *Member) offer() offer { return offer{m.Protocols, m.SessionTimeout, m.RebalanceTimeout} }

// membership is a group's members in member order, with the indexes and counts that spare a request from visiting them all.
// Only its methods change a member's id, offer, held join and owesSync.
type membership struct {
	first, last *Member
	leader      *Member
	byID        map[string]*Member
	byInstance  map[string]*Member
	offering    map[string]int // how many members offer each protocol
	joined      int            // members with a held join
	unsynced    int            // members that owe a sync
	bytes       int64          // see Group.Bytes
}

func (l *membership) size() int { return len(l.byID) }

// all yields the members in order. The loop may remove the current one.
func (l *membership) all() iter.Seq[*Member] {
	return func(yield func(*Member) bool) {
		for m := l.first; m != nil; {
			next := m.next
			if !yield(m) {
				return
			}
			m = next
		}
	}
}

func (l *membership) add(m *Member) {
	if l.first == nil {
		l.first, l.leader = m, m
		l.byID, l.byInstance, l.offering = map[string]*Member{}, map[string]*Member{}, map[string]int{}
	} else {
		l.last.next = m
	}
	m.prev, l.last = l.last, m
	l.byID[m.ID] = m
	l.bytes += m.bytes()
	if m.InstanceID != nil {
		l.byInstance[*m.InstanceID] = m
	}
	l.count(m.Protocols, +1)
}

// remove takes out a member that has no held join.
func (l *membership) remove(m *Member) {
	if m.prev == nil {
		l.first = m.next
	} else {
		m.prev.next = m.next
	}
	if m.next == nil {
		l.last = m.prev
	} else {
		m.next.prev = m.prev
	}
	m.prev, m.next = nil, nil
	l.bytes -= m.bytes()
	if l.leader == m {
		l.leader = l.first
	}
	delete(l.byID, m.ID)
	if l.instance(m.InstanceID) == m {
		delete(l.byInstance, *m.InstanceID)
	}
	l.count(m.Protocols, -1)
	l.setOwesSync(m, false)
}

func (l *membership) rename(m *Member, id string) {
	delete(l.byID, m.ID)
	l.bytes += int64(len(id) - len(m.ID))
	m.ID, l.byID[id] = id, m
}

func (l *membership) setOffer(m *Member, o offer) {
	if !slices.EqualFunc(m.Protocols, o.protocols, func(a, b Protocol) bool { return a.Name == b.Name }) {
		l.count(m.Protocols, -1)
		l.count(o.protocols, +1)
	}
	l.bytes += offerBytes(o.protocols) - offerBytes(m.Protocols)
	m.Protocols, m.SessionTimeout, m.RebalanceTimeout = o.protocols, o.session, o.rebalance
}

func (l *membership) count(protocols []Protocol, delta int) {
	for i, p := range protocols {
		if indexOf(protocols, p.Name) < i {
			continue // a repeated name counts once
		}
		if l.offering[p.Name] += delta; l.offering[p.Name] == 0 {
			delete(l.offering, p.Name)
		}
	}
}

// swapJoin makes w, which may be nil, the member's held join, and returns the previous one.
func (l *membership) swapJoin(m *Member, w *Waiting) (previous *Waiting) {
	previous, m.join = m.join, w
	l.joined += tally.OneIf(w != nil) - tally.OneIf(previous != nil)
	return previous
}

func (l *membership) setOwesSync(m *Member, owes bool) {
	l.unsynced += tally.OneIf(owes) - tally.OneIf(m.owesSync)
	m.owesSync = owes
}

// instance returns the static member with an instance id, or nil.
func (l *membership) instance(id *string) *Member {
	if id == nil {
		return nil
	}
	return l.byInstance[*id]
}

// identify returns the member that a request's ids name, or the identity error.
func (l *membership) identify(id string, instance *string) (*Member, *kerr.Error) {
	m := l.instance(instance)
	if instance == nil {
		m = l.byID[id]
	}
	switch {
	case m == nil:
		return nil, kerr.UnknownMemberID
	case m.ID != id:
		return nil, kerr.FencedInstanceID
	}
	return m, nil
}

func (l *membership) common(protocol string) bool { return l.offering[protocol] == l.size() }

// vote returns the protocol that most members prefer among the common ones, or "" if there is none.
func (l *membership) vote() string {
	votes := map[string]int{}
	var candidates []string // in the order of their first voters
	for m := range l.all() {
		if i := slices.IndexFunc(m.Protocols, func(p Protocol) bool { return l.common(p.Name) }); i >= 0 {
			name := m.Protocols[i].Name
			if votes[name]++; votes[name] == 1 {
				candidates = append(candidates, name)
			}
		}
	}
	if len(candidates) == 0 {
		return ""
	}
	return slices.MaxFunc(candidates, func(a, b string) int { return votes[a] - votes[b] }) // the first of equals
}

// rebalanceTimeout is R of README.md.
func (l *membership) rebalanceTimeout() time.Duration {
	var longest int32
	for m := range l.all() {
		longest = max(longest, m.RebalanceTimeout)
	}
	return ms(longest)
}
