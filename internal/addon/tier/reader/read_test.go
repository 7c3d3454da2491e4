package reader

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/archive"
	"weir/internal/addon/tier/store"
	"weir/internal/common/base/notice"
	"weir/internal/node/replication/wholelog"
	"weir/internal/node/storage"
	"weir/internal/node/storage/epoch"
)

func TestEveryOffsetReadsToTheEnd(t *testing.T) {
	for name, o := range map[string]archive.Options{
		"plain files": {Layout: archive.Local},
		"chunks":      {Layout: archive.Aiven, ChunkBytes: 700},
		"compressed":  {Layout: archive.Aiven, ChunkBytes: 700, Compress: true},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, setup{archive: &o}, func(t *testing.T, r *rig) {
				l := r.newLog().fill(30).roll().fill(1).roll().fill(7)
				l.write(l.options(), 0, 9000) // larger than a piece
				l.fill(9).offload()
				for from := l.fill(3).Log().LogEnd() - 1; from >= 0; from-- {
					l.wantAll(from)
					pause(time.Duration(from%2) * time.Minute) // empties the cache
				}
				if n := r.notices.Notices(); len(n) > 0 {
					t.Error(n)
				}
			})
		})
	}
}

func TestGapsOfCompactionAreNotDamage(t *testing.T) {
	withRig(t, setup{}, func(t *testing.T, r *rig) {
		l := r.newLog()
		var want []int64
		for i := range int64(30) {
			o := l.options()
			o.BaseOffset += i % 3 * 5
			if l.write(o, 1, 100); i == 20 {
				l.roll()
			}
			want = append(want, o.BaseOffset)
		}
		l.offload()
		for i, from := range slices.Backward(want) {
			if got, err := l.consume(max(from-int64(i%3), 0)); err != nil || !slices.Equal(got, want[i:]) {
				t.Errorf("from %d: %v, %v", from, got, err)
			}
		}
	})
}

// A change of any header byte, or of a record, either stops the reader at that batch or changes no offset.
func TestDamagedBatchIsNeverServedOrSkipped(t *testing.T) {
	for _, victim := range []int64{0, 3, 6, 7, 19} {
		for _, at := range []int64{0, 6, 7, 8, 10, 11, 12, 16, 18, 26, 100} {
			for _, bit := range []byte{1, 4} {
				withRig(t, setup{}, func(t *testing.T, r *rig) {
					l := r.newLog().fill(20)
					s := l.offload()[0]
					r.Change(s, ".log", func(b []byte) []byte { b[victim*batchLen+at] ^= bit; return b })
					for _, from := range []int64{victim, 0} {
						got, err := l.consume(from)
						if !errors.Is(err, wholelog.ErrUnavailable) || !isRun(got, from, victim) {
							t.Errorf("batch %d, byte %d, bit %d, from %d: %v, %v", victim, at, bit, from, got, err)
						}
					}
					if n := r.noticed(notice.RemoteSegmentDamaged); !strings.Contains(n, s.ID.String()) {
						t.Errorf("batch %d, byte %d: the notice is %q", victim, at, n)
					}
				})
			}
		}
	}
}

func TestAnotherCopyReplacesADamagedOne(t *testing.T) {
	for name, damage := range map[string]func([]byte) []byte{
		"flipped": func(b []byte) []byte { b[len(b)/2] ^= 1; return b },
		"cut":     func(b []byte) []byte { return b[:len(b)/2] },
		"missing": func([]byte) []byte { return nil },
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, setup{}, func(t *testing.T, r *rig) {
				l := r.newLog().fill(40).roll()
				r.Change(r.Upload(l.Replica, 0), ".log", damage)
				l.offload()
				if l.wantAll(0); r.noticed(notice.RemoteSegmentDamaged) == "" {
					t.Error("no notice")
				}
				if n := r.noticed(notice.RemoteSegmentDamaged); strings.Contains(n, "missing log") != (name == "missing") {
					t.Errorf("the notice is %q", n)
				}
			})
		})
	}
}

func TestOffsetIndexIsOnlyAHint(t *testing.T) {
	shift := func(field int, by int32) func([]byte) []byte {
		return func(b []byte) []byte {
			for e := range slices.Chunk(b, offsetEntryLen) {
				binary.BigEndian.PutUint32(e[field:], binary.BigEndian.Uint32(e[field:])+uint32(by))
			}
			return b
		}
	}
	for name, damage := range map[string]func([]byte) []byte{
		"missing": func([]byte) []byte { return nil }, "zeros": func(b []byte) []byte { return make([]byte, len(b)) },
		"garbage":        func(b []byte) []byte { return []byte(strings.Repeat("garbage", 20)) },
		"lower offsets":  shift(0, -1),
		"higher offsets": shift(0, 1), "much higher offsets": shift(0, 9),
		"inside batches": shift(4, 9), "later batches": shift(4, batchLen), "earlier batches": shift(4, -batchLen),
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, setup{}, func(t *testing.T, r *rig) {
				l := r.newLog().fill(50)
				r.Change(l.offload()[0], ".index", damage)
				for from := range int64(50) {
					l.wantAll(from)
					pause(time.Minute)
				}
			})
		})
	}
}

