package partition

import (
	"testing"

	"weir/internal/protocol/batch"
)

func TestProducerResumesAtItsOldestBatchAfterALoss(t *testing.T) {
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
	for i, sequence := range []int32{10, 9, 10, 9} {
		if again := e.NoteRefused(at(sequence)); again != (i == 3) {
			t.Errorf("request %d with sequence %d: %t", i, sequence, again)
		}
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

func TestLateCopyOfABatchDoesNotBlockItsProducer(t *testing.T) {
	e := newReplica(t, nil)
	late, current := produced(0, 7, 0, 5, false), produced(0, 7, 0, 9, false)
	if e.NoteRefused(late) || e.NoteRefused(current) || e.NoteRefused(current) {
		t.Fatal("a batch has overtaken an earlier one")
	}
	e.clock.Advance(2 * gapRetryTimeout)
	if e.NoteRefused(current) || !e.NoteRefused(current) {
		t.Fatal("the batch must pass at its first retry after the timeout")
	}
}
