package groupruntime

import (
	"maps"
	"slices"
	"time"

	"weir/internal/node/coordinator/deadline"
)

const (
	// heartbeatSlack is how late a heartbeat may be. Many clients notice a closed connection only when they send one.
	heartbeatSlack = 3 * time.Second
	// hurriedHeartbeat is the interval of a group that expects an eviction, and hurryAfter how long it outlasts that.
	hurriedHeartbeat = 500 * time.Millisecond
	hurryAfter       = 2 * time.Second
	// pruneInterval is how often it is checked that a tracked member is still in its group.
	pruneInterval = time.Minute
	// maxMemberConns is how many of a member's newest connections are watched.
	maxMemberConns = 8
)

// memberKey names a member. The empty id stands for those that are joining and have no id yet.
type memberKey struct{ group, id string }

// presence decides from the connections of one partition's consumers which of them have crashed. A closed connection
// proves nothing by itself, so a member has crashed only if all of this holds:
//
//   - It has closed every connection that it used, and stayed away for the timeout.
//   - Its heartbeat is overdue, judging by its longest pause so far.
//   - Some member of its group is connected, and the group has not been without one during the timeout.
//   - No member of its group has reconnected meanwhile, which would point to a proxy or the network.
type presence struct {
	groups map[string]*groupPresence
	checks deadline.Queue[memberKey] // one for each member
}

type groupPresence struct {
	members    map[string]*memberPresence
	connected  int                  // members with an open connection
	suspects   map[string]time.Time // from when each counts as crashed
	hurryUntil time.Time
}

type memberPresence struct {
	conns        []watchedConn
	lastBeat     time.Time // or its last join or sync
	longestPause time.Duration
}

type watchedConn struct {
	conn    Conn
	unwatch func() bool
}

func (m *memberPresence) indexOf(conn Conn) int {
	return slices.IndexFunc(m.conns, func(w watchedConn) bool { return w.conn == conn })
}

// find returns nil for what is not tracked.
func (p *presence) find(key memberKey) (*groupPresence, *memberPresence) {
	g := p.groups[key.group]
	if g == nil {
		return nil, nil
	}
	return g, g.members[key.id]
}

func (p *presence) findOrAdd(key memberKey, now time.Time) (*groupPresence, *memberPresence) {
	g, m := p.find(key)
	if g == nil {
		g = &groupPresence{members: map[string]*memberPresence{}, suspects: map[string]time.Time{}}
		p.groups[key.group] = g
	}
	if m == nil {
		m = &memberPresence{lastBeat: now}
		g.members[key.id] = m
		p.checks.Set(key, now.Add(pruneInterval))
	}
	return g, m
}

// connect adds a connection to a member.
func (p *presence) connect(key memberKey, w watchedConn, now time.Time, timeout time.Duration) {
	g, m := p.find(key)
	if _, suspected := g.suspects[key.id]; suspected {
		clear(g.suspects)
	}
	if g.connected == 0 { // the others may have been unable to connect until now
		for _, id := range slices.Sorted(maps.Keys(g.suspects)) {
			p.suspect(memberKey{key.group, id}, laterOf(g.suspects[id], now.Add(timeout)))
		}
	}
	switch len(m.conns) {
	case 0:
		g.connected++
		m.lastBeat = now // an outage says nothing about the member's pauses
	case maxMemberConns:
		m.conns[0].unwatch()
		m.conns = slices.Delete(m.conns, 0, 1)
	}
	m.conns = append(m.conns, w)
}

// disconnect takes a closed connection from a member, and reports whether it was the last.
func (p *presence) disconnect(key memberKey, conn Conn) bool {
	g, m := p.find(key)
	if m == nil {
		return false
	}
	i := m.indexOf(conn)
	if i < 0 {
		return false
	}
	m.conns = slices.Delete(m.conns, i, i+1)
	if len(m.conns) > 0 {
		return false
	}
	g.connected--
	return true
}

// suspect plans the eviction of a member without connections.
func (p *presence) suspect(key memberKey, notBefore time.Time) {
	g, m := p.find(key)
	at := laterOf(notBefore, m.lastBeat.Add(m.longestPause+heartbeatSlack))
	g.suspects[key.id] = at
	g.hurryUntil = laterOf(g.hurryUntil, at.Add(hurryAfter))
	p.checks.Set(key, at)
}

// hasCrashed judges a member whose check is due.
func (p *presence) hasCrashed(key memberKey) bool {
	g := p.groups[key.group]
	_, suspected := g.suspects[key.id]
	return suspected && g.connected > 0
}

func (p *presence) forget(key memberKey) {
	g, m := p.find(key)
	for _, w := range m.conns {
		w.unwatch()
	}
	if len(m.conns) > 0 {
		g.connected--
	}
	p.checks.Cancel(key)
	delete(g.suspects, key.id)
	delete(g.members, key.id)
	if len(g.members) == 0 {
		delete(p.groups, key.group)
	}
}

func (p *presence) forgetAll() {
	for _, key := range p.checks.Keys() {
		p.forget(key)
	}
}

func laterOf(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
