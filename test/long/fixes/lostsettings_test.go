package fixes

import (
	"testing"

	"weir/test/harness/advice"
	"weir/test/harness/testnode"
)

func TestRemovedSettings(t *testing.T) {
	r := advice.Start(t, testnode.ClusterOptions{Members: advice.Brokers(2)})
	r.Topic("t", "1:2")
	for _, cause := range []string{
		"weir topic set $S t retention.ms=30d && weir topic unset $S t retention.ms --yes",
		"weir topic set $S t retention.ms=7d --yes && weir topic unset $S t retention.ms --yes && " +
			"weir cluster set $S log.retention.ms=30d --yes && weir cluster unset $S log.retention.ms --yes",
		"weir cluster set $S log.retention.ms=90d --broker 2 --yes && " +
			"weir cluster unset $S log.retention.ms --broker 2 --yes",
	} {
		r.Run(cause)
		r.Follow(advice.Step{Finding: "a removed setting will let t", Fix: "restore the former settings"})
	}
}
