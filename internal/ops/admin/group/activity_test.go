package group

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/test/harness/fakecluster"
)

const commitKey = "\x00\x01\x00\x04shop and its partition"

// offsetsLog is the only partition of __consumer_offsets, which has one record.
type offsetsLog struct {
	key, value []byte

	isDamaged, isWithheld bool
	endCode, fetchCode    int16
}

func (l offsetsLog) play(response kmsg.Response) {
	switch res := response.(type) {
	case *kmsg.MetadataResponse:
		partitions := []kmsg.MetadataResponseTopicPartition{{Leader: 1}}
		res.Topics = []kmsg.MetadataResponseTopic{{Topic: new(offsetsTopic), Partitions: partitions}}
	case *kmsg.ListOffsetsResponse:
		partitions := []kmsg.ListOffsetsResponseTopicPartition{{Offset: 1, ErrorCode: l.endCode}}
		res.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: offsetsTopic, Partitions: partitions}}
	case *kmsg.FetchResponse:
		builder := batch.NewBuilder(batch.NewOptions())
		builder.Append(1, l.key, l.value, nil)
		data := builder.Build()
		if l.isDamaged {
			data[len(data)-2]++
		}
		if l.isWithheld {
			data = nil
		}
		partitions := []kmsg.FetchResponseTopicPartition{{ErrorCode: l.fetchCode, RecordBatches: data}}
		res.Topics = []kmsg.FetchResponseTopic{{Topic: offsetsTopic, Partitions: partitions}}
	}
}

// readActivity returns the groups that are in use.
func (l offsetsLog) readActivity(t *testing.T) (used []string, err error) {
	fakecluster.Run(t, func(c *fakecluster.Cluster) {
		c.Do(func(s *fakecluster.State) { s.After = l.play })
		a := Activity{c: c.Client, next: Offsets{{Topic: offsetsTopic}: 0}}
		err = a.Read(c.Ctx, func(id string) { used = append(used, id) })
	})
	return used, err
}

func TestCommitIsAUseOfAGroupAndAnExpiryIsNot(t *testing.T) {
	used, err := offsetsLog{key: []byte(commitKey), value: []byte{0}}.readActivity(t)
	if err != nil || !slices.Equal(used, []string{"shop"}) {
		t.Errorf("after a commit: %q, %v", used, err)
	}
	used, err = offsetsLog{key: []byte(commitKey)}.readActivity(t)
	if err != nil || len(used) > 0 {
		t.Errorf("after an expiry: %q, %v", used, err)
	}
}

// A group whose commit is missed would be deleted as abandoned.
func TestActivityThatMayHaveMissedACommitFails(t *testing.T) {
	denied := kerr.TopicAuthorizationFailed.Code
	for name, c := range map[string]struct {
		log  offsetsLog
		want string
	}{
		"a key without a length": {offsetsLog{key: []byte(commitKey[:2])}, "names no group"},
		"a key that is cut off":  {offsetsLog{key: []byte(commitKey[:6])}, "names no group"},
		"a denied fetch":         {offsetsLog{fetchCode: denied}, "authoriz"},
		"a damaged batch":        {offsetsLog{isDamaged: true}, "crc"},
		"no records":             {offsetsLog{isWithheld: true}, "returns no records"},
		"an unknown end":         {offsetsLog{endCode: denied}, "authoriz"},
	} {
		c.log.value = []byte{0}
		_, err := c.log.readActivity(t)
		if err == nil || !strings.Contains(strings.ToLower(err.Error()), c.want) {
			t.Errorf("%s: got the error %v", name, err)
		}
	}
}
