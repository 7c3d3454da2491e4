package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/isr"
)

func TestProducerContinuesAfterLostBatches(t *testing.T) {
	for _, timestamps := range []string{"CreateTime", "LogAppendTime"} {
		r := newRig(t, 1, 1)
		replica, err := r.replicas.Replica(rigTopic, 0)
		if err != nil {
			t.Fatal(err)
		}
		replica.Log().Config().TimestampType = timestamps
		produce := r.newSequencedWriter()
		if err := produce(0); err != nil {
			t.Fatal(err)
		}
		r.change(records.Versioned{Record: &records.ProducerIdsRecord{NextProducerID: 1000}})
		for _, leader := range []int32{image.NoLeader, 1} {
			c := records.NewPartitionChangeRecord()
			c.TopicID, c.PartitionID, c.Leader, c.LeaderRecoveryState = rigTopic, 0, leader, 1
			r.change(r.images.Image().WithLosses([]records.Versioned{{Record: &c}}, 0)...)
		}
		replica.Lead(isr.Assignment{Replicas: []int32{1, 2}, ISR: []int32{1}, LeaderEpoch: 6, PartitionEpoch: 6}, r.clock.Now())
		for i, sequence := range []int32{6, 5, 6, 5, 6} {
			err := produce(sequence)
			if i < 3 && !kerr.IsRetriable(err) || i >= 3 && err != nil {
				t.Errorf("%s: request %d with sequence %d: %v", timestamps, i, sequence, err)
			}
		}
	}
}