func TestFailuresAreRetriableAndPass(t *testing.T) {
	withRig(t, setup{}, func(t *testing.T, r *rig) {
		l := r.newLog().fill(10)
		l.offload()
		r.SetLoaded(false)
		if _, err := l.consume(0); !errors.Is(err, wholelog.ErrNotLoaded) {
			t.Errorf("without metadata: %v", err)
		}
		r.SetLoaded(true)
		r.OnGet(func(context.Context, string) error { return store.ErrDenied })
		var gets int
		for i := range 100 {
			if _, err := l.consume(0); !errors.Is(err, wholelog.ErrUnavailable) || !errors.Is(err, store.ErrDenied) {
				t.Fatalf("with a store that refuses: %v", err)
			}
			if i == 0 {
				gets = r.Gets()
			}
		}
		if n := r.noticed(notice.RemoteReadFailed); r.Gets() != gets || !strings.Contains(n, "denies access") {
			t.Errorf("%d retries without a backoff; notice %q", r.Gets()-gets, n)
		}
		r.OnGet(nil)
		pause(time.Second)
		l.wantAll(0)
		got := r.reader.Stats(func(string) bool { return true }).Topics["t"]
		if got.Errors != 100 || got.Bytes != 10*batchLen {
			t.Errorf("%+v", got)
		}
	})
}

func TestOffsetsInNeitherTier(t *testing.T) {
	withRig(t, setup{}, func(t *testing.T, r *rig) {
		l := r.newLog().fill(2).roll().fill(2).roll().fill(2)
		segments := l.offload()
		r.Forget(segments[1])
		if got, err := l.consume(0); err != nil || !slices.Equal(got, []int64{0, 1, 4, 5}) || r.noticed(notice.RemoteSegmentDamaged) == "" {
			t.Errorf("a lost segment: %v, %v, %v", got, err, r.notices.Notices())
		}
		r.Forget(segments[0])
		if _, err := l.consume(0); !errors.Is(err, wholelog.ErrUnavailable) {
			t.Errorf("before the log start has passed expired segments: %v", err)
		}
		check(t, l.RaiseLogStart(l.epoch, 4))
		if _, err := l.consume(0); !errors.As(err, new(*storage.OutOfRangeError)) {
			t.Errorf("afterwards: %v", err)
		}
	})
}

func TestRecordsThatAnUncleanElectionRemovedAreNotServed(t *testing.T) {
	withRig(t, setup{}, func(t *testing.T, r *rig) {
		deposed := r.newLog().fill(10).roll()
		r.Upload(deposed.Replica, 0)
		r.logs = 0
		l := r.newLog().fill(4).roll()
		own := r.Upload(l.Replica, 0)
		l.lead(2)
		l.fill(3).roll()
		r.Forget(l.offload()[0])
		r.Forget(own)
		var epochs []int32
		for from := int64(0); from < 7; {
			batches, _, err := l.read(request(from))
			check(t, err)
			for _, b := range batches {
				epochs, from = append(epochs, b.LeaderEpoch()), b.NextOffset()
			}
		}
		if !slices.Equal(epochs, []int32{1, 1, 1, 1, 2, 2, 2}) {
			t.Error(epochs)
		}
		if found, _, err := r.reader.MaxTimestamp(t.Context(), l.Replica, l.epoch, 0); err != nil || found.Offset != 6 {
			t.Errorf("the largest timestamp: %+v, %v", found, err)
		}
	})
}

func TestStateOfASegment(t *testing.T) {
	withRig(t, setup{}, func(t *testing.T, r *rig) {
		s := r.newLog().fill(3).offload()[0]
		if epochs, producers, err := r.reader.State(t.Context(), s); err != nil || string(epochs) != "0\n1\n1 0\n" || len(producers) == 0 {
			t.Errorf("%q, %q, %v", epochs, producers, err)
		}
		r.Change(s, ".snapshot", func([]byte) []byte { return nil })
		_, _, err := r.reader.State(t.Context(), s)
		if !errors.Is(err, wholelog.ErrUnavailable) || r.noticed(notice.RemoteSegmentDamaged) == "" {
			t.Errorf("without the snapshot: %v", err)
		}
	})
}

func FuzzParse(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x05\x00\x00\x01\x00"), false)
	f.Add(markerBatch(7, 1, 1, true), true)
	f.Fuzz(func(t *testing.T, data []byte, hint bool) {
		s := &tier.Segment{StartOffset: 5, EndOffset: 1000, Size: int64(len(data)), Epochs: epoch.History{{Epoch: 1}}}
		if p, err := parsePiece(s, mark{offset: 7, hint: hint}, data); err == nil {
			for i := range p.count() {
				if b := p.batch(i); !b.CheckCRC() || b.LastOffset() >= p.next || b.LastOffset() > s.EndOffset {
					t.Errorf("batch %d is accepted", i)
				}
			}
		}
		s.Size = 1 << 20
		m, _ := parseMarks(s, data, 10, len(data)%2 == 1)
		for i := 1; i < len(m); i++ {
			if m[i].offset <= m[i-1].offset || m[i].position <= m[i-1].position || m[i].position >= s.Size {
				t.Error(fmt.Sprint(m))
			}
		}
		if _, offset, _ := parseTimes(s, data).below(100); offset < 0 || s.StartOffset+offset > s.EndOffset {
			t.Errorf("time entry at %d", offset)
		}
		if list, _ := parseAborts(s, data); len(list) > 0 && list[len(list)-1].LastOffset > s.EndOffset {
			t.Error(list)
		}
	})
}
