package peers

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/reach"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/standing"
	"weir/internal/node/network/peer"
)

const (
	// neighbours is how many other brokers a broker tries. Two tell whose fault a failure is, at a linear cost.
	neighbours = 2
	// maxNextLeaders is how many more it tries because a failover would make it their follower.
	maxNextLeaders = 8
	// relays is how many brokers add the reports of the dedicated controllers, which clients often cannot reach.
	relays = 3
)

// Quorum says where this node would look for the voters.
type Quorum struct {
	Voters    []int32
	Addresses func(voter int32) []string
	Bootstrap []string
}

// TryConnections opens a new connection to each voter and, on a broker, to some brokers. It runs only when a tool
// asks. With relay, the first brokers add what the dedicated controllers report.
func (d *Dialer) TryConnections(ctx context.Context, q Quorum, relay bool) []reach.Attempt {
	img, self := d.o.Image(), d.o.Node.NodeID
	var active []int32
	for b := range img.Brokers() {
		if b.Active() {
			active = append(active, b.ID)
		}
	}
	position := slices.Index(active, self)
	relay = relay && position >= 0 && position < relays
	var tasks []func() []reach.Attempt
	for _, id := range q.Voters {
		if id == self {
			continue
		}
		tasks = append(tasks, func() []reach.Attempt {
			return d.tryVoter(ctx, img, q, id, relay && !slices.Contains(active, id))
		})
	}
	if position >= 0 && len(active) > 1 {
		for _, id := range chooseBrokers(img, slices.Concat(active[position:], active[:position])) {
			tasks = append(tasks, func() []reach.Attempt { return []reach.Attempt{d.tryBroker(ctx, img, id)} })
		}
	}
	return gather(d.o.Clock, tasks, func(task func() []reach.Attempt) []reach.Attempt { return task() })
}

// chooseBrokers returns whom the first broker of a ring tries: itself, its neighbours, and those from which it does
// not fetch now, but would after a leader's failure.
func chooseBrokers(img *image.Image, ring []int32) []int32 {
	self := ring[0]
	isLeader, isNextLeader := map[int32]bool{}, map[int32]bool{}
	for _, p := range img.PartitionsOn(self) {
		if p.Leader == self || !slices.Contains(p.ISR, self) {
			continue
		}
		isLeader[p.Leader] = true
		isNextLeader[standing.NextLeader(img, p)] = true
	}
	near := min(1+neighbours, len(ring))
	far := slices.DeleteFunc(slices.Clone(ring[near:]), func(id int32) bool {
		return isLeader[id] || !isNextLeader[id]
	})
	return slices.Concat(ring[:near], far[:min(len(far), maxNextLeaders)])
}

func (d *Dialer) tryBroker(ctx context.Context, img *image.Image, id int32) reach.Attempt {
	to := destination{role: reach.Broker, node: id, addresses: d.Addresses(id)}
	if b, ok := img.Broker(id); ok {
		to.incarnation = b.Incarnation
	}
	if id == d.o.Node.NodeID {
		return d.newAttempt(to, d.tryOwnListener(ctx, to))
	}
	return d.newAttempt(to, d.tryConnection(ctx, to))
}

func (d *Dialer) tryVoter(ctx context.Context, img *image.Image, q Quorum, id int32, relay bool) []reach.Attempt {
	to := destination{role: reach.Controller, node: id, addresses: q.Addresses(id)}
	if c, ok := img.Controller(id); ok {
		to.incarnation = c.Incarnation
	}
	attempt := d.newAttempt(to, d.tryConnection(ctx, to))
	if attempt.Outcome.Failed() {
		attempt.ViaBootstrap = d.searchBootstrap(ctx, q, to)
	}
	if relay && attempt.Outcome == reach.Connected {
		return append(d.readAttempts(ctx, to), attempt)
	}
	return []reach.Attempt{attempt}
}

// searchBootstrap reports whether a voter may be at a bootstrap server's address, where an election would look next.
func (d *Dialer) searchBootstrap(ctx context.Context, q Quorum, voter destination) bool {
	others := slices.Clone(q.Bootstrap)
	for _, id := range q.Voters {
		known := q.Addresses(id)
		others = slices.DeleteFunc(others, func(address string) bool { return slices.Contains(known, address) })
	}
	verdicts := gather(d.o.Clock, others, func(address string) []verdict {
		to := voter
		to.addresses = []string{address}
		return []verdict{d.tryConnection(ctx, to)}
	})
	return slices.ContainsFunc(verdicts, func(v verdict) bool { return !v.outcome.Failed() })
}

// readAttempts returns a controller's own report, or nothing if it does not give one in time.
func (d *Dialer) readAttempts(ctx context.Context, from destination) []reach.Attempt {
	ctx, cancel := clock.WithTimeout(ctx, d.o.Clock, connectionTrialTimeout+time.Second)
	defer cancel()
	c := peer.New(d.trialOptions(from))
	defer c.Close()
	var attempts []reach.Attempt
	res, err := c.Do(ctx, reach.NewRequest(from.node))
	if configs, ok := res.(*kmsg.DescribeConfigsResponse); ok {
		attempts, err = reach.Read(configs)
	}
	if err != nil {
		d.o.Logger.Debug("cannot ask a controller for its new connections", "controller", from.node, "err", err)
	}
	return attempts
}

func (d *Dialer) newAttempt(to destination, v verdict) reach.Attempt {
	link := reach.Link{From: d.o.Node.NodeID, To: to.node, Role: to.role}
	return reach.Attempt{Link: link, Outcome: v.outcome, Cause: v.cause}
}
