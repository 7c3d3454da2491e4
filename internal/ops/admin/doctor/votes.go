package doctor

import (
	"fmt"
	"slices"
	"strings"

	"weir/internal/ops/cli"
)

const autoJoinKey = "controller.quorum.auto.join.enable"

// voteless returns the controllers that are not voters: brokers that also have that role, and observers that are no brokers.
func (c *Cluster) voteless() (ids []int32) {
	if len(c.Quorum.Voters) == 0 || c.ControllersOnly {
		return nil
	}
	for _, b := range c.Brokers {
		if strings.Contains(c.Settings[b.ID]["process.roles"].Value, "controller") {
			ids = append(ids, b.ID)
		}
	}
	for _, id := range c.Quorum.Observers {
		if !slices.ContainsFunc(c.Brokers, func(b Broker) bool { return b.ID == id }) && c.Quorum.Voters[0].Directory != "" {
			ids = append(ids, id)
		}
	}
	return slices.DeleteFunc(ids, func(id int32) bool {
		return slices.ContainsFunc(c.Quorum.Voters, func(v Voter) bool { return v.ID == id })
	})
}

func votelessControllers(c *Cluster) (out []Finding) {
	var voters []int32
	for _, v := range c.Quorum.Voters {
		voters = append(voters, v.ID)
	}
	for _, id := range c.voteless() {
		role := "its process.roles include controller"
		if c.Settings[id] == nil {
			role = "it follows the quorum and is not registered as a broker"
		}
		f := Finding{
			Severity: Advice, Title: fmt.Sprintf("node %d has no vote", id),
			Why: fmt.Sprintf("%s, but the voters are %v, so the quorum survives the loss of %s",
				role, voters, cli.Count((len(voters)-1)/2, "controller")),
			Cures: []Cure{{What: fmt.Sprintf("if it is to vote, run weir metadata-quorum add-controller on node %d, "+
				"with its server.properties as --command-config, and --profile if it must log in", id)}},
		}
		if len(voters) == 2 {
			f.Severity = Risk
		}
		// A script waits for health before it replaces the next node. One that adds the vote itself waits before that.
		if c.Settings[id][autoJoinKey].Value == "true" {
			f.Nodes = []int32{id}
			f.Cures = []Cure{{What: "wait until it has copied the metadata; it then asks for its vote by itself"}}
		}
		out = append(out, f)
	}
	return out
}
