package quorum

import (
	"fmt"
	"math"
	"testing"
	"time"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/controller"
	"weir/internal/node/metadata/metalog"
)

// The controller and the metadata log add these to the time. An overflow makes "never" due at once, again and again.
func TestLongestMetadataIntervalsStayInTheFuture(t *testing.T) {
	for key, millis := range map[string]func(*config.Static) int64{
		"unclean.leader.election.interval.ms":     uncleanEvery,
		"leader.imbalance.check.interval.seconds": rebalanceEvery,
		"internal.metadata.delete.delay.millis":   func(s *config.Static) int64 { return metalog.Options{}.WithSettings(s).Limits.DeleteDelayMs },
	} {
		const node = "process.roles=broker\nnode.id=1\ncontroller.listener.names=CONTROLLER\ncontroller.quorum.voters=2@127.0.0.1:9093\n"
		s, _, err := config.Load("server.properties", fmt.Appendf(nil, "%s%s=%d\n", node, key, int64(math.MaxInt64)), nil)
		if err != nil {
			t.Fatal(err)
		}
		if d := time.Duration(millis(s)) * time.Millisecond; d < 365*24*time.Hour {
			t.Errorf("%s is due after %v", key, d)
		}
	}
}

func TestBalancerRecordsAreNotReportedAsMistypedKeys(t *testing.T) {
	stall := balance.Stall{ID: balance.ID{Topic: "t"}, Purpose: balance.EveningOut}
	for _, e := range append(balance.RunRecord{}.Claim(balance.Controller, []int32{1}), stall.Record()) {
		if why := config.NotTaken(e.Key); why != "" {
			t.Errorf("%s: %s", e.Key, why)
		}
	}
}

func TestControllerChoosesOnlyTheDefaultsThatItsFileLeavesOpen(t *testing.T) {
	type defaults struct {
		partitions int32
		factor     int16
		minimum    string
		grows      bool
	}
	for line, want := range map[string]defaults{
		"":                                      {1, 0, meaning.BuiltInMinISR, true},
		"num.partitions=4":                      {4, 0, meaning.BuiltInMinISR, true},
		"default.replication.factor=1":          {1, 1, meaning.BuiltInMinISR, true},
		"min.insync.replicas=1":                 {1, 0, "", true},
		"weir.internal.topics.auto.raise=false": {1, 0, meaning.BuiltInMinISR, false},
	} {
		const node = "process.roles=controller\nnode.id=1\ncontroller.listener.names=C\n"
		s, _, err := config.Load("server.properties", []byte(node+line), nil)
		if err != nil {
			t.Fatal(err)
		}
		o := WithCoreSettings(controller.Options{}, s)
		if got := (defaults{o.DefaultPartitions, o.DefaultReplicationFactor, o.BootstrapMinISR, o.Grow}); got != want {
			t.Errorf("%q: got %+v, want %+v", line, got, want)
		}
	}
}
