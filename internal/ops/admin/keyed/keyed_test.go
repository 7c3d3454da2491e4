package keyed

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func user(n int) []byte { return fmt.Append(nil, "user", n) }

// The partitions are those that kcat chose among seven. The last row follows the source of Sarama and kafka-go.
func TestHashesAgreeWithTheLibraries(t *testing.T) {
	for name, want := range map[string][]int32{
		"murmur2_random":    {4, 1, 0, 3, 2, 1, 6, 2, 1, 5},
		"consistent_random": {5, 2, 3, 5, 4, 0, 0, 5, 4, 1},
		"fnv1a_random":      {0, 2, 3, 5, 1, 3, 4, 6, 2, 4},
		"fnv1a-reference":   {2, 0, 6, 4, 1, 6, 5, 3, 0, 5},
	} {
		h, err := ParseHash(name)
		if err != nil {
			t.Fatal(err)
		}
		for n, partition := range want {
			if got := h.Partition(user(n), 7); got != partition {
				t.Errorf("%s puts %s into partition %d, want %d", name, user(n), got, partition)
			}
		}
	}
	if _, err := ParseHash("md5"); err == nil {
		t.Error("an unknown hash was accepted")
	}
}

// writer is a producer that has written so many keys, each to the partition that place returns.
type writer struct {
	keys  int
	place func(key []byte) int32
}

func hashed(keys int, h Hash, count int) writer {
	return writer{keys, func(key []byte) int32 { return h.Partition(key, count) }}
}

func custom(keys, count int) writer {
	return writer{keys, func(key []byte) int32 { return CRC32.Partition(append([]byte("salt"), key[4:]...), count) }}
}

// newSample returns a sample of all records. The keys are numbered from first, through all writers.
func newSample(count, first int, writers ...writer) *sample {
	holders := map[string][]int32{}
	for _, w := range writers {
		for range w.keys {
			holders[string(user(first))] = []int32{w.place(user(first))}
			first++
		}
	}
	s := &sample{isWhole: true}
	s.conclude(holders, count)
	return s
}

func TestHashesThatFit(t *testing.T) {
	type testCase struct {
		count   int
		writers []writer
		want    []Hash
	}
	cases := map[string]testCase{
		"empty":   {6, nil, []Hash{Murmur2}},
		"mixed":   {6, []writer{hashed(300, CRC32, 6), hashed(40, Murmur2, 6)}, nil},
		"a stray": {6, []writer{hashed(40, CRC32, 6), custom(2, 6)}, nil},
		"custom":  {6, []writer{custom(300, 6)}, nil},
		"grown":   {10, []writer{hashed(50, CRC32, 3)}, []Hash{CRC32}},
		"growing": {10, []writer{hashed(50, CRC32, 3), hashed(50, CRC32, 10)}, nil},
	}
	for _, h := range Hashes() {
		for _, count := range []int{3, 6, 1000} {
			cases[fmt.Sprint(h, count)] = testCase{count, []writer{hashed(400, h, count)}, []Hash{h}}
		}
	}
	for name, c := range cases {
		if got := newSample(c.count, 1000, c.writers...).hashes; !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// However few keys a common hash has placed, another key goes where that hash puts it, or is refused.
func TestFewKeysNeverMisplace(t *testing.T) {
	refused := 0
	for _, h := range Hashes() {
		for _, count := range []int{2, 3, 4, 6, 16} {
			for keys := 1; keys <= 40; keys++ {
				s := newSample(count, 100*keys, hashed(keys, h, count))
				for n := 100 * keys; n < 100*keys+keys+10; n++ {
					got, err := s.locate(user(n), count)
					isKnown := n < 100*keys+keys || keys > 30
					if err != nil && isKnown || err == nil && got != h.Partition(user(n), count) {
						t.Fatalf("%d keys by %s in %d partitions: key %d goes to %d (%v)",
							keys, h, count, n, got, err)
					}
					if err != nil {
						refused++
					}
				}
			}
		}
	}
	if refused == 0 {
		t.Error("no key was ambiguous")
	}
}

// After a topic has grown, another hash can fit its few keys by chance.
func TestFewKeysOfAGrownTopicNeverMisplace(t *testing.T) {
	for _, h := range Hashes() {
		for first := range 300 {
			s, key := newSample(6, first, hashed(1+first%3, h, 3)), user(1000+first)
			if got, err := s.locate(key, 6); err == nil && got != h.Partition(key, 6) {
				t.Fatalf("%s goes to %d, as by %v and not by %s", key, got, s.hashes, h)
			}
		}
	}
}

func TestKeyInTwoPartitionsFitsNoHash(t *testing.T) {
	s, home := &sample{isWhole: true}, CRC32.Partition(user(0), 3)
	s.conclude(map[string][]int32{string(user(0)): {home, (home + 1) % 3}}, 3)
	if len(s.hashes) > 0 {
		t.Errorf("%v fit", s.hashes)
	}
}

// With two partitions, all hashes agree about some of the keys. Even so, the unread ones may follow none of them.
func TestUnreadRecordsAreNotAnEmptyTopic(t *testing.T) {
	for want, failure := range map[string]error{
		"partition 1 cannot be read": describeFailure(1, errors.New("no leader")),
		"older ones may":             nil,
	} {
		s := &sample{failure: failure}
		s.conclude(nil, 2)
		for n := range 50 {
			if _, err := s.locate(user(n), 2); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
	}
}
