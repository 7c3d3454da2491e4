package cluster

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/test/harness/testnode"
)

// D3: a starting broker warns of internal topics with one replica, until they have more.
func fragileTopic(t *testing.T, s *cast) {
	const topic, warning = "__transaction_state", "an internal topic has partitions with one replica"
	s.place(t, topic, [][]int32{{1}, {2}, {3}, {1}})
	since := mark(t, s.Node(2))
	s.Node(2).Restart(t)
	says(t, s.Node(2), since, "level=WARN", warning, "topic="+topic, "partitions=4", "weir doctor")
	var moves kadm.AlterPartitionAssignmentsReq
	for id, replicas := range [][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}, {1, 2, 3}} {
		moves.Assign(topic, int32(id), replicas)
	}
	res, err := s.admin.AlterPartitionAssignments(t.Context(), moves)
	if err != nil || res.Error() != nil {
		t.Fatal(err, res.Error())
	}
	s.until(t, testnode.Patience, topic, "three replicas in sync", func(p kadm.PartitionDetail) bool {
		return len(p.Replicas) == 3 && len(p.ISR) == 3
	})
	since = mark(t, s.Node(2))
	s.Node(2).Restart(t) // it would be said before clients are let in
	if strings.Contains(s.Node(2).LogText(t)[since:], warning) {
		t.Errorf("it is said again:\n%s", s.Node(2).LogText(t)[since:])
	}
	out := testnode.Weir(t, "", "topic", "unprotect", topic, "--yes", "-b", s.Node(1).Addr)
	if out.Code != 0 {
		t.Fatalf("%+v", out)
	}
	if _, err := s.admin.DeleteTopic(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
}
