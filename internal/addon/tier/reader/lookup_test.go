package reader

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"weir/internal/addon/tier/reader/readertest"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

func TestLookupsAgreeWithTheRecords(t *testing.T) {
	for seed := range uint64(12) {
		withRig(t, setup{}, func(t *testing.T, r *rig) {
			l, random := r.newLog(), rand.New(rand.NewPCG(seed, 0))
			var records []storage.TimestampOffset
			for i := range int64(120) {
				timestamp := 1 + i*int64(seed%2) + random.Int64N(60)
				records = append(records, storage.TimestampOffset{Timestamp: timestamp, Offset: i, LeaderEpoch: l.epoch})
				if l.write(l.options(), timestamp, 100); i%35 == 34 {
					l.roll().lead(l.epoch + 1)
				}
			}
			for _, s := range r.Offload(l.Replica) {
				r.Change(s, ".timeindex", func(b []byte) []byte {
					for e := range slices.Chunk(b, timeEntryLen) {
						binary.BigEndian.PutUint64(e, binary.BigEndian.Uint64(e)-seed%3*70%100)
					}
					return b
				})
			}
			largest := slices.MaxFunc(records, func(a, b storage.TimestampOffset) int { return int(a.Timestamp - b.Timestamp) })
			if got, ok, err := r.reader.MaxTimestamp(t.Context(), l.Replica, l.epoch, partition.ReadUncommitted); err != nil || !ok || got != largest {
				t.Errorf("seed %d: the largest is %+v, %v; want %+v", seed, got, err, largest)
			}
			start := int64(seed) * 5
			check(t, l.RaiseLogStart(l.epoch, start))
			for timestamp := range int64(190) {
				i := slices.IndexFunc(records, func(x storage.TimestampOffset) bool { return x.Offset >= start && x.Timestamp >= timestamp })
				got, ok, err := r.reader.OffsetForTimestamp(t.Context(), l.Replica, timestamp, l.epoch, partition.ReadUncommitted)
				if err != nil || ok != (i >= 0) || ok && got != records[i] {
					t.Fatalf("seed %d, time %d: %+v, %v, %v; want offset %d", seed, timestamp, got, ok, err, i)
				}
			}
		})
	}
}

func TestLookupReadsLittleAndEndsWithItsContext(t *testing.T) {
	withRig(t, setup{}, func(t *testing.T, r *rig) {
		l := r.newLog().fill(300).roll().fill(300)
		l.offload()
		l.fill(1)
		r.OnGet(readertest.Hang)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if got, _, err := r.reader.OffsetForTimestamp(ctx, l.Replica, 6000, l.epoch, 0); err != nil || got.Offset != 600 {
			t.Errorf("a local record: %+v, %v", got, err)
		}
		if _, _, err := r.reader.OffsetForTimestamp(ctx, l.Replica, 1, l.epoch, 0); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("with a hung store: %v", err)
		}
		r.OnGet(nil)
		if got, _, err := r.reader.OffsetForTimestamp(t.Context(), l.Replica, 5505, l.epoch, 0); err != nil || got.Offset != 551 || r.Gets() > 10 {
			t.Errorf("%+v, %v after %d reads", got, err, r.Gets())
		}
	})
}
