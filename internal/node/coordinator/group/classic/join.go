package classic

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"slices"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Client is the sender of a request.
type Client struct {
	ID   string
	Host string
	// Principal is the one whose share of the node's limits the sender uses. Cores only pass it on.
	Principal string
	// MayDescribe reports whether the sender may describe a topic; nil without an authorizer. Cores only pass it on.
	MayDescribe func(topic string) bool
}

type requestProtocol = kmsg.JoinGroupRequestProtocol

// Join handles JoinGroup.
func (g *Group) Join(s *Step, q *kmsg.JoinGroupRequest, from Client, w *Waiting) {
	m, wrongIdentity := g.members.identify(q.MemberID, q.InstanceID)
	switch {
	case g.full(s, q.MemberID):
		if unjoined := g.members.byID[q.MemberID]; unjoined != nil {
			g.remove(s, unjoined, "the group is full")
		}
		g.unreserve(s, q.MemberID)
		s.failJoin(w, "", kerr.GroupMaxSizeReached)
	case !g.compatible(q):
		s.failJoin(w, q.MemberID, kerr.InconsistentGroupProtocol)
	case q.MemberID == "" && g.members.instance(q.InstanceID) != nil:
		g.replace(s, g.members.instance(q.InstanceID), newID(s, q, from), q, w)
	case q.MemberID == "" && q.InstanceID == nil && q.Version >= 4:
		id := newID(s, q, from)
		g.reserve(s, id, ms(q.SessionTimeoutMillis))
		s.failJoin(w, id, kerr.MemberIDRequired)
	case q.MemberID == "":
		g.admit(s, newID(s, q, from), q, from, w)
	case g.reserved[q.MemberID] && q.InstanceID == nil:
		g.admit(s, q.MemberID, q, from, w)
	case wrongIdentity != nil:
		s.failJoin(w, q.MemberID, wrongIdentity)
	case (g.phase == assigning || g.phase == stable && m != g.members.leader) && sameProtocols(m.Protocols, q):
		s.answer(w, g.joinResponse(m))
	default:
		g.members.setOffer(m, offerOf(q, m.Protocols))
		g.members.swapJoin(m, w)
		g.react(s, event{rejoined, m.ID, q.Reason})
	}
}

// full reports whether the group has no place for the sender. During a rebalance, places go to those that join first.
func (g *Group) full(s *Step, id string) bool {
	m := g.members.byID[id]
	if g.State() == PreparingRebalance {
		return g.members.joined >= s.Config.MaxSize && (m == nil || m.join == nil)
	}
	return g.phase != empty && g.Size() >= s.Config.MaxSize && m == nil
}

func (g *Group) compatible(q *kmsg.JoinGroupRequest) bool {
	if g.phase == empty {
		return q.ProtocolType != "" && len(q.Protocols) > 0
	}
	return q.ProtocolType == *g.protocolType &&
		slices.ContainsFunc(q.Protocols, func(p requestProtocol) bool { return g.members.common(p.Name) })
}

func (g *Group) admit(s *Step, id string, q *kmsg.JoinGroupRequest, from Client, w *Waiting) {
	if g.phase == empty {
		g.protocolType = new(q.ProtocolType)
	}
	g.unreserve(s, id)
	m := &Member{ID: id, InstanceID: q.InstanceID, ClientID: from.ID, ClientHost: from.Host, newcomer: true}
	g.members.add(m)
	g.members.setOffer(m, offerOf(q, nil))
	g.members.swapJoin(m, w)
	g.expireAfter(s, id, newcomerTimeout)
	g.react(s, event{joined, id, q.Reason})
}

