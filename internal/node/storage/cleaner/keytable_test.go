package cleaner

import (
	"fmt"
	"math"
	"reflect"
	"testing"
)

func numberedKey(n int64) []byte { return fmt.Appendf(nil, "key %d", n) }

func TestKeyTableCapacity(t *testing.T) {
	const many = math.MaxInt64
	for _, c := range []struct {
		slots   int64
		load    float64
		records int64
		keys    int64
		bytes   int
	}{
		{slots: 1000, load: 0.9, records: many, keys: 900, bytes: 24_000},
		{slots: 1000, load: 0.5, records: many, keys: 500, bytes: 24_000},
		{slots: 1000, load: 1, records: many, keys: 999, bytes: 24_000},
		{slots: 1000, load: 1e-300, records: many, keys: 1, bytes: 24_000},
		{slots: 1000, load: 0.5, records: 19, keys: 19, bytes: 40 * 24},
		{slots: 1000, load: 1, records: 8, keys: 8, bytes: 16 * 24},
		{slots: 10, load: 0.9, records: many, keys: 9, bytes: 16 * 24},
		{slots: 0, load: 0.9, records: many, keys: 1, bytes: 8 * 24},
	} {
		var table keyTable
		table.prepare(c.slots*slotBytes, c.load, 0, c.records)
		var keys int64
		for ; !table.full(); keys++ {
			table.learn(numberedKey(keys), keys)
		}
		bytes := 8*cap(table.tags) + int(reflect.TypeFor[keyEntry]().Size())*cap(table.entries)
		if keys != c.keys || bytes != c.bytes {
			t.Errorf("%+v: %d keys in %d bytes", c, keys, bytes)
		}
		for n := range keys + 100 {
			if table.supersedes(numberedKey(n), n-1) != (n < keys) || table.supersedes(numberedKey(n), n) {
				t.Fatalf("%+v: wrong about key %d", c, n)
			}
		}
	}
}

func TestKeyTableKeepsNewestOffsetsOfOneRun(t *testing.T) {
	var table keyTable
	for _, first := range []int64{math.MaxInt64 - 300, 0} { // the second run reuses the memory
		table.prepare(1000*slotBytes, 0.5, first, 300)
		if table.supersedes(numberedKey(1), -1) || table.occupancy() != 0 {
			t.Fatal("a prepared table is not empty")
		}
		for i := range int64(300) {
			table.learn(numberedKey(i%100), first+i)
		}
		table.flush()
		for i := range int64(100) {
			if newest := first + 200 + i; !table.supersedes(numberedKey(i), newest-1) || table.supersedes(numberedKey(i), newest) {
				t.Fatalf("key %d is not at offset %d", i, newest)
			}
		}
		if table.keys != 100 || table.supersedes([]byte{}, -1) {
			t.Errorf("%d keys", table.keys)
		}
	}
}

// A client that could predict digests could search for two keys that share one.
func TestDigestsDifferBetweenRuns(t *testing.T) {
	var a, b keyTable
	seen := map[keyDigest]bool{}
	for _, table := range []*keyTable{&a, &a, &b} {
		table.prepare(1000*slotBytes, 0.9, 0, 1000)
		seen[table.digest([]byte("key"))] = true
	}
	if len(seen) != 3 {
		t.Errorf("three runs have %d digests for one key", len(seen))
	}
}

func TestSearchComparesTheWholeDigestAndWrapsAround(t *testing.T) {
	var table keyTable
	table.prepare(16*slotBytes, 1, 0, 100)
	last := keyDigest{high: math.MaxUint64, low: math.MaxUint64}
	table.tags[1] = last.tag() * everyTag // the last bucket is full
	table.entries[15].setDigest(last)
	table.entries[15].setOffset(0)
	if slot, known := table.search(last); slot != 15 || !known {
		t.Errorf("slot %d, known %v", slot, known)
	}
	for bit := range 64 {
		others := []keyDigest{{last.high ^ 1<<bit, last.low}}
		if bit != 7 { // a tag has no space for it
			others = append(others, keyDigest{last.high, last.low ^ 1<<bit})
		}
		for _, d := range others {
			if slot, known := table.search(d); slot != 0 || known {
				t.Errorf("%x: slot %d, known %v", d, slot, known)
			}
		}
	}
}

func BenchmarkKeyTableLearn(b *testing.B) {
	var table keyTable
	table.prepare(128<<20, 0.9, 0, 1<<20+1)
	keys := make([][]byte, 1<<20)
	for i := range keys {
		keys[i] = numberedKey(int64(i))
	}
	b.ResetTimer()
	for i := range b.N {
		table.learn(keys[i&(1<<20-1)], int64(i))
	}
}
