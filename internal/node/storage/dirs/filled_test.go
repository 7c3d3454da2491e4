package dirs

import (
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/uuid"
)

// filled is a node that has run and whose process has just died, with unsynced records in a log of /a.
func filled(t *testing.T) *node {
	t.Helper()
	n := newNode(t)
	n.start()
	l, _ := n.create(tp("t", 0), uuid.UUID{0: 1, 15: 9})
	n.append(l, "a", "b", "c")
	n.append(l, "d")
	return n
}

func (n *node) die() {
	n.t.Helper()
	if err := n.set.Crash(); err != nil {
		n.t.Fatal(err)
	}
	n.log.Reset()
}

func (n *node) wantEnd(want int64) {
	n.t.Helper()
	l, _ := n.set.Log(tp("t", 0))
	if l == nil || l.LogEnd() != want {
		n.t.Fatalf("log %v, want its end at %d\n%s", l, want, n.log.String())
	}
}

func (n *node) write(name, text string) {
	n.t.Helper()
	if err := vfs.WriteFileAtomic(n.disk, name, []byte(text)); err != nil {
		n.t.Fatal(err)
	}
}
