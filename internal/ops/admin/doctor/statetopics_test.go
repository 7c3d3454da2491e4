package doctor

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestDestructiveSettingsOfInternalTopicsAreFound(t *testing.T) {
	for _, x := range []struct {
		topic, policy, ms string
		found             bool
	}{
		{"__consumer_offsets", "compact", "604800000", false},
		{"__consumer_offsets", "compact,delete", "604800000", true},
		{"__transaction_state", "delete", "1", true},
		{"__share_group_state", "delete", "-1", false},
		{"__share_group_state", "compact", "-1", true},
	} {
		c := healthy()
		c.Topics[0].Name = x.topic
		c.TopicSettings = map[string]Settings{}
		c.addTopicSettings(&c.Topics[0], kmsg.DescribeConfigsResponseResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: x.topic, Configs: []kmsg.DescribeConfigsResponseResourceConfig{
				{Name: "cleanup.policy", Value: &x.policy}, {Name: "retention.ms", Value: &x.ms}, {Name: "retention.bytes", Value: new("-1")},
			},
		})
		if x.found {
			wantTitles(t, c, "the settings of "+x.topic+" would delete its coordinators' state")
		} else {
			wantTitles(t, c)
		}
	}
}
