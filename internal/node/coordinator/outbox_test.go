package coordinator

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"weir/internal/common/base/clock"
)

type fakeNode struct {
	Node
	closed bool
}

func (n *fakeNode) Close() { n.closed = true }

// heldRequest is in flight until it gets the items to send again.
type heldRequest struct {
	node  Node
	items string
	later chan []string
}

func TestOutboxOverlapsRequestsAndOrdersEachKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var nodes []*fakeNode
		connect := func(int32) Node {
			nodes = append(nodes, new(fakeNode))
			return nodes[len(nodes)-1]
		}
		requests := make(chan heldRequest, 10)
		deliver := func(n Node, items []string) []string {
			r := heldRequest{n, strings.Join(items, " "), make(chan []string)}
			clear(items)
			requests <- r
			return <-r.later
		}
		out := NewParallelOutbox(clock.System{}, connect, deliver, 2, func(item string) string { return item[:1] })
		expect := func(want string, puts ...string) (got heldRequest) {
			t.Helper()
			for _, item := range puts {
				out.Put(1, item)
			}
			synctest.Wait()
			if len(requests) > 0 {
				got = <-requests
			}
			if got.items != want {
				t.Fatalf("sent %q, want %q", got.items, want)
			}
			return got
		}

		lone := expect("a0", "a0")
		close(lone.later)
		expect("")
		first := expect("a1", "a1")
		expect("", "a2") // a connection is free, but the key is in flight
		second := expect("b1", "b1")
		if first.node != lone.node || second.node == first.node {
			t.Error("a second connection must be used exactly when the first is busy")
		}
		expect("", "c1", "d1")
		close(second.later)
		close(expect("c1 d1").later)
		expect("")
		first.later <- []string{"a1"}
		close(expect("a1 a2").later)

		out.Stop()
		if slices.ContainsFunc(nodes, func(n *fakeNode) bool { return !n.closed }) {
			t.Error("a connection stays open")
		}
	})
}
