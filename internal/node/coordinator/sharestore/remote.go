package sharestore

import (
	"slices"
	"strconv"

	"weir/internal/common/base/clock"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/sharestate"
)

const (
	// lanes is the number of connections to one broker. A request names one group and waits for a commit,
	// so groups are spread over several connections.
	lanes = 4
	// maxRows bounds the share partitions of one request.
	maxRows = 1000
)

func (c *Client) connect(node int32) coordinator.Node {
	return c.o.Connect(node, "broker-"+strconv.Itoa(int(c.o.NodeID))+"-share-state")
}

// deliver sends one request, for the oldest waiting call and all that fit in with it, and returns the other calls.
func (c *Client) deliver(n coordinator.Node, waiting []*call) (later []*call) {
	if waiting = c.dropEnded(waiting); len(waiting) == 0 {
		return nil
	}
	reqs, sent, later := nextRequest(waiting)
	// The coordinator responds within its own write timeout unless it is gone.
	ctx, cancel := clock.WithTimeout(c.life, c.o.Clock, min(2*c.o.Config.WriteTimeout, c.o.RetryFor))
	defer cancel()
	res, err := n.Do(ctx, sharestate.BuildRequest(reqs))
	if err != nil {
		for _, k := range waiting { // the others too: their coordinator may be elsewhere by now
			k.settle(unavailable("The share coordinator cannot be reached: " + err.Error()))
		}
		return nil
	}
	results := sharestate.SplitResponse(reqs[0].Key.Group, res)
	for _, k := range sent {
		r, ok := results[k.request.Key]
		if !ok {
			r = unavailable("The share coordinator's response lacks the partition.")
		}
		k.settle(r)
	}
	return later
}

// dropEnded fails the calls that were canceled or have run out of time behind other requests, and returns the rest.
func (c *Client) dropEnded(waiting []*call) []*call {
	now := c.o.Clock.Now()
	return slices.DeleteFunc(waiting, func(k *call) bool {
		ended := k.abandoned() || now.After(k.deadline)
		if ended {
			k.done(unavailable("The call ended while it waited for earlier requests to the share coordinator."))
		}
		return ended
	})
}

// nextRequest selects the calls with the operation and group of the first. A response has one row for each
// share partition, so writes to the same one are combined, and other repeats wait.
func nextRequest(waiting []*call) (reqs []sharestate.Request, sent, later []*call) {
	const deferred = -1 // an earlier call for the share partition waits, and must not be overtaken
	first := &waiting[0].request
	rows := map[sharestate.Key]int{}
	for _, k := range waiting {
		r := &k.request
		i, seen := rows[r.Key]
		switch {
		case !seen && r.Op == first.Op && r.Key.Group == first.Key.Group && len(reqs) < maxRows:
			rows[r.Key] = len(reqs)
			reqs, sent = append(reqs, *r), append(sent, k)
		case seen && i != deferred && reqs[i].Absorb(r):
			sent = append(sent, k)
		default:
			rows[r.Key], later = deferred, append(later, k)
		}
	}
	return reqs, sent, later
}
