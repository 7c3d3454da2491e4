package bench

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// joinGroups has all members of many groups join at the same time.
func joinGroups(b *Bench) func() {
	groups, size, round := amount(b, 100, 3), amount(b, 10, 3), 0
	b.coordinator(ofGroups, "any")
	return func() {
		round++
		before := b.cpu()
		took := timed(func() { b.gather(fmt.Sprint("round-", round), groups, size) })
		b.put(figure{Name: "Time until all are stable", Unit: "s", goal: 1}, took)
		b.put(figure{Name: cpuRow, Unit: "s"}, b.cpu()-before)
	}
}

// committers is how many clients commit at the same time, each waiting for its response.
const committers = 50

func commitOffsets(b *Bench) func() {
	tp, n := b.keptTopic(1, 1), volume(b, 60_000, 200)
	b.coordinator(ofGroups, "any")
	return func() {
		var took float64
		c := b.meter(func() { took = timed(func() { b.commitAll(tp.name, n) }) })
		b.put(figure{Name: rateRow, Unit: "commits/s", More: true}, float64(n)/took)
		b.put(figure{Name: cpuRow, Unit: "s per 100,000", goal: 0.4}, c.seconds*100_000/float64(n))
		b.putPerRequest(c, int64(n))
	}
}

// commitAll commits n offsets, each in its own request.
func (b *Bench) commitAll(topic string, n int) {
	b.Helper()
	b.spread(committers, func(client int, c *conn) error {
		for i := range n / committers {
			if err := c.commit(fmt.Sprint("committer-", client), topic, int64(i)); err != nil {
				return err
			}
		}
		return nil
	})
}

// spread runs work for so many clients at the same time, each with a connection to the coordinator of "any", which is the
// only one in a cluster of one or with one partition of offsets.
func (b *Bench) spread(clients int, work func(client int, c *conn) error) {
	b.Helper()
	addr := b.coordinator(ofGroups, "any")
	errs := make([]error, clients)
	var wg sync.WaitGroup
	for i := range clients {
		wg.Go(func() {
			c, err := dial(addr)
			if err != nil {
				errs[i] = err
				return
			}
			defer c.close()
			errs[i] = work(i, c)
		})
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		b.Fatal(err)
	}
}

// gathering is a group whose members come one by one; done is closed when all have their part in one generation.
type gathering struct {
	name string
	size int
	done chan struct{}

	mu         sync.Mutex
	generation int32 // that the leader has seen complete
	synced     map[int32]int
}

// heartbeats is how often a member asks whether the group rebalances. It is far shorter than that of clients (3 s), so that
// what is measured is the coordinator.
const heartbeats = 20 * time.Millisecond

// gather has all members of all groups join at once and returns when each group is complete and stable.
func (b *Bench) gather(round string, groups, size int) {
	b.Helper()
	all := make([]*gathering, groups)
	for i := range all {
		all[i] = &gathering{name: fmt.Sprintf("%s-%d", round, i), size: size, done: make(chan struct{}), synced: map[int32]int{}}
	}
	var joined atomic.Int64
	b.spread(groups*size, func(i int, c *conn) error {
		defer joined.Add(1)
		return (&attendant{g: all[i%groups], conn: c}).attend()
	})
	if n := joined.Load(); n != int64(groups*size) {
		b.Fatalf("%d members of %d", n, groups*size)
	}
}

// attendant is a member of a gathering.
type attendant struct {
	*conn
	g  *gathering
	id string
}

// attend joins, and joins again whenever the group rebalances, until it is complete.
func (a *attendant) attend() error {
	for {
		generation, err := a.join()
		if err == nil {
			err = a.stay(generation)
		}
		if !errors.Is(err, kerr.RebalanceInProgress) {
			return err
		}
	}
}

// join goes through one rebalance; the leader gives each member nothing but its id.
func (a *attendant) join() (generation int32, err error) {
	req, resp := kmsg.NewJoinGroupRequest(), kmsg.NewJoinGroupResponse()
	req.Version, req.Group, req.ProtocolType = joinGroupVersion, a.g.name, "consumer"
	req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = 45_000, 300_000
	protocol := kmsg.NewJoinGroupRequestProtocol()
	protocol.Name, protocol.Metadata = "range", make([]byte, 32)
	req.Protocols = append(req.Protocols, protocol)
	for {
		req.MemberID = a.id
		err := a.insist(&req, &resp, func() int16 { return resp.ErrorCode })
		a.id = resp.MemberID
		if err == nil {
			break
		}
		if !errors.Is(err, kerr.MemberIDRequired) {
			return 0, err
		}
	}
	sync, synced := kmsg.NewSyncGroupRequest(), kmsg.NewSyncGroupResponse()
	sync.Version, sync.Group, sync.Generation, sync.MemberID = syncGroupVersion, a.g.name, resp.Generation, a.id
	sync.ProtocolType, sync.Protocol = resp.ProtocolType, resp.Protocol
	for _, m := range resp.Members {
		part := kmsg.NewSyncGroupRequestGroupAssignment()
		part.MemberID, part.MemberAssignment = m.MemberID, []byte(m.MemberID)
		sync.GroupAssignment = append(sync.GroupAssignment, part)
	}
	if err := a.insist(&sync, &synced, func() int16 { return synced.ErrorCode }); err != nil {
		return 0, err
	}
	if string(synced.MemberAssignment) != a.id {
		return 0, fmt.Errorf("%s of %s got the part of %q", a.id, a.g.name, synced.MemberAssignment)
	}
	a.g.has(resp.Generation, len(resp.Members) == a.g.size)
	return resp.Generation, nil
}

// has notes that one more member has its part in a generation, which the leader may know to be complete.
func (g *gathering) has(generation int32, complete bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.synced[generation]++
	if complete {
		g.generation = generation
	}
	if g.generation != 0 && g.synced[g.generation] == g.size {
		close(g.done)
		g.generation = 0
	}
}

// stay sends heartbeats until the group is complete, or rebalances.
func (a *attendant) stay(generation int32) error {
	req, resp := kmsg.NewHeartbeatRequest(), kmsg.NewHeartbeatResponse()
	req.Version, req.Group, req.Generation, req.MemberID = heartbeatVersion, a.g.name, generation, a.id
	tick := time.NewTicker(heartbeats)
	defer tick.Stop()
	for {
		select {
		case <-a.g.done:
			return nil
		case <-tick.C:
		}
		if err := a.insist(&req, &resp, func() int16 { return resp.ErrorCode }); err != nil {
			return err
		}
	}
}
