package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/internal/admin/group"
	"weir/internal/base/notice"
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

func TestRestartsAtOneOffsetAreNamed(t *testing.T) {
	c := healthy()
	s := c.watch(5)
	s.Members, s.State = nil, "Empty"
	expectNoFinding(t, c)
	c.addNotice(notice.GroupRebalancing, "g", 10, time.Second)
	if !c.needsWatching(s) {
		t.Error("a group between two restarts is not watched")
	}
	expectOnly(t, c, Advice, "stayed at offset 5 of 100 in t-0")

	c.Groups[0].Before = readerOf("classic", new(int64(4)))
	if found := fmt.Sprint(Check(c)); strings.Contains(found, "stayed") {
		t.Errorf("a group that advances: %s", found)
	}
}
