package dirs

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/checkpoint"
)

// TestLoadBesideUsers: after a power cut a Set is used while its logs are recovered. The owner says which come first, and is
// told of each; what the checkpoint files say of the others stays there; a stop before the end is not a clean one.
func TestLoadBesideUsers(t *testing.T) {
	n := newNode(t)
	n.start()
	for p := range int32(6) {
		l, _ := n.create(tp("t", p), uuid.UUID{0: 1, 15: 9})
		n.append(l, "a", "b", "c")
		l.SetHighWatermark(2)
	}
	if err := n.set.WriteHighWatermarks(); err != nil {
		t.Fatal(err)
	}
	n.die()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	o, loaded := n.options(), make(chan int32)
	o.RecoveryThreads, o.Loaded = 1, func(p checkpoint.TopicPartition) {
		select {
		case loaded <- p.Partition:
		case <-ctx.Done():
		}
	}
	s, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	if !s.Find() {
		t.Fatal("nothing to recover")
	}
	s.First(func(p checkpoint.TopicPartition) bool { return p.Partition >= 4 })
	done := make(chan error)
	go func() { done <- s.Load(ctx) }()
	if a, b := <-loaded, <-loaded; a != 4 || b != 5 {
		t.Errorf("%d and %d are loaded first", a, b)
	}
	if l, _ := s.Log(tp("t", 5)); l == nil || l.LogEnd() != 3 || s.Loading(tp("t", 5)) {
		t.Errorf("a partition that is loaded: %v, loading %v", l, s.Loading(tp("t", 5)))
	}
	if l, _ := s.Log(tp("t", 3)); l != nil || !s.Loading(tp("t", 3)) {
		t.Errorf("a partition that is not loaded: %v, loading %v", l, s.Loading(tp("t", 3)))
	}
	if err := s.WriteHighWatermarks(); err != nil {
		t.Fatal(err)
	}
	if got := n.read("/a/" + checkpoint.HighWatermarkFile); strings.Count(got, " 2\n") != 6 {
		t.Errorf("the file has forgotten what is not loaded: %q", got)
	}
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	if err := s.Close(7); err != nil {
		t.Fatal(err)
	}
	if slices.Contains(n.ls("/a"), checkpoint.CleanShutdownFile) || !slices.Contains(n.ls("/b"), checkpoint.CleanShutdownFile) {
		t.Errorf("/a was not loaded and is closed with %v, /b was and has %v", n.ls("/a"), n.ls("/b"))
	}
	if got := n.read("/a/" + checkpoint.HighWatermarkFile); strings.Count(got, " 2\n") != 6 {
		t.Errorf("after the stop: %q", got)
	}
}
