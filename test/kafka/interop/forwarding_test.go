package interop

import (
	"regexp"
	"testing"

	"weir/internal/ops/admin/client"
	"weir/test/harness/testnode"
)

var changesVoters = regexp.MustCompile(`--bootstrap-server .*(add|remove)-controller`)

// refreshForwarding makes every broker forward to the current leader of the metadata quorum. After an election, Apache Kafka's
// brokers keep forwarding to the old leader as long as that node is up. They switch when it refuses DescribeQuorum, but pass
// a refused voter change on to the client as NOT_LEADER_OR_FOLLOWER. On a busy machine, a cluster has such elections as it starts.
func (s *stage) refreshForwarding(t *testing.T) {
	t.Helper()
	for _, n := range s.nodes {
		if !n.Running() {
			continue
		}
		kc := n.Client(t)
		testnode.Until(t, testnode.Patience, "DescribeQuorum through "+n.Addr, func() error {
			res, err := client.QuorumRequest().RequestWith(t.Context(), kc.SeedBrokers()[0])
			if err == nil {
				_, err = client.QuorumState(res)
			}
			return err
		})
		kc.Close()
	}
}
