package cleaner

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"testing"

	"weir/internal/common/protocol/batch"
)

// Whether a record is judged by its bit or by the table, and whether the table fills up, only the newest of each key stays.
func TestOutdatedAgreesWithTheTable(t *testing.T) {
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 0))
		const first, records = 1000, 2000
		var table keyTable
		table.prepare((8+r.Int64N(400))*slotBytes, 0.9, first, records)
		keyCount, newest := 1+r.Int64N(300), map[int64]int64{}
		var keys []int64
		for offset := int64(first); offset < first+records && !table.full(); offset++ {
			key := r.Int64N(keyCount)
			table.outdated.checkOrder(offset, first+records)
			table.learn(numberedKey(key), offset)
			keys, newest[key] = append(keys, key), offset
		}
		table.flush()
		if !table.outdated.covers(first) || len(table.outdated.words) > len(table.tags) {
			t.Fatalf("seed %d: %d words for %d buckets", seed, len(table.outdated.words), len(table.tags))
		}
		s, from, count := sieve{newest: &table}, first+r.Int64N(7), 0
		for i, key := range keys {
			rec := batch.Record{Key: numberedKey(key), Offset: first + int64(i)}
			want := newest[key] > rec.Offset
			if s.superseded(traits{learned: true}, &rec) != want || s.superseded(traits{}, &rec) != want {
				t.Fatalf("seed %d: offset %d is superseded: %v", seed, rec.Offset, want)
			}
			if want && rec.Offset >= from {
				count++
			}
			if got := table.outdated.count(from, rec.Offset); table.outdated.covers(rec.Offset) && got != count {
				t.Fatalf("seed %d: %d offsets of [%d, %d] are outdated, want %d", seed, got, from, rec.Offset, count)
			}
		}
	}
}

// misnumbered returns an uncompressed batch whose records have the given offset deltas and keys of one letter.
func misnumbered(keys string, deltas ...int) batch.Batch {
	w := batch.NewBuilder(batch.NewOptions())
	for i := range keys {
		w.Append(start.UnixMilli(), []byte{keys[i]}, []byte("1"), nil)
	}
	b := w.Build()
	for i, delta := range deltas {
		at := bytes.Index(b[batch.HeaderLen:], []byte{2, keys[i], 2, '1'})
		binary.PutVarint(b[batch.HeaderLen+at-1:], int64(delta))
	}
	binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

// A record must not go because another one with its offset is superseded.
func TestSharedOffsetsRemoveNoOtherKey(t *testing.T) {
	for name, c := range map[string]struct {
		batches []batch.Batch
		cleaned int // batches that are compacted before the others are written
		want    string
	}{
		"in one batch":          {[]batch.Batch{misnumbered("ab", 0, 0), misnumbered("a")}, 0, "0-1[0:b=1] 2-2[2:a=1]"},
		"in an earlier batch":   {[]batch.Batch{misnumbered("b"), misnumbered("a", -1), misnumbered("a")}, 0, "0-0[0:b=1] 2-2[2:a=1]"},
		"in a later batch":      {[]batch.Batch{misnumbered("a", 1), misnumbered("b", 1), misnumbered("ca", 1, 2), misnumbered("d")}, 0, "1-1[2:b=1] 2-3[3:c=1 4:a=1] 4-4[4:d=1]"},
		"below the dirty range": {[]batch.Batch{misnumbered("b", 1), misnumbered("a"), misnumbered("a")}, 1, "0-0[1:b=1] 2-2[2:a=1]"},
	} {
		t.Run(name, func(t *testing.T) {
			e := newEnv(t, nil)
			for i, b := range c.batches {
				e.replicate(b, e.log.LogEnd(), 2)
				if i+1 == c.cleaned || i+1 == len(c.batches) {
					e.roll()
					e.clean()
				}
			}
			e.expect(c.want)
		})
	}
}

func TestSupersededBatchIsKnownWithoutItsRecords(t *testing.T) {
	var table keyTable
	table.prepare(1000*slotBytes, 0.9, 0, 100)
	r := run{keys: &table}
	var batches []batch.Batch
	for i, recs := range [][]kv{{{"a", "1"}, {"b", ""}}, {{"a", "2"}, {"", "2"}}, {{"a", "3"}, {"b", "3"}}, {{"a", "4"}}} {
		b := batch.Batch(build(spec{recs: recs, codec: batch.Lz4}, 1))
		b.SetBaseOffset(int64(2 * i))
		if err := r.learnKeys(batch.Entry(b)); err != nil {
			t.Fatal(err)
		}
		table.outdated.endBatch(b.LastOffset())
		batches = append(batches, b)
	}
	table.flush()
	s := sieve{newest: &table}
	var got []int
	for _, b := range batches {
		got = append(got, s.supersededWhole(s.traits(batch.Entry(b), liveData, false), batch.Entry(b)))
	}
	if fmt.Sprint(got) != "[2 0 0 0]" {
		t.Errorf("superseded: %v", got)
	}
}
