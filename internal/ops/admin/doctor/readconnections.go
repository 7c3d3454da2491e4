package doctor

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/reach"
	"weir/internal/ops/admin/client"
)

// Connections are the nodes' attempts to open new connections to running nodes.
type Connections map[reach.Link]reach.Attempt

// readConnections has the nodes open new connections. A peer that stops or restarts fails them too, so a failure
// counts only if the peer then shows that it runs, and a second attempt fails as well.
func (r *reader) readConnections(ctx context.Context) error {
	unread := map[int32]error{}
	first := r.askForConnections(ctx, unread)
	var err error
	r.Connections, err = r.recheckFailures(ctx, first, unread)
	for _, id := range slices.Sorted(maps.Keys(unread)) {
		r.skip(fmt.Sprintf("the new connections of broker %d", id), unread[id])
	}
	return err
}

func (r *reader) recheckFailures(ctx context.Context, first Connections, unread map[int32]error) (Connections, error) {
	if !first.hasFailure() {
		return first, nil
	}
	later := r.copyBrokers()
	later.ID = r.ID
	later.probe(ctx)
	if err := later.watchVoters(ctx); err != nil {
		return nil, err
	}
	first = later.keepRunning(first)
	if !first.hasFailure() {
		return first, nil
	}
	clock.Sleep(ctx, clock.System{}, reach.RetryAfter)
	second := later.askForConnections(ctx, unread)
	return second.confirm(first), nil
}

// askForConnections asks all brokers at once, since each may wait for a peer that does not respond.
// It adds those that give no report to unread.
func (r *reader) askForConnections(ctx context.Context, unread map[int32]error) Connections {
	const maxAtOnce = 64
	living := r.Living()
	reports, errs := make([][]reach.Attempt, len(living)), make([]error, len(living))
	clock.All(clock.System{}, len(living), maxAtOnce, func(i int) {
		reports[i], errs[i] = readAttempts(ctx, r.Client, living[i])
	})
	all := Connections{}
	for i, report := range reports {
		if errs[i] != nil {
			unread[living[i]] = errs[i]
		}
		for _, a := range report {
			all[a.Link] = a
		}
	}
	return r.keepRunning(all)
}

func readAttempts(ctx context.Context, c *client.Client, id int32) ([]reach.Attempt, error) {
	resp, err := client.SendTo[*kmsg.DescribeConfigsResponse](ctx, c, "describeConfigs", id, reach.NewRequest(id))
	var attempts []reach.Attempt
	if err == nil {
		attempts, err = reach.Read(resp)
	}
	if client.IsUnauthorized(err) { // so are the broker's settings, which is reported
		return nil, nil
	}
	return attempts, err
}

// keepRunning deletes the attempts at nodes that are down or catching up, and returns the rest.
func (c *Cluster) keepRunning(all Connections) Connections {
	voters := c.workingVoters()
	maps.DeleteFunc(all, func(link reach.Link, _ reach.Attempt) bool {
		if link.Role == reach.Controller {
			return !slices.Contains(voters, link.To)
		}
		return !c.Alive(link.To)
	})
	return all
}

// workingVoters returns the voters that follow the quorum and have caught up.
func (c *Cluster) workingVoters() []int32 {
	failing := slices.Concat(c.deadVoters(), c.laggingVoters())
	var ids []int32
	for _, v := range c.Quorum.Voters {
		if !slices.Contains(failing, v) {
			ids = append(ids, v.ID)
		}
	}
	return ids
}

func (all Connections) hasFailure() bool {
	for _, a := range all {
		if a.Outcome.Failed() {
			return true
		}
	}
	return false
}

// confirm keeps only the failures that the earlier attempts had too. A broker whose backlog is full of clients drops
// packets as a firewall does, so a timeout there also needs a node that got through, if only the broker itself.
func (all Connections) confirm(earlier Connections) Connections {
	accepts := map[int32]bool{}
	for link, a := range all {
		if link.Role == reach.Broker && a.Outcome == reach.Connected {
			accepts[link.To] = true
		}
	}
	for link, a := range all {
		crowded := a.Outcome == reach.NoResponse && link.Role == reach.Broker && !accepts[link.To]
		if a.Outcome.Failed() && (crowded || !earlier[link].Outcome.Failed()) {
			all[link] = reach.Attempt{Link: link, Outcome: reach.Unknown}
		}
	}
	return all
}
