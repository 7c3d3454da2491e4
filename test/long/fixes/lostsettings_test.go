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
		r.Follow(advice.Step{Finding: "removed setting keeps the records of t", Fix: "restore the former settings"})
	}
}

func TestRetentionThatNoFileHasAnyMore(t *testing.T) {
	const finding = "which none of them shows"
	longer := map[string]string{"log.retention.hours": "-1", "log.cleaner.delete.retention.ms": "999999999"}
	for key, step := range map[string]advice.Step{
		"log.retention.hours":             {Finding: finding, Fix: "store the value that is in force"},
		"log.cleaner.delete.retention.ms": {Finding: finding, Fix: "or store the shorter one"},
	} {
		t.Run(key, func(t *testing.T) {
			props := map[string]string{key: longer[key]}
			r := advice.Start(t, testnode.ClusterOptions{Members: advice.Brokers(1), Props: props})
			r.Topic("t", "1")
			r.Node(1).UnsetProp(t, key)
			r.Node(1).Restart(t)
			r.Follow(step)
		})
	}
}
