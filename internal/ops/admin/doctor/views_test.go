package doctor

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestBrokersThatDisagreeAreReported(t *testing.T) {
	for wrongPolls, reported := range map[int]bool{0: false, viewPolls - 1: false, viewPolls: true} {
		synctest.Test(t, func(t *testing.T) {
			c, polls := healthy(), 0
			var err error
			c.Disputes, err = lastingDisputes(t.Context(), []int32{1, 2, 3}, func(id int32) (*kmsg.MetadataResponse, error) {
				topic := kmsg.MetadataResponseTopic{Topic: kmsg.StringPtr("t")}
				if id == 1 && polls < wrongPolls {
					polls++
					topic.TopicID[0] = 1
				}
				return &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{topic}}, nil
			})
			if err != nil {
				t.Fatal(err)
			}
			c.Topics[0].Partitions[0].Leader = -1 // no election may be proposed on a disputed view
			found := Check(c)
			if len(found) != 1 || strings.Contains(found[0].Why, "known to [1] but not to [2 3]") != reported {
				t.Errorf("wrong in %d polls: %+v", wrongPolls, found)
			}
		})
	}
}
