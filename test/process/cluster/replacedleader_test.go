package cluster

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/batch"
	"weir/test/harness/testnode"
)

// A client with old metadata can return to a leader that does not know of its successor. The gap that this leader sees in the
// producer's sequence is no data loss, and must not be reported as one.
func checkReplacedLeader(t *testing.T, s *cast) {
	s.place(t, "t", [][]int32{{4, 5, 6}}, "min.insync.replicas=2")
	produce := func(node, sequence int32) error {
		o := batch.NewOptions()
		o.ProducerID, o.ProducerEpoch, o.BaseSequence = 7, 0, sequence
		b := batch.NewBuilder(o)
		b.Append(time.Now().UnixMilli(), nil, []byte("v"), nil)
		code, err := s.produceBatch(t, node, "t", b.Build(), -1, 5000)
		return errors.Join(err, kerr.ErrorForCode(code))
	}
	await := func(node, sequence int32, want error) {
		testnode.Until(t, testnode.Patience, fmt.Sprintf("node %d responds to sequence %d with %v", node, sequence, want), func() error {
			if err := produce(node, sequence); !errors.Is(err, want) {
				return errors.Join(errors.New("another response"), err)
			}
			return nil
		})
	}
	await(4, 0, nil)
	isolate(s, 4)
	var successor int32
	testnode.Until(t, testnode.Patience, "another broker leads", func() error {
		p, err := s.told(t.Context(), 5, "t")
		if successor = p.Leader; err == nil && (successor == 4 || successor < 0) {
			err = fmt.Errorf("the leader is %d", successor)
		}
		return err
	})
	await(successor, 1, nil)
	if err := produce(4, 2); !errors.Is(err, kerr.NotLeaderForPartition) {
		t.Errorf("the replaced leader responds with %v", err)
	}
	await(successor, 3, kerr.OutOfOrderSequenceNumber)
}
