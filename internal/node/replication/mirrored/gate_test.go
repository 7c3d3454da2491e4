package mirrored

import (
	"errors"
	"sync"
	"testing"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/producer"
)

// write appends a batch as its producer or coordinator would.
func (e *env) write(raw []byte) (partition.Appended, error) {
	q := partition.AppendRequest{Records: raw, Version: 12, Acks: partition.AcksAll, Unverified: true}
	if batch.Batch(raw).IsControl() {
		q.Origin = producer.OriginCoordinator
	}
	return e.AppendAsLeader(q)
}

func TestMirrorRefusesOtherWrites(t *testing.T) {
	for state, retriable := range map[mirror.State]bool{
		mirror.Truncating: false, mirror.Mirroring: false, mirror.Paused: false, mirror.Invalid: false,
		mirror.Draining: true, mirror.Stopping: true, mirror.Aborting: true, mirror.Syncing: true,
	} {
		e := newMirror(t, nil)
		e.copy(t, stored(0, 0, 1, "a"))
		e.enter(state)
		_, plain := e.write(oneBatch("b"))
		_, idempotent := e.write(produced(0, retiredBelow, 0, 0, false))
		_, control := e.write(marker(0, retiredBelow, new(records.EndTxn)))
		_, verification := e.StartVerification(retiredBelow, 0, 0, true)
		for i, err := range []error{plain, idempotent, control, verification, e.CheckWritable(nil)} {
			if refused, ok := errors.AsType[*StateError](err); !ok || refused.Retriable != retriable {
				t.Errorf("%s, write %d: %v", state, i, err)
			}
		}
		_, err := e.DeleteRecords(1)
		if refused, ok := errors.AsType[*StateError](err); !ok || refused.Retriable {
			t.Errorf("%s, deletion: %v", state, err)
		}
		e.wantLayout(t, "0-0:1")
	}
}

func TestNoAppendFollowsAChangeOfState(t *testing.T) {
	e := newReplica(t, nil)
	e.lead(1, 1)
	var writers sync.WaitGroup
	began := make(chan struct{}, 4)
	for range cap(began) {
		writers.Go(func() {
			_, err := e.write(oneBatch("a"))
			for began <- struct{}{}; err == nil; {
				_, err = e.write(oneBatch("a"))
			}
		})
	}
	<-began
	e.enter(mirror.Truncating)
	end := e.Log().LogEnd()
	if writers.Wait(); e.Log().LogEnd() != end {
		t.Errorf("the log went on from %d to %d", end, e.Log().LogEnd())
	}
}

func TestRetiredIDsAreFencedAfterTheEnd(t *testing.T) {
	e := newMirror(t, nil)
	e.copy(t, produced(0, 5, 0, 0, false), marker(1, 6, new(records.EndTxn)), produced(2, retiredBelow+1, 0, 0, false))
	e.enter(mirror.Ended)
	for name, raw := range map[string][]byte{
		"like a retry": produced(0, 5, 0, 0, false), "next sequence": produced(0, 5, 0, 1, false), "next epoch": produced(0, 5, 1, 0, false),
		"after a marker": produced(0, 6, 0, 0, false), "transaction": produced(0, 7, 0, 0, true), "marker": marker(0, 5, new(records.EndTxn)),
	} {
		if _, err := e.write(raw); !errors.As(err, new(*RetiredProducerError)) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for i, x := range []struct {
		raw       []byte
		duplicate bool
	}{
		{produced(0, 7, 0, 0, false), false}, {produced(0, 7, 0, 1, false), false}, {produced(0, 7, 0, 0, false), true},
		{produced(0, retiredBelow+1, 0, 0, false), true},
	} {
		if a, err := e.write(x.raw); err != nil || a.Duplicate != x.duplicate {
			t.Errorf("write %d: %+v, %v", i, a, err)
		}
	}
}

func TestUnknownRetiredIDIsFencedOnceRecordsAreDeleted(t *testing.T) {
	e := newMirror(t, nil)
	e.copy(t, produced(0, 5, 0, 0, false))
	e.enter(mirror.Ended)
	if _, err := e.write(produced(0, 7, 0, 0, false)); err != nil {
		t.Fatal(err)
	}
	if _, err := e.Log().SetLogStart(e.Log().SetHighWatermark(1)); err != nil {
		t.Fatal(err)
	}
	if _, err := e.write(produced(0, 8, 0, 0, false)); !errors.As(err, new(*RetiredProducerError)) {
		t.Errorf("an unknown id: %v", err)
	}
	if _, err := e.write(produced(0, 7, 0, 1, false)); err != nil {
		t.Errorf("an id that has written since the end: %v", err)
	}
}

func TestMirroredBatchIsNeverTheOriginalOfARetiredID(t *testing.T) {
	e := newMirror(t, nil)
	e.copy(t, produced(0, 5, 0, 1, false))
	e.enter(mirror.Ended)
	own := batch.Batch(produced(1, 5, 0, 0, false)) // accepted by a leader on which the producer had expired
	own.SetLeaderEpoch(2)
	e.receive(t, 2, 2, own)
	e.lead(3, 1)
	if _, err := e.write(produced(0, 5, 0, 1, false)); !errors.As(err, new(*RetiredProducerError)) {
		t.Fatal(err)
	}
}
