package cluster

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

func TestOnlyABusyTransactionCoordinatorDelaysItsStop(t *testing.T) {
	t.Parallel()
	s := startBrokers(t, testnode.Ours, testnode.Ours, testnode.Ours)
	s.place(t, "t", [][]int32{{2, 3, 4}})
	client := s.Client(t, kgo.TransactionalID("writer"))
	noError(t, client.BeginTransaction())
	noError(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr())
	noError(t, client.EndTransaction(t.Context(), kgo.TryCommit))
	found := s.admin.FindTxnCoordinators(t.Context(), "writer")["writer"]
	noError(t, found.Err)

	bystander := (found.NodeID-1)%3 + 2
	for _, id := range []int32{bystander, found.NodeID} {
		s.Node(id).Stop(t)
		waited := strings.Contains(s.Node(id).LogText(t), "waiting for clients to move")
		if waited != (id == found.NodeID) {
			t.Errorf("broker %d waited: %t; the coordinator is %d", id, waited, found.NodeID)
		}
	}
}
