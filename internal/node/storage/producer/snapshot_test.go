package producer

import (
	"encoding/hex"
	"slices"
	"strings"
	"testing"
)

// The bytes of a snapshot that Apache Kafka 4.3.1 wrote at the end of a partition with one transactional producer.
const kafkaSnapshot = "0001" + "42331e35" + "00000001" + "0000000000000001" + "0004" + "ffffffff" + "ffffffffffffffff" + "00000000" + "000001a22a7f73e4" + "00000000" + "ffffffffffffffff"

func TestSnapshotBytes(t *testing.T) {
	want, err := hex.DecodeString(kafkaSnapshot)
	if err != nil {
		t.Fatal(err)
	}
	entries, err := Decode(want)
	if err != nil || len(entries) != 1 {
		t.Fatal(entries, err)
	}
	if got := Encode(entries); !slices.Equal(got, want) {
		t.Fatalf("%x", got)
	}
	for i := range want {
		bad := slices.Clone(want)
		bad[i] ^= 0x10
		if _, err := Decode(bad); err == nil {
			t.Errorf("accepted with byte %d flipped", i)
		}
		if _, err := Decode(want[:i]); err == nil {
			t.Errorf("accepted when cut to %d bytes", i)
		}
	}
}

func FuzzDecode(f *testing.F) {
	seed, err := hex.DecodeString(kafkaSnapshot)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(seed)
	f.Add(Encode(nil))
	f.Add([]byte(strings.Repeat("\x00", 20)))
	f.Fuzz(func(t *testing.T, b []byte) {
		entries, err := Decode(b)
		if err != nil {
			return
		}
		if again, err := Decode(Encode(slices.Clone(entries))); err != nil || len(again) != len(entries) {
			t.Fatalf("%d entries became %d: %v", len(entries), len(again), err)
		}
	})
}
