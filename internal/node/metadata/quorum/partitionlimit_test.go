package quorum

import (
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/limit"
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/footprint"
	"weir/internal/node/metadata/image"
)

func TestFullNodeCreatesOnlyInternalTopicsAutomatically(t *testing.T) {
	d := image.NewDelta(image.New())
	for _, r := range []records.Versioned{
		{Record: &records.RegisterBrokerRecord{BrokerID: 1}},
		{Record: &records.TopicRecord{Name: "existing", TopicID: uuid.UUID{1}}},
		image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, footprint.Key, new("1")),
	} {
		if err := d.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	limits := limit.NewSet(time.Now, slog.New(slog.DiscardHandler))
	l := &PartitionLimit{Limit: limits.Register(limit.Spec{Name: footprint.LimitName})}
	for name, isRefused := range map[string]bool{
		"orders":              true,
		"__orders":            true,
		"__consumer_offsets":  false,
		"__transaction_state": false,
		config.RegistryTopic:  false,
	} {
		topic := kmsg.CreateTopicsRequestTopic{Topic: name, ReplicationFactor: 1}
		err := l.CheckAutomatic(d.Image(), []int32{1}, Origin{}, topic)
		if (err != nil) != isRefused {
			t.Errorf("%s: got the error %v, want a refusal: %t", name, err, isRefused)
		}
	}
}
