package partition

import (
	"testing"

	"weir/internal/common/protocol/batch"
)

func TestALossExplainsOneGapOfAProducer(t *testing.T) {
	e := newReplica(t, nil)
	at := func(sequence int32) batch.Batch { return produced(0, 7, 0, sequence, false) }
	e.lead(1, 1)
	if _, err := e.AppendAsLeader(AppendRequest{Records: at(3), Version: 9}); err != nil {
		t.Fatal(err)
	}
	e.lead(2, 1)
	if !e.FollowsLostBatches(at(9), 2) || e.FollowsLostBatches(at(1), 2) {
		t.Error("exactly the later batches follow lost ones")
	}
	if _, err := e.AppendAsLeader(AppendRequest{Records: at(9), Version: 12, AfterGap: true}); err != nil {
		t.Fatal(err)
	}
	if e.FollowsLostBatches(at(11), 2) {
		t.Error("the loss explains a second gap")
	}
}

// produced is a batch of a producer, with one record.
func produced(offset, id int64, epoch int16, sequence int32, transactional bool) []byte {
	o := batch.NewOptions()
	o.BaseOffset, o.ProducerID, o.ProducerEpoch, o.BaseSequence, o.Transactional = offset, id, epoch, sequence, transactional
	b := batch.NewBuilder(o)
	b.Append(start.UnixMilli(), []byte("k"), []byte("v"), nil)
	return b.Build()
}
