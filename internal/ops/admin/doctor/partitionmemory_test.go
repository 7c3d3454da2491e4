package doctor

import (
	"strings"
	"testing"

	"weir/internal/common/base/limit"
	"weir/internal/node/metadata/footprint"
	"weir/internal/ops/admin"
)

func TestCrowdedNodeIsReportedWithTheCreator(t *testing.T) {
	examine := func(used int64) []Finding {
		c := new(Cluster)
		nodes := []footprint.Node{{ID: 1, IsBroker: true, Used: 10, Max: 100}, {ID: 9, Used: used, Max: 100}}
		router := footprint.Creator{User: "User:web", Address: "192.0.2.7", ClientID: "router"}
		router.Topics, router.Partitions = 2, 24
		shop := footprint.Creator{User: "User:shop", Address: "192.0.2.8", ClientID: "orders", Partitions: 30}
		c.addPartitionMemory(footprint.Report{Nodes: nodes, Creators: []footprint.Creator{shop, router}})
		c.addPartitionMemory(footprint.Report{Nodes: nodes, Creators: []footprint.Creator{router}})
		c.addPartitionMemory(footprint.Report{}) // of Apache Kafka
		if used >= footprint.FullPercent {
			c.Brokers = []admin.Broker{{ID: 1, Limits: []limit.Pressure{{Name: footprint.LimitName, Reached: 1}}}}
		}
		return append(findCrowdedNodes(c), reachedLimits(c)...)
	}
	if found := examine(59); len(found) != 0 {
		t.Errorf("with room: %+v", found)
	}
	const creator = "created by User:web at 192.0.2.7 with client id router (48 partitions in 4 topics), User:shop"
	for used, severity := range map[int64]Severity{60: Advice, 90: Risk, 150: Risk} {
		found := examine(used)
		if len(found) != 1 {
			t.Fatalf("at %d %%: %+v", used, found)
		}
		f := found[0]
		isNamed := strings.Contains(f.Title, "controller 9") && strings.Contains(f.Why, creator)
		if f.Severity != severity || f.Unhealthy() || !isNamed {
			t.Errorf("at %d %%: %+v", used, f)
		}
	}
}

func TestMemoryCureSuitsTheNode(t *testing.T) {
	for want, n := range map[string]footprint.Node{
		"weir cluster set --broker 2": {ID: 2, IsBroker: true},
		"--bootstrap-controller":      {ID: 9},
		"unregister it":               {ID: 2, IsBroker: true, IsFenced: true},
	} {
		if cures := listMemoryCures(n); !strings.Contains(cures[len(cures)-1].What, want) {
			t.Errorf("the cures for %+v lack %q: %+v", n, want, cures)
		}
	}
}
