package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
)

func TestShareGroupFindings(t *testing.T) {
	type reading = []sharePosition
	at := func(partition int32, start, lag int64) sharePosition {
		return sharePosition{"g", client.Partition{Topic: "t", Partition: partition}, start, lag}
	}
	unassigned := reading{{group: "g"}}
	for _, x := range []struct {
		first, later reading
		stateLeader  int32 // 0: the topic does not exist
		want         string
	}{
		{reading{at(0, 5, 9)}, reading{at(0, 5, 9)}, 1, "risk: share group g makes no progress on 1 partition"},
		{reading{at(0, 5, 9)}, reading{at(0, 5, 8)}, 1, ""},
		{reading{at(0, 5, 9)}, reading{at(0, 6, 20), at(1, 0, 9)}, 1, ""},
		{reading{at(0, 5, 900)}, reading{at(0, 6, 901)}, 1, "advice: share group g falls behind on 1 partition"},
		{reading{at(0, 5, 900), at(1, 0, 1), at(2, 0, 1)}, reading{at(0, 6, 901), at(1, 0, 1), at(2, 0, 7)}, 1, "progress on 2 partitions"},
		{unassigned, unassigned, 1, ""},
		{unassigned, unassigned, 0, "broken: share group g gets no partitions: __share_group_state does not exist"},
		{unassigned, unassigned, -1, "broken: share group g gets no partitions: a partition of __share_group_state has no leader"},
	} {
		c := healthy()
		if x.stateLeader != 0 {
			c.Topics = []Topic{{Name: shareStateTopic, Partitions: []Partition{{Topic: shareStateTopic, Leader: x.stateLeader}}}}
		}
		c.ShareTroubles = c.compareShares(x.first, x.later)
		found, got := troubledShareGroups(c), ""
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
