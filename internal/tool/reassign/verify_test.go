package reassign

import (
	"testing"

	"weir/internal/admin"
	"weir/internal/admin/client"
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
