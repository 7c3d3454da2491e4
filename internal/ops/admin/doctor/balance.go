package doctor

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/moving"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

func (r *reader) readBalancing(ctx context.Context) error {
	req := client.ConfigsRequest(nil, client.Resource{Type: brokerEntity})
	res, err := client.SendWhole[*kmsg.DescribeConfigsResponse](ctx, r.Client, "describeConfigs", r.source(), req)
	if err != nil {
		return err
	}
	defaults := map[string]string{}
	for _, c := range res.Resources[0].Configs {
		defaults[c.Name] = ""
	}
	r.MoveLedger, err = moving.Read(defaults)
	r.Balancing = r.MoveLedger.RunRecord
	return err
}

func unfinishedBalancing(c *Cluster) []Finding {
	j, command := c.Balancing, "weir rebalance"
	if j.Empty() {
		return nil
	}
	if len(j.Leaving) > 0 {
		command = "weir decommission " + cli.Join(j.Leaving, " ")
	}
	f := Finding{
		Severity: Advice,
		Title:    command + " is running or was killed",
		Why: fmt.Sprintf("its current batch has %s, and its throttles stay until it ends",
			cli.Count(len(j.Moves), "move")),
		Cures: []Cure{
			{What: "resume it, if it no longer runs", Command: command + " --execute " + c.ConnectFlags},
			{What: "or cancel it", Cost: "unfinished copies are discarded", Command: command + " --cancel " + c.ConnectFlags},
		},
	}
	if j.OwnedBy(balance.Controller) {
		f.Title, f.Cures[0] = "the controller is balancing the cluster", Cure{What: "wait for it to finish"}
	}
	return []Finding{f}
}

// minEvenShare is the number of replicas per broker below which an empty broker is no cause for advice.
const minEvenShare = 5

func emptyBrokers(c *Cluster) []Finding {
	held, total := map[int32]bool{}, 0
	c.EachPartition(func(_ Topic, p Partition) {
		for _, id := range p.Replicas {
			held[id] = true
			total++
		}
	})
	var empty []int32
	for _, b := range c.Brokers {
		if b.Alive() && !held[b.ID] && slices.ContainsFunc(b.Dirs, func(d Dir) bool { return !d.Cordoned }) {
			empty = append(empty, b.ID)
		}
	}
	if len(empty) == 0 || total < minEvenShare*len(c.Brokers) || !c.Balancing.Empty() || len(c.ListDrained()) > 0 {
		return nil
	}
	return []Finding{{
		Severity: Advice,
		Title:    "brokers without replicas: " + some(empty),
		Why:      "existing partitions stay where they are when a broker joins, unless weir.auto.balance.enable is set",
		Cures:    []Cure{{What: "review a plan, then add --execute", Command: "weir rebalance " + c.ConnectFlags}},
	}}
}

// cordonedBrokers reports brokers that a decommission has emptied and that were then neither removed nor put back to use.
func cordonedBrokers(c *Cluster) []Finding {
	var out []Finding
	for _, b := range c.Brokers {
		cordoned := len(b.Dirs) > 0 && !slices.ContainsFunc(b.Dirs, func(d Dir) bool { return !d.Cordoned })
		if !b.Alive() || !cordoned || !c.Balancing.Empty() || c.hasReplicas(b.ID) {
			continue
		}
		out = append(out, Finding{
			Severity: Advice,
			Title:    fmt.Sprintf("broker %d is cordoned and empty", b.ID),
			Why:      "it gets no replicas while cordoned.log.dirs covers all its directories, as after weir decommission",
			Cures: []Cure{
				{What: "to remove it, stop it and then unregister it",
					Command: fmt.Sprintf("weir cluster unregister %s --id %d", c.ConnectFlags, b.ID)},
				{What: "or lift the cordon, also in its file if it is set there, and run weir rebalance",
					Command: c.unset("brokers", fmt.Sprint(b.ID), []string{"cordoned.log.dirs"})},
			},
		})
	}
	return out
}
