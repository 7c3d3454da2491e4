package quorum

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/controller"
)

func TestInvalidRecordFailsOnlyItsRequest(t *testing.T) {
	n := start(t, newDisk(t), 1<<20)
	defer n.stop(t)
	n.register(t, 1)
	for want, record := range map[string]records.Metadata{
		"cannot encode":  &records.TopicRecord{Name: strings.Repeat("t", 1<<15)},
		"does not exist": &records.RemoveTopicRecord{TopicID: [16]byte{9}},
	} {
		_, err := n.machine.Do(t.Context(), "invalid", n.write(func(controller.Step) controller.Result {
			return controller.Result{Records: []records.Versioned{{Record: record}}, Response: new(kmsg.CreateTopicsResponse)}
		}))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	n.createTopic(t, "after", 1)
}
