package admin

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/racks"
	"weir/internal/node/metadata/slowness"
)

type ids = []int32

func newDrainedCluster(t Topic, drained ...int32) *Cluster {
	c, origins := &Cluster{Topics: []Topic{t}}, map[int32]drain.Origin{}
	for id := range int32(4) {
		c.Brokers = append(c.Brokers, Broker{ID: id + 1, State: Up})
	}
	for _, id := range drained {
		origins[id] = drain.Manual
	}
	c.SetDrains(origins)
	return c
}

func TestPreviewSaysWhatBrokerThreeKeeps(t *testing.T) {
	sites := racks.New(2, false, map[int32]string{1: "a", 2: "a", 3: "b"})
	all := ids{1, 2, 3}
	for name, x := range map[string]struct {
		replicas, isr, drained, adding ids // the first in the ISR leads
		minISR                         int
		rule                           racks.Rule
		handsOver, leaves              int
		kept                           KeepReason
	}{
		"a leader":           {replicas: all, isr: ids{3, 1, 2}, minISR: 2, handsOver: 1, leaves: 1},
		"a follower":         {replicas: all, isr: all, minISR: 2, leaves: 1},
		"already out":        {replicas: all, isr: ids{1, 2}},
		"the only replica":   {replicas: ids{3}, isr: ids{3}, kept: OnlyReplica},
		"the others lag":     {replicas: all, isr: ids{3}, kept: NoSuccessor},
		"both are drained":   {replicas: ids{3, 1}, isr: ids{3, 1}, drained: ids{1}, kept: NoSuccessor},
		"the minimum":        {replicas: all, isr: ids{3, 1, 2}, minISR: 3, handsOver: 1, kept: NeededForMinISR},
		"the second copy":    {replicas: ids{1, 3}, isr: ids{1, 3}, minISR: 1, kept: NeededAsSecond},
		"its rack":           {replicas: all, isr: all, rule: sites, kept: NeededForRacks},
		"a move":             {replicas: all, isr: all, adding: ids{3}, kept: NeededForMoveEnd},
		"an earlier drained": {replicas: all, isr: all, drained: ids{2}, leaves: 1},
		"a later drained":    {replicas: ids{1, 3, 2}, isr: all, drained: ids{2}, kept: NeededAsSecond},
	} {
		p := Partition{Topic: "t", Leader: x.isr[0], Replicas: x.replicas, InSync: x.isr}
		c := newDrainedCluster(Topic{Name: "t", MinInSync: x.minISR, Partitions: []Partition{p}}, x.drained...)
		if x.adding != nil {
			c.Reassignments = []Reassignment{{Partition: p, Adding: x.adding}}
		}
		got := c.PreviewDrain(3, x.rule)
		var kept KeepReason
		for _, k := range got.Kept {
			kept += k.Reason
		}
		if len(got.HandsOver) != x.handsOver || got.LeavesISR != x.leaves || kept != x.kept {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestOnlyASpareDrainedReplicaIsNotMissed(t *testing.T) {
	for name, x := range map[string]struct {
		isr, drained, offline ids
		state                 BrokerState
		want                  Health
	}{
		"spare":       {isr: ids{1, 2}, drained: ids{3}, state: Up, want: Healthy},
		"unreachable": {isr: ids{1, 2}, drained: ids{3}, state: Silent, want: Healthy},
		"not drained": {isr: ids{1, 2}, drained: ids{4}, state: Up, want: UnderReplicated},
		"down":        {isr: ids{1, 2}, drained: ids{3}, state: Down, want: UnderReplicated},
		"offline":     {isr: ids{1, 2}, drained: ids{3}, offline: ids{3}, state: Up, want: UnderReplicated},
		"needed":      {isr: ids{1}, drained: ids{2, 3}, state: Up, want: UnderReplicated},
	} {
		p := Partition{Topic: "t", Leader: 1, Replicas: ids{1, 2, 3}, InSync: x.isr, Offline: x.offline}
		topic := Topic{Name: "t", MinInSync: 1}
		c := newDrainedCluster(topic, x.drained...)
		c.Brokers[2].State = x.state
		if got := c.ObservedHealth(topic, p); got != x.want {
			t.Errorf("%s: health %d, want %d", name, got, x.want)
		}
	}
}

func TestDecodeDrains(t *testing.T) {
	var row kmsg.DescribeConfigsResponseResource
	add := func(key, value string, source kmsg.ConfigSource) (Drains, error) {
		entry := kmsg.DescribeConfigsResponseResourceConfig{Name: key, Value: &value, Source: source}
		row.Configs = append(row.Configs, entry)
		return decodeDrains(row)
	}
	if d, err := add(rebalanceIntervalKey, "300", 0); d.Supported || err != nil {
		t.Errorf("without the report: %+v, %v", d, err)
	}
	d, err := add(drain.ReportKey.Name(), `{"drained":{"3":"automatic"},"unable":[4]}`, 0)
	if err != nil || d.Drained[3] != drain.Automatic || len(d.Unable) != 1 || d.RebalanceInterval != 0 {
		t.Errorf("%+v, %v", d, err)
	}
	if d, _ := add(rebalanceKey, "true", 0); d.RebalanceInterval != 5*time.Minute {
		t.Errorf("leaderships return after %v", d.RebalanceInterval)
	}
	fromFile, _ := add(config.KeyMinRacks, "2", kmsg.ConfigSourceStaticBrokerConfig)
	if racks.Parse(fromFile.rackSettings, nil).On() {
		t.Error("a file's rule about racks counts")
	}
	if _, err := add(drain.ReportKey.Name(), "{", 0); err == nil {
		t.Error("a broken report is accepted")
	}
}

func TestOlderNodesPreventADrainButNotItsEnd(t *testing.T) {
	d := &Drainer{Broker: 1, Brokers: []Broker{{ID: 1}}}
	d.Unable = ids{2, 4}
	if err := d.Check(t.Context()); err == nil || !strings.Contains(err.Error(), "ignore a drain: 2, 4") {
		t.Errorf("got %v", err)
	}
	if err := d.CheckBroker(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestSlowBrokerIsNamedWithOrWithoutItsOwnReport(t *testing.T) {
	complaint := slowness.Report{Peers: []slowness.Peer{
		{Broker: 3, Opinion: slowness.Slow, WaitMs: 212.4, OthersWaitMs: 1.26},
	}}
	reports := map[int32]slowness.Report{1: complaint, 2: complaint}
	check := func(third Broker, want string) {
		t.Helper()
		third.ID = 3
		got := ""
		for _, s := range FindSlowBrokers([]Broker{third}, reports) {
			got += fmt.Sprint(s.Waits, s.DescribeCause())
		}
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	check(Broker{State: Silent}, "broker 2 waits 212ms for it and 1.3ms for others]the cause is unknown")
	check(Broker{State: Silent, Refuses: true}, "")
	check(Broker{State: Down}, "")
	reports[3] = slowness.Report{LocalStats: slowness.LocalStats{DiskMs: 90}}
	check(Broker{State: Up}, "its disk, where a write takes 90ms")
	delete(reports, 1)
	check(Broker{State: Up}, "")
}
