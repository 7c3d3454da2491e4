package doctor

import (
	"slices"
	"testing"
)

func TestClusterIsUnhealthyUntilAReplacementVotes(t *testing.T) {
	isHealthy := func(c *Cluster) bool { return !slices.ContainsFunc(Check(c), Finding.Unhealthy) }
	c := healthy()
	c.Quorum.Leader = 2
	c.setBroker("process.roles", "broker,controller", true)
	c.Quorum.Voters[0].Reformatted = true
	if isHealthy(c) {
		t.Error("a lost disk that has only just fetched counts as a voter")
	}
	c.Quorum.Voters = c.Quorum.Voters[1:]
	if !isHealthy(c) {
		t.Error("a script that adds the vote after the health check would wait forever")
	}
	c.Settings[1][autoJoinKey] = Setting{Value: "true"}
	if isHealthy(c) {
		t.Error("the next node would be replaced while only two vote")
	}
}
