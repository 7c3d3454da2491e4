package reassign

import (
	"testing"

	"weir/internal/admin/client"
)

func TestBytesLeft(t *testing.T) {
	p := client.Partition{Topic: "t"}
	wanted := []assignment{{p, []int32{1, 2, 3}, []string{"/b", anywhere, anywhere}}}
	moves := []move{{Partition: p, replicas: []int32{1, 2, 3}, adding: []int32{2, 3}}}
	dirs := map[replica]logDirState{{p, 1}: {now: "/a", size: 100, next: "/b", nextSize: 95}, {p, 2}: {now: "/a", size: 30}}
	if got := bytesLeft(wanted, moves, dirs); got != 5+70+100 {
		t.Errorf("%d bytes left", got)
	}
}
