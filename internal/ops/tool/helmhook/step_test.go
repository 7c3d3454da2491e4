package helmhook

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/ops/admin/client"
)

// newCluster makes a pod of each word, such as old:up. Each has a replica of orders-0, which needs two in sync.
func newCluster(words string) cluster {
	c, orders := cluster{revision: "new"}, client.Partition{Topic: "orders"}
	for id, word := range strings.Fields(words) {
		revision, state, _ := strings.Cut(word, ":")
		p := pod{id: int32(id), name: fmt.Sprint("weir-", id), revision: revision, problem: state, ready: state == "up" || state == "blocked"}
		if state != "down" && state != "blocked" {
			p.node = &node{
				inSync: state == "up", hasLeader: state != "alone", partitions: 1,
				hosts: map[client.Partition]bool{orders: true}, leads: map[client.Partition]isr{},
			}
		}
		c.pods = append(c.pods, p)
	}
	c.voters = min(3, len(c.pods))
	if members, need := filter(c.pods, pod.inSync), min(2, len(c.pods)); len(members) > 0 {
		members[0].node.leads[orders] = isr{len(c.pods), len(members), len(members) == need, len(members) < need}
	}
	return c
}

// with adds a partition, whose first host leads it.
func (c cluster) with(topic string, state isr, hosts ...int) cluster {
	name := client.Partition{Topic: topic}
	for _, id := range hosts {
		c.pods[id].node.hosts[name] = true
	}
	c.pods[hosts[0]].node.leads[name] = state
	return c
}

func TestNextStep(t *testing.T) {
	atMin := isr{replicas: 3, size: 2, atMin: true}
	for name, c := range map[string]struct {
		cluster cluster
		want    string
	}{
		"healthy":                        {newCluster("old:up old:up old:up"), "evict [weir-2]"},
		"done":                           {newCluster("new:up new:up new:up"), "finish"},
		"last pod catches up":            {newCluster("new:behind new:up new:up"), "wait"},
		"pod is being deleted":           {newCluster(":down old:up old:up"), "wait"},
		"broken pod goes first":          {newCluster("old:down old:up old:up"), "repair [weir-0]"},
		"it stays down":                  {newCluster("new:down old:up old:up"), "wait [] not healthy: weir-0 (down)"},
		"bad revision does not spread":   {newCluster("old:up old:up old:up old:up new:down"), "wait"},
		"nor to a pod that crashed":      {newCluster("old:down old:up new:down"), "wait"},
		"nor once the quorum is lost":    {newCluster("old:down old:alone new:down"), "wait"},
		"nor if it runs but cannot join": {newCluster("old:down old:up new:alone"), "wait"},
		"rollback while another is down": {newCluster("new:down new:up bad:down"), "repair [weir-2]"},
		"all down":                       {newCluster("old:down old:down old:down"), "repair [weir-0 weir-1 weir-2]"},
		"voters cannot find each other":  {newCluster("old:alone old:alone new:alone"), "repair [weir-1]"},
		"network policy":                 {newCluster("old:down old:blocked old:blocked"), "wait"},
		"outside every ISR":              {newCluster("old:up old:behind old:up"), "repair [weir-1]"},
		"needed for the quorum":          {newCluster("new:down old:behind new:up"), "1 of 3 controllers would be left"},
		"needed as a leader": {newCluster("old:up old:behind old:up").with("a", atMin, 1, 0, 2),
			"would refuse writes"},
		"either may be the member": {newCluster("old:up old:behind old:behind").with("a", atMin, 0, 1, 2),
			"would refuse writes"},
		"replica on a removed broker": {newCluster("old:up old:up old:up").with("a", atMin, 0, 2),
			"would refuse writes"},
		"one replica": {newCluster("old:up old:up old:up").with("a", isr{1, 1, true, false}, 2), "evict [weir-2]"},
		"one node":    {newCluster("old:up"), "evict [weir-0]"},
	} {
		s := c.cluster.nextStep()
		if got := fmt.Sprintf("%s %v %s", []string{"wait", "evict", "repair", "finish"}[s.action], s.pods, s.reason); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestUnavoidablePauses(t *testing.T) {
	for words, want := range map[string]int{"old:up": 2, "old:up old:up old:up": 0} {
		c := newCluster(words)
		if got := c.unavoidablePauses(c.pods[0]); len(got) != want {
			t.Errorf("%s: %q", words, got)
		}
	}
}

func TestScaleDown(t *testing.T) {
	withFourth := func(n *node, partitions int) cluster {
		c := newCluster("old:up old:up old:up")
		for _, p := range c.pods {
			p.node.partitions = partitions
		}
		c.pods = append(c.pods, pod{id: 3, name: "weir-3", node: n})
		return c
	}
	for name, c := range map[string]struct {
		cluster cluster
		refused bool
	}{
		"has replicas":                {newCluster("old:up old:up old:up old:up"), true},
		"down, with replicas":         {newCluster("old:up old:up old:up old:down"), true},
		"down, with the only replica": {withFourth(nil, 2), true},
		"has not loaded its logs":     {withFourth(&node{}, 2), true},
		"failed directory":            {withFourth(&node{inSync: true, offline: 1}, 1), true},
		"empty":                       {withFourth(&node{inSync: true}, 1), false},
		"never started":               {withFourth(nil, 1), false},
	} {
		err := c.cluster.checkScaleDown(3, "prod")
		const advice = "-n prod exec -it weir-0 -- weir decommission 3 --execute"
		if (err != nil) != c.refused || c.refused && !strings.Contains(err.Error(), advice) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
