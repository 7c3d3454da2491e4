package copier

import (
	"slices"
	"strings"
	"testing"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/mirror"
)

// pauseInTransaction copies offsets 0 to 3, of which the last begins a transaction. It then pauses for longer than
// delete.retention.ms between two changes of the source.
func (r *rig) pauseInTransaction(write, clean func()) {
	r.fill(3)
	r.log.addAs(transactional(7), "a=1")
	r.start()
	r.enter(mirror.Paused)
	r.change(write)
	r.pass(2 * deleteRetention)
	r.change(clean)
	r.enter(mirror.Mirroring)
}

func (r *rig) wantNoOpenTransaction() {
	r.Helper()
	if s := r.status(); len(s.Open) > 0 {
		r.Fatalf("%+v", s)
	}
}

func TestHoleThatMayHideAMarkerCannotBeAccepted(t *testing.T) {
	for name, clean := range map[string]func(l *sourceLog){
		"compacted":                      func(l *sourceLog) { l.compact(3, 6) },
		"deleted up to the mirror's end": func(l *sourceLog) { l.start = 4; l.compact(0, 6) },
		"covered by a source that is a mirror": func(l *sourceLog) {
			l.compact(3, 6)
			l.batches = slices.Insert(l.batches, 3, batch.AppendEmpty(nil, 3, 3, 0))
		},
	} {
		t.Run(name, func(t *testing.T) {
			eachRelease(t, func(r *rig) {
				r.pauseInTransaction(func() {
					r.log.add("b=1")
					r.log.addMarker(7, false)
					r.log.addAs(transactional(7), "b=2")
					r.log.addMarker(7, true)
				}, func() { clean(r.log) })
				r.wantStop(mirror.Tombstones, 4)
				if stop := r.status().Stop; stop.Offset != 0 || !strings.Contains(stop.Message, "began at offset 3") {
					r.Fatalf("%+v", stop)
				}
				r.enter(mirror.Mirroring, func(t *mirror.Topic) { t.AcceptGaps = map[int32]int64{0: r.log.end} })
				r.wantStop(mirror.Tombstones, 4)
			})
		})
	}
}

func TestHoleAfterTheMarkerCanBeAccepted(t *testing.T) {
	eachRelease(t, func(r *rig) {
		r.tuning.MinFetch = 1 // each later transaction is open between two fetches
		r.pauseInTransaction(func() {
			r.log.addMarker(7, true)
			r.log.add("k0")
			r.log.addAs(transactional(7), "a=2")
			r.log.add("k1")
			r.fill(1)
			r.log.addMarker(7, true)
		}, func() { r.log.compact(5, 6); r.log.compact(7, 8) })
		r.wantStop(mirror.Tombstones, 5)
		r.accept()
		r.wantSame()
		r.wantNoOpenTransaction()
	})
}

func TestRecordsUpToTheMarkerAreCopiedBeforeAHole(t *testing.T) {
	eachRelease(t, func(r *rig) {
		r.pauseInTransaction(func() { r.log.addMarker(7, true); r.log.add("k0"); r.fill(1) }, func() { r.log.compact(5, 6) })
		r.wantStop(mirror.Tombstones, 5)
		r.accept()
		r.wantSame()
		r.wantNoOpenTransaction()
	})
}

func TestGapDropsATransactionWhoseMarkerWasDeleted(t *testing.T) {
	eachRelease(t, func(r *rig) {
		r.pauseInTransaction(func() { r.log.addMarker(7, false); r.fill(3) }, func() { r.log.start = 5; r.log.compact(0, 6) })
		r.wantSame()
		r.wantNoOpenTransaction()
	})
}

func TestHoleInATransactionThatTheSourceStillHasCanBeAccepted(t *testing.T) {
	for _, fetchBytes := range []int32{1, 1 << 16} {
		eachRelease(t, func(r *rig) {
			r.tuning.MinFetch = fetchBytes
			r.pauseInTransaction(func() {
				for _, record := range []string{"b=1", "c=1", "b=2", "b=3"} {
					r.log.addAs(transactional(7), record)
				}
				r.log.addMarker(7, true)
			}, func() { r.log.compact(4, 5); r.log.compact(6, 7) })
			r.wantStop(mirror.Tombstones, 4)
			r.accept()
			r.wantSame()
			r.wantNoOpenTransaction()
		})
	}
}

func TestEveryOpenTransactionMustRemainAtTheSource(t *testing.T) {
	eachRelease(t, func(r *rig) {
		r.log.addAs(transactional(8), "older=1")
		r.pauseInTransaction(func() {
			r.log.addMarker(7, false)
			r.log.addMarker(8, true)
		}, func() { r.log.compact(4, 6) })
		r.wantStop(mirror.Tombstones, 5)
		if stop := r.status().Stop; stop.Offset != 0 || !strings.Contains(stop.Message, "began at offset 4") {
			r.Fatalf("%+v", stop)
		}
	})
}
