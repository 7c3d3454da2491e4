package reassign

import (
	"slices"
	"testing"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

func TestBytesLeft(t *testing.T) {
	p := client.Partition{Topic: "t"}
	wanted := []assignment{{Partition: p, Replicas: []int32{1, 2, 3}, Dirs: []string{"/b", anywhere, anywhere}}}
	moves := []move{{Partition: admin.Partition{Topic: "t", Replicas: []int32{1, 2, 3}}, Adding: []int32{2, 3}}}
	dirs := map[replica]logDirState{{p, 1}: {now: "/a", size: 100, next: "/b", nextSize: 95}, {p, 2}: {now: "/a", size: 30}}
	if got := bytesLeft(wanted, moves, dirs); got != 5+70+100 {
		t.Errorf("%d bytes left", got)
	}
}

func TestWaitOutlastsLaggingMetadata(t *testing.T) {
	moving, stranded, done := status{moving: 1}, status{stranded: true}, status{}
	for name, polls := range map[string][]status{
		"done":      {done},
		"lagging":   {moving, stranded, stranded, done},
		"cancelled": append([]status{stranded, moving}, slices.Repeat([]status{stranded}, maxStrandedPolls)...),
	} {
		var watch outcomeWatch
		if last := slices.IndexFunc(polls, watch.observe); last != len(polls)-1 {
			t.Errorf("%s: the wait ended at poll %d of %d", name, last+1, len(polls))
		}
	}
}
