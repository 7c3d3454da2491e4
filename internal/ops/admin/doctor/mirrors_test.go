package doctor

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"weir/internal/addon/mirror/survey"
	"weir/internal/common/base/notice"
	"weir/internal/node/metadata/mirror"
)

// addMirrors makes t and t.2 mirrors of the link dr, and returns the second.
func (c *Cluster) addMirrors(state mirror.State, how mirror.Ending) *survey.Topic {
	c.Mirrors = &survey.View{
		State: mirror.Set{}.With((&mirror.Link{Name: "dr", Counter: 1}).Edits()...), Links: map[string]mirror.LinkStatus{"dr": {}},
	}
	for _, name := range []string{"t", "t.2"} {
		c.Mirrors.Topics = append(c.Mirrors.Topics, survey.Topic{
			Name: name, Mirror: &mirror.Topic{Link: "dr", State: state, How: how}, Partitions: []survey.Partition{{Status: &mirror.Status{}}},
		})
	}
	return &c.Mirrors.Topics[1]
}

var mirrorCauses = []cause{
	{func(c *Cluster) { c.addMirrors(mirror.Mirroring, ""); c.Mirrors.Brokers = []survey.Broker{{ID: 2}} },
		Risk, "this cluster has mirrors, and 1 broker cannot mirror", "led by 2"},
	{func(c *Cluster) { c.addMirrors(mirror.Draining, mirror.Promote) },
		Risk, "the promotion of link dr is unfinished", "--name=dr --promote --cancel"},
	{func(c *Cluster) {
		*c.addMirrors(mirror.Mirroring, "").Mirror = mirror.Topic{Link: "dr", State: mirror.Aborting, How: mirror.Failover}
	}, Broken, "the failover of link dr is unfinished", `--failover --topics='t\.2' --execute`},
	{func(c *Cluster) { c.addMirrors(mirror.Truncating, "") }, Risk, "the reversal of link dr is unfinished", "t, t.2"},
	{func(c *Cluster) { c.addMirrors(mirror.Paused, "") }, Advice, "link dr has paused mirrors", "--resume"},
	{func(c *Cluster) {
		c.addMirrors(mirror.Ended, mirror.Failover)
		c.Mirrors.State.Link("dr").Closed = true
	},
		Advice, "link dr has failed over", "--rejoin"},
	{func(c *Cluster) {
		*c.addMirrors(mirror.Mirroring, "").Mirror = mirror.Topic{Link: "dr", State: mirror.Invalid, Err: errors.New("no counter")}
	}, Risk, "link dr has mirrors whose stored state is invalid", "no counter"},
	{func(c *Cluster) {
		*c.addMirrors(mirror.Mirroring, "").Partitions[0].Status = mirror.Status{End: 3, SourceEnd: 10, LagMs: 90_000}
	}, Risk, "link dr is 1m30s behind its source", "7 records of t.2"},
}

func TestNoticesOfMirrorsEndWithTheirCause(t *testing.T) {
	c := healthy()
	c.addMirrors(mirror.Mirroring, "")
	c.addNotices(1, []notice.Notice{{Kind: notice.MirrorSourceFailing, Subject: "dr", Count: 1}, {Kind: notice.MirrorPartitionStopped, Subject: "t", Count: 1}})
	wantTitles(t, c)
	c.Mirrors.Topics[0].Partitions[0].Status.Stop.Cause = mirror.Diverged
	*c.Mirrors.Topics[1].Partitions[0].Status = mirror.Status{LagMs: 90_000, Retry: mirror.Problem{Cause: mirror.Unreachable}}
	wantTitles(t, c, "the link dr cannot fetch from its source", "mirroring of a partition of t has stopped")
}

// A mirror can have the only copy of its records, and a topic in conflict can be the original.
func TestDeletingATopicIsNeverTheFirstCure(t *testing.T) {
	c := healthy()
	c.addMirrors(mirror.Mirroring, "")
	c.Mirrors.Topics[0].Partitions[0].Status.Stop = mirror.Problem{Cause: mirror.Tombstones, Offset: 8}
	var stopped Finding
	refineStoppedMirror(c, Notice{Notice: notice.Notice{Subject: "t"}}, &stopped)
	last := len(stopped.Cures) - 1
	if others := fmt.Sprint(stopped.Cures[:last]); !strings.Contains(others, "--accept-gaps --topics=t") || !strings.Contains(others, "--failover --topics=t") {
		t.Errorf("the cures that keep the records are %s", others)
	}
	if cure := stopped.Cures[last]; !strings.Contains(cure.What, "delete") || cure.Cost == "" {
		t.Errorf("the last cure is %+v", cure)
	}

	c.Mirrors.Topics = nil
	var conflict Finding
	refineConflict(c, Notice{Notice: notice.Notice{Subject: "t", Details: map[string]string{"link": "dr"}}}, &conflict)
	if cures := fmt.Sprint(conflict.Cures); !strings.Contains(cures, "--name=dr --delete") {
		t.Errorf("the cures for a link that points the wrong way are %s", cures)
	}
}

func TestTopicThatTheSourceLacksCanBeKept(t *testing.T) {
	c := healthy()
	c.addMirrors(mirror.Mirroring, "").Partitions[0].Status.Retry.Cause = mirror.Missing
	var f Finding
	shown := refineLinkFailure(c, Notice{Notice: notice.Notice{Kind: notice.MirrorSourceFailing, Subject: "dr"}}, &f)
	if cures := fmt.Sprint(f.Cures); !shown || !strings.Contains(cures, `--failover --topics='t\.2'`) {
		t.Errorf("shown=%t, with the cures %s", shown, cures)
	}
	c.Mirrors.Topics[1].Partitions[0].Status.LagMs = 90_000
	if sum := survey.Summarize(c.Mirrors.Topics...); f.Title != "the source of link dr lacks 1 mirrored topic" || sum.LagMs != 0 {
		t.Errorf("the whole link is blamed: %q, %+v", f.Title, sum)
	}
}
