package groupruntime

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/group"
)

// Conn is the connection that a request arrived on.
type Conn interface {
	// OnClose calls f in a goroutine of its own once the connection has closed, unless stop is called first.
	OnClose(f func()) (stop func() bool)
	ClosedByPeer() bool
}

type connKey struct{}

// WithConn returns the context for a member's request, by which the coordinator notices that the member disconnects.
func WithConn(ctx context.Context, conn Conn) context.Context {
	return context.WithValue(ctx, connKey{}, conn)
}

func (g *Groups) disconnectTimeout() time.Duration {
	if g.o.DisconnectTimeout == nil {
		return 0
	}
	return g.o.DisconnectTimeout()
}

// findSender returns the member id in a request, and whether the request has made its sender join.
func findSender(q kmsg.Request, r *group.Result) (id string, joins bool) {
	switch q := q.(type) {
	case *kmsg.JoinGroupRequest:
		return q.MemberID, len(r.Answers) == 0 || len(r.Records) > 0
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return q.MemberID, q.MemberEpoch == 0 && len(r.Records) > 0
	case *kmsg.StreamsGroupHeartbeatRequest:
		return q.MemberID, q.MemberEpoch == 0 && len(r.Records) > 0
	case *kmsg.SyncGroupRequest:
		return q.MemberID, false
	case *kmsg.HeartbeatRequest:
		return q.MemberID, false
	case *kmsg.OffsetCommitRequest:
		return q.MemberID, false
	}
	return "", false
}

// findHeartbeatInterval returns the field with which a response sets the time to the next heartbeat, or nil.
func findHeartbeatInterval(r *group.Result) *int32 {
	for _, a := range r.Answers {
		switch res := a.Response.(type) {
		case *kmsg.ConsumerGroupHeartbeatResponse:
			return &res.HeartbeatIntervalMillis
		case *kmsg.StreamsGroupHeartbeatResponse:
			return &res.HeartbeatIntervalMillis
		}
	}
	return nil
}

// trackSender notes the connection and the time of a request to group id, which has had the result r.
func (g *Groups) trackSender(ctx context.Context, m *member, s group.Step, id string, q kmsg.Request, r *group.Result) {
	timeout := g.disconnectTimeout()
	if timeout == 0 {
		m.presence.forgetAll()
		return
	}
	conn, hasConn := ctx.Value(connKey{}).(Conn)
	sender, joins := findSender(q, r)
	isMember, _ := m.core.FindConsumer(s.State, id, sender)
	if !hasConn || !isMember && !joins {
		return
	}
	key := memberKey{id, sender}
	peers, tracked := m.presence.findOrAdd(key, s.Now)
	if tracked.indexOf(conn) < 0 {
		unwatch := conn.OnClose(func() { g.reportClosed(m.partition, key, conn) })
		m.presence.connect(key, watchedConn{conn, unwatch}, s.Now, timeout)
	}
	switch q.(type) {
	case *kmsg.OffsetCommitRequest: // commits stop when fetches do, so they do not say when a member will be back
	case *kmsg.JoinGroupRequest, *kmsg.SyncGroupRequest:
		tracked.lastBeat = s.Now
	default:
		tracked.longestPause = max(tracked.longestPause, s.Now.Sub(tracked.lastBeat))
		tracked.lastBeat = s.Now
	}
	if intervalMs := findHeartbeatInterval(r); intervalMs != nil {
		tracked.longestPause = max(tracked.longestPause, time.Duration(*intervalMs)*time.Millisecond)
		if s.Now.Before(peers.hurryUntil) { // only a heartbeat can bring a member the freed partitions
			*intervalMs = min(*intervalMs, int32(hurriedHeartbeat.Milliseconds()))
		}
	}
}

func (g *Groups) reportClosed(partition int32, key memberKey, conn Conn) {
	g.rt.Submit(partition, "note a closed connection", func(m *member, v groupView) (groupResult, error) {
		wasLast := m.presence.disconnect(key, conn)
		isMember, _ := m.core.FindConsumer(v.State, key.group, key.id)
		switch {
		case !wasLast:
		case !isMember:
			m.presence.forget(key)
		case conn.ClosedByPeer():
			m.presence.suspect(key, v.Now.Add(g.disconnectTimeout()))
		}
		return groupResult{}, nil
	}, func(any, error) {}) // it fails only if the coordinator moves, and the next one starts all sessions again
}

// checkPresence evicts, forgets or keeps the member whose check is due.
func (g *Groups) checkPresence(m *member, v groupView) (groupResult, error) {
	key, due := m.presence.checks.Pop(v.Now)
	if !due {
		return groupResult{}, nil
	}
	isMember, _ := m.core.FindConsumer(v.State, key.group, key.id)
	switch {
	case !isMember || g.disconnectTimeout() == 0:
		m.presence.forget(key)
	case m.presence.hasCrashed(key):
		m.presence.forget(key)
		return g.decide(m, v, func(s group.Step) group.Result { return m.core.Evict(s, key.group, key.id) })
	default:
		m.presence.checks.Set(key, v.Now.Add(pruneInterval))
	}
	return groupResult{}, nil
}
