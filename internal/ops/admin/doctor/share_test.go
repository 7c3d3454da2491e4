package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
)

func TestShareGroupFindings(t *testing.T) {
	type reading = []group.Position // by partition; nil if its member has none
	at := func(start, lag int64) group.Position { return group.Position{Offset: start, End: 10_000, Lag: lag} }
	status := func(r reading) *group.Status {
		s := readerOf("share", nil)
		s.Members[0].Assigned = nil
		for i, position := range r {
			s.Positions[part(int32(i))], s.Members[0].Assigned = position, []client.Partition{part(0), part(1), part(2)}
		}
		return s
	}
	for _, x := range []struct {
		first, later reading
		stateLeader  int32 // 0: the topic does not exist
		want         string
	}{
		{reading{at(5, 9)}, reading{at(5, 9)}, 1, "risk: share group g makes no progress on 1 partition"},
		{reading{at(5, 9)}, reading{at(5, 8)}, 1, ""},
		{reading{at(5, 9)}, reading{at(6, 20), at(0, 9)}, 1, ""},
		{reading{at(5, 900)}, reading{at(6, 901)}, 1, "advice: share group g falls behind on 1 partition"},
		{reading{at(5, 9), at(0, 1), at(0, 1)}, reading{at(6, 9), at(0, 1), at(0, 7)}, 1, "progress on 2 partitions"},
		{nil, nil, 1, "risk: share group g has assigned 3 partitions to no member"},
		{nil, nil, 0, "broken: share group g gets no partitions: __share_group_state does not exist"},
		{nil, nil, -1, "broken: share group g gets no partitions: a partition of __share_group_state has no leader"},
	} {
		c := healthy()
		c.Later = healthy()
		c.Logs = map[client.Partition]Log{part(0): {Overdue: 100}, part(1): {Overdue: 100}, part(2): {Overdue: 100}}
		if x.stateLeader != 0 {
			state := Topic{Name: shareStateTopic, Partitions: []Partition{{Topic: shareStateTopic, Leader: x.stateLeader}}}
			c.Later.Topics = append([]Topic{state}, c.Topics...)
		}
		c.Groups = []Group{{Before: status(x.first), Status: status(x.later)}}
		found, got := Check(c), ""
		for _, f := range found {
			got += fmt.Sprintf("%s: %s: %s", f.Severity, f.Title, f.Why)
		}
		if len(found) != min(len(x.want), 1) || !strings.Contains(got, x.want) {
			t.Errorf("%v, then %v: got %q, want %q", x.first, x.later, got, x.want)
		}
	}
}

func TestWhyAStreamsGroupIsNotReady(t *testing.T) {
	c := healthy()
	c.Topics = append(c.Topics, Topic{Name: "u", Partitions: make([]Partition, 1)})
	storing := func(source string, changelog kmsg.TopicInfo) subtopology {
		return subtopology{SourceTopics: []string{source}, StateChangelogTopics: []kmsg.TopicInfo{changelog}}
	}
	for want, s := range map[string]subtopology{
		"source topics do not exist: in":                                    storing("in", kmsg.TopicInfo{Topic: "log"}),
		"internal topics do not fit the topology: u has 1 partition, not 3": storing("t", kmsg.TopicInfo{Topic: "u"}),
		"internal topics ask for 5 replicas, with 3 brokers alive: log":     storing("t", kmsg.TopicInfo{Topic: "log", ReplicationFactor: 5}),
		"internal topics were not created: log":                             storing("t", kmsg.TopicInfo{Topic: "log"}),
		"its topics do not fit its topology":                                {SourceTopics: []string{"t", "u"}},
	} {
		if got, _ := c.whyUnready([]subtopology{s, s}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
