package doctor

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/common/protocol/reach"
	"weir/internal/ops/admin"
)

// tryAll gives a cluster the attempts that its nodes would make. fails chooses those with the outcome.
func tryAll(c *Cluster, role reach.Role, outcome reach.Outcome, fails func(from, to int32) bool) {
	c.Connections = Connections{}
	try := func(from, to int32, at reach.Role) {
		a := reach.Attempt{Link: reach.Link{From: from, To: to, Role: at}, Outcome: reach.Connected}
		if at == role && from != to && fails(from, to) {
			a.Outcome, a.Cause = outcome, fmt.Sprintf("node %d at 127.0.1.%[1]d:9093: failed", to)
		}
		c.Connections[a.Link] = a
	}
	for i, b := range c.Brokers {
		for _, v := range c.Quorum.Voters {
			if v.ID != b.ID {
				try(b.ID, v.ID, reach.Controller)
			}
		}
		for step := range 3 {
			try(b.ID, c.Brokers[(i+step)%len(c.Brokers)].ID, reach.Broker)
		}
	}
}

func failTo(ids ...int32) func(from, to int32) bool {
	return func(_, to int32) bool { return slices.Contains(ids, to) }
}

func failFrom(ids ...int32) func(from, to int32) bool {
	return func(from, _ int32) bool { return slices.Contains(ids, from) }
}

func listUnsafe(c *Cluster) (ids []int32) {
	for _, b := range c.Brokers {
		if len(c.RisksWithout(b.ID)) > 0 {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// grow adds brokers that are no voters, and makes the first partition the only one, with these replicas.
func grow(c *Cluster, brokers int32, replicas ...int32) {
	for id := int32(4); id <= brokers; id++ {
		c.Brokers = append(c.Brokers, Broker{ID: id, State: admin.Up})
	}
	c.Topics[0].Partitions = []Partition{{Topic: "t", Leader: replicas[0], Replicas: replicas, InSync: replicas}}
}

func TestOnlyAStopThatNeedsAFailingConnectionIsRefused(t *testing.T) {
	weak := func(c *Cluster) { c.Topics[0].MinInSync = 1 }
	large := func(c *Cluster) { grow(c, 20, 5, 10, 15) }
	for name, x := range map[string]struct {
		prepare func(*Cluster)
		role    reach.Role
		fails   func(from, to int32) bool
		unsafe  []int32
	}{
		"nothing fails":                  {nil, reach.Controller, failTo(), nil},
		"both followers' addresses":      {nil, reach.Controller, failTo(2, 3), []int32{1}},
		"one follower's address":         {nil, reach.Controller, failTo(3), []int32{1}},
		"the leader's own address":       {nil, reach.Controller, failTo(1), nil},
		"the leader's own password":      {nil, reach.Controller, failFrom(1), nil},
		"a broker's password for voters": {large, reach.Controller, failFrom(7), []int32{1}},
		"every broker's password":        {nil, reach.Broker, failFrom(1, 2, 3), []int32{1, 2, 3}},
		"one broker's password":          {nil, reach.Broker, failFrom(3), []int32{1}},
		"one replica is enough":          {weak, reach.Broker, failFrom(3), nil},
		"an untried pair, by the source": {large, reach.Broker, failFrom(15), []int32{5}},
		"an untried pair, by the target": {large, reach.Broker, failTo(10), []int32{5}},
		"brokers without the partition":  {large, reach.Broker, failFrom(8, 9), nil},
		"one voter of five": {func(c *Cluster) {
			grow(c, 5, 1, 2, 3)
			c.Quorum.Voters = append(c.Quorum.Voters, Voter{ID: 4, Seen: c.Now}, Voter{ID: 5, Seen: c.Now})
		}, reach.Controller, failTo(5), nil},
	} {
		c := healthy()
		if x.prepare != nil {
			x.prepare(c)
		}
		tryAll(c, x.role, reach.Rejected, x.fails)
		if got := listUnsafe(c); !slices.Equal(got, x.unsafe) {
			t.Errorf("%s: refused %v, want %v", name, got, x.unsafe)
		}
	}
}

func TestFailingConnectionsAreOneRiskThatLeavesTheClusterHealthy(t *testing.T) {
	c := healthy()
	tryAll(c, reach.Controller, reach.BadAddress, failTo(2, 3))
	found := Check(c)
	if len(found) != 1 || found[0].Title != "nodes 1, 2, 3 cannot open new connections to controllers 2, 3" ||
		!strings.Contains(found[0].Why, "127.0.1.3:9093") || found[0].Severity != Risk || found[0].Unhealthy() {
		t.Errorf("found %+v", found)
	}
	for link, a := range c.Connections {
		a.ViaBootstrap = true
		c.Connections[link] = a
	}
	if len(Check(c)) != 1 || listUnsafe(c) != nil {
		t.Errorf("with voters among the bootstrap servers: found %+v, refused %v", Check(c), listUnsafe(c))
	}
}

func TestNodeThatFailsInBothDirectionsIsNamed(t *testing.T) {
	const atIt, byIt = "nodes 1, 2 cannot authenticate with broker 3", "node 3 cannot authenticate with brokers 1, 2"
	for want, fails := range map[string]func(from, to int32) bool{
		atIt + "; " + byIt: func(from, to int32) bool { return from == 3 || to == 3 },
		atIt:               failTo(3),
		byIt:               failFrom(3),
		"nodes 1, 2, 3 cannot authenticate with brokers 1, 2, 3": failFrom(1, 2, 3),
	} {
		c := healthy()
		tryAll(c, reach.Broker, reach.Rejected, fails)
		var titles []string
		for _, f := range failingConnections(c) {
			titles = append(titles, f.Title)
		}
		if got := strings.Join(titles, "; "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestFailuresAtStoppedRestartingOrCrowdedPeersDoNotCount(t *testing.T) {
	c := healthy()
	attempts := func(role reach.Role, outcome reach.Outcome, ids ...int32) Connections {
		tryAll(c, role, outcome, failTo(ids...))
		return c.Connections
	}
	if attempts(reach.Broker, reach.BadAddress, 3).confirm(attempts(reach.Broker, reach.BadAddress)).hasFailure() {
		t.Error("a single failure counts")
	}
	timeouts := func() Connections { return attempts(reach.Broker, reach.NoResponse, 3) }
	if !timeouts().confirm(timeouts()).hasFailure() {
		t.Error("a firewall does not count")
	}
	crowded := timeouts()
	delete(crowded, reach.Link{From: 3, To: 3, Role: reach.Broker})
	if crowded.confirm(timeouts()).hasFailure() {
		t.Error("a full backlog counts")
	}
	c.Brokers[2].State, c.Quorum.Voters[2].Seen = admin.Silent, c.Now.Add(-time.Hour)
	for _, role := range []reach.Role{reach.Broker, reach.Controller} {
		if c.keepRunning(attempts(role, reach.BadAddress, 3)).hasFailure() {
			t.Errorf("a stopped %s counts", role)
		}
	}
}

func TestOnlyAFailedConnectionToAControllerPointsToTheListOfVoters(t *testing.T) {
	for role, want := range map[reach.Role]bool{reach.Controller: true, reach.Broker: false} {
		link := reach.Link{From: 3, To: 2, Role: role}
		f := explainConnections([]reach.Attempt{{Link: link, Outcome: reach.NoResponse}})
		if strings.Contains(f.Cures[1].What, "controller.quorum.voters of node 3") != want {
			t.Errorf("%s: %+v", role, f.Cures)
		}
	}
}
