package broker

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/broker/observe"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage"
)

func TestHangingTransactionsAndWeakAcksAreLogged(t *testing.T) {
	n := newNode(t, begin)
	n.topic("weak", []int32{1, 2, 3})
	n.topic("lowered", []int32{1, 2, 3})
	n.replay(&records.ConfigRecord{
		ResourceType: image.ResourceTopic, ResourceName: "lowered",
		Name: "min.insync.replicas", Value: new(meaning.LoweredMinISR),
	})
	growing := topicRecords(uuid.UUID{0: 3}, "growing", dirA, 1, []int32{1, 2, 3})
	growing[1].(*records.PartitionRecord).AddingReplicas = []int32{2, 3}
	n.replay(growing...)
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence, o.Transactional = 7, 0, 0, true
	b := batch.NewBuilder(o)
	b.Append(begin.UnixMilli(), nil, nil, nil)
	if _, err := n.topic("held", nil).Log().Append(b.Build(), storage.Append{Assign: true, Unverified: true}); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	risks := observe.RiskReporter{Logger: slog.New(slog.NewTextHandler(&out, nil))}
	for _, c := range []struct {
		after time.Duration
		want  string
	}{
		{time.Minute, `acks=all" partitions=2 example=weak-`},
		{time.Hour, `any timeout allows" partitions=1 example=held-0`},
	} {
		out.Reset()
		for range 3 {
			risks.CheckPartitions(n.replicas, n.img, begin.Add(c.after))
		}
		if strings.Count(out.String(), "\n") != 1 || !strings.Contains(out.String(), c.want) {
			t.Errorf("after %s, want one line with %s:\n%s", c.after, c.want, &out)
		}
	}
}
