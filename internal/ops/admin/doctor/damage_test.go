package doctor

import (
	"strings"
	"testing"
	"time"

	"weir/internal/node/storage/salvage"
)

func TestDamagedReplicaIsDiscardedOnlyWhenAnotherLeads(t *testing.T) {
	for _, x := range []struct {
		damaged  int32
		severity Severity
		cure     string
	}{{1, Broken, "keep the partition's folder"}, {3, Risk, "move the partition's folder"}} {
		c := healthy()
		p := &c.Topics[0].Partitions[0]
		p.Damaged, p.InSync = []int32{x.damaged, 3}, []int32{1, 2}
		for _, f := range Check(c) {
			if f.Severity != x.severity || !strings.Contains(f.Cures[0].What, x.cure) {
				t.Errorf("damage on broker %d: %+v", x.damaged, f)
			}
		}
		if found := Check(c); len(found) == 0 {
			t.Errorf("damage on broker %d: no finding", x.damaged)
		}
	}
}

func TestReformattedVoterIsReplacedNotStarted(t *testing.T) {
	c := healthy()
	c.Quorum.Voters[2].Seen, c.Quorum.Voters[2].Reformatted = time.Time{}, true
	found := Check(c)
	if len(found) != 1 || len(found[0].Cures) != 2 ||
		!strings.Contains(found[0].Cures[0].Command, "remove-controller") || !strings.Contains(found[0].Cures[1].What, "add-controller") {
		t.Errorf("%+v", found)
	}
}

func TestDamagedAndRepairedRecords(t *testing.T) {
	for name, x := range map[string]struct {
		segments []salvage.DamagedSegment
		repairs  int
		want     Severity
	}{
		"on a follower":  {[]salvage.DamagedSegment{{}}, 0, Risk},
		"on a leader":    {[]salvage.DamagedSegment{{}, {Leads: true}}, 0, Broken},
		"repaired":       {nil, 1, Advice},
		"repaired often": {nil, recurring, Risk},
	} {
		c := healthy()
		c.Brokers[0].Damage = salvage.NewDamageReport(x.segments, make([]salvage.Copy, x.repairs))
		if found := Check(c); len(found) != 1 || found[0].Severity != x.want {
			t.Errorf("%s: %+v", name, found)
		}
	}
}

func TestStopNeedsAnotherIntactReplica(t *testing.T) {
	for name, x := range map[string]struct {
		inSync, lacking, damaged, offline []int32
		want                              string
	}{
		"the other lacks its prefix":  {inSync: []int32{1, 2}, lacking: []int32{2}, want: "lose the oldest records"},
		"it lacks its prefix itself":  {inSync: []int32{1, 2}, lacking: []int32{1}},
		"a third has the prefix":      {inSync: []int32{1, 2, 3}, lacking: []int32{2}},
		"it is out of sync":           {inSync: []int32{2, 3}, lacking: []int32{2, 3}},
		"the other is damaged":        {inSync: []int32{1, 2}, damaged: []int32{2}, want: "unreadable records"},
		"all are damaged":             {inSync: []int32{1, 2}, damaged: []int32{1, 2}},
		"a third is not damaged":      {inSync: []int32{1, 2, 3}, damaged: []int32{2}},
		"the other was taken offline": {inSync: []int32{1, 2}, offline: []int32{2}, want: "would be offline"},
	} {
		c := healthy()
		c.Topics[0].MinInSync = 1
		p := &c.Topics[0].Partitions[0]
		p.InSync, p.LacksPrefix, p.Damaged = x.inSync, x.lacking, x.offline
		for _, id := range x.damaged {
			c.Brokers[id-1].Damage = salvage.NewDamageReport([]salvage.DamagedSegment{{Topic: "t"}}, nil)
		}
		got := strings.Join(c.RisksWithout(1), "\n")
		if (got == "") != (x.want == "") || !strings.Contains(got, x.want) {
			t.Errorf("%s: %q", name, got)
		}
	}
}
