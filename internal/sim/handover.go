package sim

import (
	"context"
	"slices"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/base/vfs/errfs"
	"weir/internal/metadata/kraft/rpc"
	"weir/internal/replication/handover"
	"weir/internal/replication/watchdog"
)

// eagerTickMs makes the watchdog reach verdicts within the short faults of a random run.
const eagerTickMs = 15

func (n *node) openWatchdog() {
	var watched []watchdog.Dir
	for _, d := range n.dirs.Dirs() {
		watched = append(watched, watchdog.Dir{Path: d.Path, ID: d.ID, Data: true, Metadata: d.Path == logDir})
	}
	if n.w.set.Storage {
		watched = append(watched, watchdog.Dir{Path: logDir, ID: dirOf(n.id), Metadata: true})
	}
	n.watchdog = watchdog.New(watchdog.Options{
		NodeID:            n.id,
		FS:                n.observed,
		Dirs:              watched,
		Interval:          n.w.timeout(eagerTickMs, handover.Interval.Milliseconds()),
		Image:             n.q.Images().Image,
		Log:               n.log,
		Clock:             n.clock,
		Logger:            n.logger,
		ConnectBroker:     func(id int32) watchdog.Conn { return watchdogConn{n, laneKey{n.id, id, keepaliveKind}} },
		ConnectController: func(id int32) watchdog.Conn { return watchdogConn{n, laneKey{n.id, id, "handover"}} },
		DetectCuts:        true,
		Replicas:          n.replicas,
		Epoch:             func() int64 { return n.member.Epoch() },
		OnChange: func() {
			if n.watchdog.State().HandedOver() {
				n.w.count.Handovers++
			}
			n.member.Wake()
		},
	})
	if n.w.set.Detection != "" {
		n.tasks.Go(func() { n.watchdog.Run(context.Background()) })
	}
	if n.w.set.Detection != "" && !n.w.set.Storage {
		n.tasks.Go(func() { // after a restart, this brings released replicas back
			for {
				clock.Sleep(context.Background(), n.clock, upkeepMs*time.Millisecond)
				n.replicas.SendAssignments(context.Background())
			}
		})
	}
}

const keepaliveKind = "keepalive"

type watchdogConn struct {
	n   *node
	key laneKey
}

// Do implements watchdog.Conn.
func (c watchdogConn) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	var res kmsg.Response
	done := false
	c.n.w.ask(c.key, func(dst *node, reply func(any)) { dst.serveWatchdog(req, reply) }, func(r any, _ error) {
		res, _ = r.(kmsg.Response)
		done = true
	})
	c.n.tasks.Until(func() bool { return done || ctx.Err() != nil })
	if res == nil {
		return nil, errCut
	}
	return res, nil
}

// Close implements watchdog.Conn. Lanes stay open, so a request that has timed out may still arrive.
func (watchdogConn) Close() {}

func (n *node) serveWatchdog(req kmsg.Request, reply func(any)) {
	switch req := req.(type) {
	case *kmsg.DescribeQuorumRequest:
		q, leads := n.q.Quorum()
		reply(rpc.DescribeQuorum(req, q, leads))
	case *kmsg.BrokerHeartbeatRequest, *kmsg.AssignReplicasToDirsRequest:
		n.serveController(req, reply)
	default:
		n.tasks.Go(func() { reply(n.handle(req)) })
	}
}

// cutBrokers blocks replication between two brokers, but not their traffic to controllers. It blocks both directions:
// over a one-way cut TCP completes no handshake, whereas a lane would deliver every retry.
func (w *World) cutBrokers(from, to *node, d time.Duration) {
	for _, kind := range []string{copyKind, keepaliveKind} {
		w.block(route{from: from.id, to: to.id, kind: kind}, d)
		w.block(route{from: to.id, to: from.id, kind: kind}, d)
	}
}

// injectPartialFault requires writes to resume in time although the victim still sends heartbeats. Nothing may change
// afterwards, although preferred elections run all the time.
func (w *World) injectPartialFault() {
	const standing = 2 * time.Second
	w.awaitCalm()
	w.pass(time.Second) // for the first keepalives
	p := w.check.parts[0].newest
	victim, limit := w.node(p.Leader), 3*time.Second
	switch w.dice.IntN(3) {
	case 0:
		follower := p.Replicas[(slices.Index(p.Replicas, p.Leader)+1)%len(p.Replicas)]
		w.cutBrokers(w.node(follower), victim, time.Minute)
	case 1:
		for _, n := range w.nodes {
			w.cutBrokers(n, victim, time.Minute)
		}
	default:
		victim.faulty = true // checkpoints fail too
		victim.errfs.Set(errfs.Rule{Op: errfs.Write, Err: syscall.ENOSPC})
	}
	w.count.PartialFaults++
	w.pass(time.Second)
	w.requireCommits(limit - time.Second)
	for _, t := range w.check.parts {
		t.isrChanges = 0
	}
	w.requireCommits(standing)
	if s := victim.watchdog.State(); s.Handovers > 1 || s.Handovers == 1 && !s.HandedOver() {
		w.fail("node %d returned while its fault persisted", victim.id)
	}
	for _, t := range w.check.parts {
		if t.isrChanges > 0 || len(t.newest.ISR) < 2 {
			w.fail("%s: ISR %v after %d changes under a standing fault", t.name, t.newest.ISR, t.isrChanges)
		}
	}
}

// requireCommits lets time pass, in which every partition must commit records.
func (w *World) requireCommits(d time.Duration) {
	var ends []int64
	for _, t := range w.check.parts {
		ends = append(ends, t.end())
	}
	w.pass(d)
	for i, t := range w.check.parts {
		if t.end() == ends[i] {
			w.fail("%s commits nothing for %v: %s", t.name, d, w.illness())
		}
	}
}
