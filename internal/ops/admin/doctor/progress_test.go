package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/notice"
	"weir/internal/ops/admin/group"
)

func expectNoFinding(t *testing.T, c *Cluster) {
	t.Helper()
	if found := Check(c); len(found) > 0 {
		t.Errorf("want no finding, got %+v", found)
	}
}

// expectOnly checks that a cluster has one finding, with the given words.
func expectOnly(t *testing.T, c *Cluster, severity Severity, words string) {
	t.Helper()
	found := Check(c)
	if len(found) != 1 || found[0].Severity != severity || !strings.Contains(fmt.Sprint(found), words) {
		t.Errorf("want %s %q, got %+v", severity, words, found)
	}
}

func TestStallIsJudgedByTheAgeOfItsNextRecord(t *testing.T) {
	c := healthy()
	c.watch(5)
	c.setLog(Log{Overdue: 5})
	expectNoFinding(t, c)
	c.setLog(Log{Overdue: 6})
	expectOnly(t, c, Risk, "more than 5 minutes old")
	c.skipTo(8)
	c.setLog(Log{Overdue: 8})
	expectNoFinding(t, c)
	c.setLog(Log{Overdue: 100})
	expectOnly(t, c, Risk, "more than 5 minutes old")
	c.skipTo(100)
	expectNoFinding(t, c)
	c.skipTo(5)
	c.setLog(Log{Overdue: 100, Undated: true})
	expectOnly(t, c, Advice, "timestamps do not tell")
}

func TestOneStuckPartitionOfAnActiveMemberIsNamedAtOnce(t *testing.T) {
	c := healthy()
	now, before := c.readOnce(5), readerOf("classic", new(int64(5)))
	c.Groups[0].Before = before
	before.Positions[part(1)] = group.Position{Offset: 1, End: 9, Lag: 8}
	now.Positions[part(1)] = group.Position{Offset: 9, End: 9}
	expectOnly(t, c, Advice, "advanced on other partitions")

	// Another member commits at other times.
	now.Members = append(now.Members, group.Member{ID: "n", Assigned: now.Members[0].Assigned[1:]})
	now.Members[0].Assigned = now.Members[0].Assigned[:1]
	expectNoFinding(t, c)
}

func TestWaitingForACheckpointIsNoRisk(t *testing.T) {
	c := healthy()
	c.watch(5)
	c.holdAt(5, 3*time.Minute)
	expectNoFinding(t, c)
	c.Open = nil // it has just ended
	expectNoFinding(t, c)

	c.holdAt(5, 20*time.Minute)
	c.Logs[part(0)].Open.LastTimestamp = c.Now.UnixMilli()
	expectOnly(t, c, Advice, "waits for an open transaction")

	c.holdAt(5, time.Minute)
	c.Logs[part(0)].Open.LastTimestamp = 1 // the time of an old event
	expectOnly(t, c, Advice, "waits for an open transaction")
}

func TestGroupThatKeepsCrashingIsARisk(t *testing.T) {
	for _, kind := range []notice.Kind{notice.GroupEmptied, notice.GroupRebalancing} {
		c := healthy()
		s := c.watch(5)
		s.Members, s.State = nil, "Empty"
		s.Positions[part(1)] = group.Position{Offset: 7, End: 9, Lag: 2}
		s.Positions[part(2)] = group.Position{Offset: 9, End: 9}
		expectNoFinding(t, c)
		c.addNotice(kind, "g", 10, time.Second)
		if !c.needsWatching(s) {
			t.Error("a group between two restarts is not watched")
		}
		expectOnly(t, c, Risk, "group g makes no progress on 2 partitions")
		expectOnly(t, c, Risk, "its members keep restarting")
		expectOnly(t, c, Risk, "it stands at offset 5 of t-0, offset 7 of t-1")
		c.setLog(Log{}) // the records are new
		expectOnly(t, c, Advice, "it stands at offset 5 of t-0, offset 7 of t-1")

		c.Groups[0].Before = readerOf("classic", new(int64(4)))
		if found := fmt.Sprint(Check(c)); strings.Contains(found, "stayed") {
			t.Errorf("a group that advances: %s", found)
		}
	}
}

func TestStoppedGroupIsNoCrashLoop(t *testing.T) {
	for name, n := range map[string]notice.Notice{
		"stopped twice":   {Kind: notice.GroupEmptied, Count: 2},
		"an hourly job":   {Kind: notice.GroupEmptied, Count: 9, AgeMs: farBehind.Milliseconds()},
		"killed together": {Kind: notice.GroupMemberExpired, Count: 9},
	} {
		c := healthy()
		s := c.watch(5)
		s.Members, s.State, n.Subject = nil, "Empty", "g"
		c.addNotices(1, []notice.Notice{n})
		if found := stalledGroups(c); len(found) > 0 || c.needsWatching(s) {
			t.Errorf("%s: %+v", name, found)
		}
	}
}

func TestStallOutlivesItsMember(t *testing.T) {
	c := healthy()
	c.watch(5)
	c.Groups[0].Before = readerOf("classic", new(int64(5)))
	c.Groups[0].Before.Members[0].ID = "earlier"
	expectOnly(t, c, Risk, "stayed at offset 5 of 100")
}
