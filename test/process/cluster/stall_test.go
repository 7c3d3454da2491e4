package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/test/harness/testnode"
)

// No node reaches another, so the leader may keep its partition, and then commits all that it has appended.
func TestLeaderThatCannotCommitStoresNoRetries(t *testing.T) {
	t.Parallel()
	s := hire(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{}), Wired: true})
	s.Start(t)
	s.place(t, "t", [][]int32{{1, 2, 3}}, "min.insync.replicas=2")
	s.must(t, "t", "before")
	expectRefusal := func(value string) error {
		code, err := s.direct(t, 1, "t", value, -1, 500)
		if code != kerr.NotLeaderForPartition.Code {
			return errors.Join(err, fmt.Errorf("the write got the error code %d", code))
		}
		return nil
	}
	s.Wires.Cut(2, 3)
	isolate(s, 1)
	testnode.Until(t, testnode.Patience, "a refusal", func() error { return expectRefusal("early") })
	for range 3 {
		noError(t, expectRefusal("retry"))
	}
	stored, err := batches(s.Node(1), "t", 0)
	noError(t, err)
	if bytes.Contains(stored, []byte("retry")) {
		t.Error("the leader has stored a refused write")
	}

	s.Wires.HealAll()
	s.must(t, "t", "after")
	testnode.Until(t, testnode.Patience, "the records around the cut", func() error {
		got := slices.DeleteFunc(s.read(t, "t"), func(value string) bool { return value == "early" })
		if !slices.Equal(got, []string{"before", "after"}) {
			return fmt.Errorf("the topic holds %q", got)
		}
		return nil
	})
}
