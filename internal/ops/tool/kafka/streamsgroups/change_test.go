package streamsgroups

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyInternalTopicsAreOwned(t *testing.T) {
	sub := kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{SourceTopics: []string{"orders", "a-input-changelog"}}
	for _, name := range []string{"a-store-changelog", "a-input-changelog", "customers"} {
		sub.StateChangelogTopics = append(sub.StateChangelogTopics, kmsg.TopicInfo{Topic: name})
	}
	app := &application{Group: "a", Topology: &kmsg.StreamsGroupDescribeResponseGroupTopology{}}
	app.Topology.Subtopologies = append(app.Topology.Subtopologies, sub)
	for topic, want := range map[string]bool{
		"a-store-changelog": true, "orders": false, "a-input-changelog": false, "customers": false, "a-b-store-changelog": false,
	} {
		if got := ownsTopic(app, topic); got != want {
			t.Errorf("%s: got %v", topic, got)
		}
	}
}