// replace gives a static member's place to a new process of the same instance.
func (g *Group) replace(s *Step, m *Member, id string, q *kmsg.JoinGroupRequest, w *Waiting) {
	oldID, oldOffer, oldLeader, generation := m.ID, m.offer(), g.leaderID(), g.generation
	g.note(s, "instance %s restarted: member %s replaces %s", *m.InstanceID, id, oldID)
	g.failHeld(s, m, kerr.FencedInstanceID)
	g.reidentify(s, m, id, offerOf(q, m.Protocols))
	g.markSynced(s, m)
	g.members.swapJoin(m, w)
	m.newcomer = false
	if g.phase != stable || g.protocol == nil || g.members.vote() != *g.protocol {
		g.react(s, event{replaced, id, q.Reason})
		return
	}

	s.Record = g.Stored()
	s.Then = func(s *Step, failed *kerr.Error) {
		if m.ID != id || g.phase != stable || g.generation != generation {
			return
		}
		r := g.joinResponse(m)
		switch {
		case failed != nil:
			g.note(s, "could not store member %s, so %s keeps its place: %s", id, oldID, failed.Message)
			g.reidentify(s, m, oldID, oldOffer)
			r.ErrorCode, r.MemberID, r.LeaderID, r.Members = failed.Code, "", oldLeader, nil
		case w.Version >= 9:
			r.SkipAssignment = m == g.members.leader
		default: // a client that cannot be asked to skip the assignment must not learn that it leads
			r.LeaderID, r.Members = oldLeader, nil
		}
		g.renewSession(s, m)
		if held := g.members.swapJoin(m, nil); held != nil {
			s.answer(held, r)
		}
	}
}

// reidentify gives a member another id and offer, and moves its session to them.
func (g *Group) reidentify(s *Step, m *Member, id string, o offer) {
	s.Timers.Cancel(g.timer(session, m.ID))
	g.members.rename(m, id)
	g.members.setOffer(m, o)
	g.renewSession(s, m)
}

// RebalanceTimeout returns a request's rebalance timeout in milliseconds. Version 0 has only a session timeout.
func RebalanceTimeout(q *kmsg.JoinGroupRequest) int32 {
	if q.Version == 0 {
		return q.SessionTimeoutMillis
	}
	return q.RebalanceTimeoutMillis
}

// offerOf copies the offer out of a request, whose buffer is reused. It shares the previous list if nothing changed.
func offerOf(q *kmsg.JoinGroupRequest, previous []Protocol) offer {
	o := offer{previous, q.SessionTimeoutMillis, RebalanceTimeout(q)}
	if !sameProtocols(previous, q) {
		o.protocols = make([]Protocol, len(q.Protocols))
		for i, p := range q.Protocols {
			o.protocols[i] = Protocol{p.Name, bytes.Clone(p.Metadata)}
		}
	}
	return o
}

func sameProtocols(have []Protocol, q *kmsg.JoinGroupRequest) bool {
	return slices.EqualFunc(have, q.Protocols, func(a Protocol, b requestProtocol) bool {
		return a.Name == b.Name && bytes.Equal(a.Metadata, b.Metadata)
	})
}

// newID returns a member id: the instance id or client id, and a version 4 UUID.
func newID(s *Step, q *kmsg.JoinGroupRequest, from Client) string {
	u := make([]byte, 16)
	if _, err := io.ReadFull(s.Rand, u); err != nil {
		panic(fmt.Sprintf("no random bytes for a member id: %v", err))
	}
	u[6], u[8] = u[6]&0x0f|0x40, u[8]&0x3f|0x80
	prefix, suffix := from.ID, fmt.Sprintf("-%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:])
	if q.InstanceID != nil {
		prefix = *q.InstanceID
	}
	if n := math.MaxInt16 - len(suffix); len(prefix) > n { // the id has to fit a string of a record
		for n > 0 && !utf8.RuneStart(prefix[n]) {
			n--
		}
		prefix = prefix[:n]
	}
	return prefix + suffix
}

// joinResponse is the successful response for a member of the current generation.
func (g *Group) joinResponse(m *Member) *kmsg.JoinGroupResponse {
	r := &kmsg.JoinGroupResponse{
		Generation: g.generation, ProtocolType: g.protocolType, Protocol: g.protocol, LeaderID: g.leaderID(), MemberID: m.ID,
	}
	if m == g.members.leader {
		r.Members = make([]kmsg.JoinGroupResponseMember, 0, g.Size())
		for m := range g.members.all() {
			r.Members = append(r.Members, kmsg.JoinGroupResponseMember{
				MemberID: m.ID, InstanceID: m.InstanceID, ProtocolMetadata: g.metadata(m),
			})
		}
	}
	return r
}

// RefusedJoin returns the response to a JoinGroup that failed.
func RefusedJoin(version int16, memberID string, err *kerr.Error) *kmsg.JoinGroupResponse {
	return &kmsg.JoinGroupResponse{Version: version, ErrorCode: err.Code, Generation: -1, MemberID: memberID}
}

func (s *Step) failJoin(w *Waiting, memberID string, err *kerr.Error) {
	s.answer(w, RefusedJoin(w.Version, memberID, err))
}
