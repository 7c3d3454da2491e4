package mirrored

import (
	"errors"
	"slices"
	"testing"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/storage"
)

func (e *env) wantAborted(t *testing.T, want ...storage.AbortedTxn) {
	t.Helper()
	if got, err := e.Log().Local().AbortedTransactions(0, e.Log().LogEnd()); err != nil || !slices.Equal(got, want) {
		t.Fatalf("aborted %v, want %v; %v", got, want, err)
	}
}

func TestMirrorTracksTransactions(t *testing.T) {
	e := newMirror(t, nil)
	abort, commit := &records.EndTxn{CoordinatorEpoch: 9}, &records.EndTxn{Commit: true}
	e.copy(t, marker(0, 4, abort), marker(1, 4, nil), produced(3, 5, 0, 17, true), produced(7, 6, 0, 0, true), marker(9, 5, abort))
	if e.wantAborted(t, storage.AbortedTxn{ProducerID: 5, FirstOffset: 3}); e.Log().Offsets().LastStable != 7 {
		t.Fatalf("last stable offset %d", e.Log().Offsets().LastStable)
	}
	if e.copy(t, marker(10, 6, commit)); e.Log().Offsets().LastStable != 11 {
		t.Fatalf("last stable offset %d", e.Log().Offsets().LastStable)
	}
}

func TestMirrorStopsAtALostMarker(t *testing.T) {
	for name, next := range map[string][]byte{"emptied": marker(1, 5, nil), "removed": produced(2, 5, 1, 0, false)} {
		e := newMirror(t, nil)
		e.copy(t, produced(0, 5, 0, 0, true))
		if stop, ok := errors.AsType[*UnmirrorableError](Of(e.Replica).Append(1, next)); !ok || !stop.LostMarker || e.Log().LogEnd() != 1 {
			t.Errorf("%s: %v", name, stop)
		}
	}
}

func TestAbortOpenIsIdempotent(t *testing.T) {
	e := newMirror(t, nil)
	e.copy(t, marker(0, 6, &records.EndTxn{CoordinatorEpoch: 9}), produced(1, 6, 3, 0, true), produced(2, 5, 0, 0, true))
	want := []mirror.Transaction{{ProducerID: 6, ProducerEpoch: 3, FirstOffset: 1}, {ProducerID: 5, FirstOffset: 2}}
	same := func(got []mirror.Transaction, err error) {
		t.Helper()
		if err != nil || !slices.Equal(got, want) {
			t.Fatalf("got %v, %v", got, err)
		}
	}
	same(Of(e.Replica).OpenTransactions())
	e.enter(mirror.Stopping)
	if _, err := Of(e.Replica).AbortOpen(1); !errors.As(err, new(*StateError)) {
		t.Fatalf("while the ending can be cancelled: %v", err)
	}
	e.enter(mirror.Aborting)
	same(Of(e.Replica).AbortedAtCut())
	same(Of(e.Replica).AbortOpen(1))
	e.enter(mirror.Ended)
	e.lead(2, 1)
	if _, err := e.write(produced(0, retiredBelow, 0, 0, true)); err != nil {
		t.Fatal(err)
	}
	if again, err := Of(e.Replica).AbortOpen(2); err != nil || len(again) > 0 || e.Log().Offsets().LastStable != 5 {
		t.Fatalf("aborted %v again, %v; last stable offset %d", again, err, e.Log().Offsets().LastStable)
	}
	same(Of(e.Replica).AbortedAtCut())
	e.wantAborted(t, storage.AbortedTxn{ProducerID: 6, FirstOffset: 1}, storage.AbortedTxn{ProducerID: 5, FirstOffset: 2})
}

func TestAbortOpenSparesOwnTransactionsBelowTheCut(t *testing.T) {
	e := newMirror(t, nil)
	Set(e.Replica, &mirror.Topic{State: mirror.Ended, Cuts: []mirror.Cut{{Offset: 10, Epoch: 1}}})
	e.lead(2, 1) // by an unclean election, without the mirrored records
	if _, err := e.write(produced(0, retiredBelow, 0, 0, true)); err != nil {
		t.Fatal(err)
	}
	if aborted, err := Of(e.Replica).AbortOpen(2); err != nil || len(aborted) > 0 {
		t.Fatalf("aborted %v, %v", aborted, err)
	}
}

func TestTrimProducersKeepsOpenTransactions(t *testing.T) {
	e := newMirror(t, nil)
	for id := range int64(2 * fewProducers) {
		e.copy(t, produced(id, id, 0, 0, id == 7))
	}
	Of(e.Replica).TrimProducers(start.Add(2*day), day.Milliseconds())
	if n, stable := e.Log().Producers().Count(), e.Log().Offsets().LastStable; n != 1 || stable != 7 {
		t.Errorf("%d producers, last stable offset %d", n, stable)
	}
}
