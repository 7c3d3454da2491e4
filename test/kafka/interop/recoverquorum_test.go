package interop

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

// Apache Kafka starts as the only voter on what weir recover-quorum wrote, and serves the survivor's records.
func TestKafkaStartsOnARecoveredQuorum(t *testing.T) {
	testnode.NeedsInterop(t)
	for name, dynamic := range map[string]bool{"static": false, "dynamic": true} {
		t.Run(name, func(t *testing.T) {
			c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{}), Dynamic: dynamic})
			c.Start(t)
			n := c.Node(1)
			weir := func(args ...string) {
				if out := testnode.Weir(t, "", args...); out.Code != 0 {
					t.Fatalf("weir %v: %+v", args, out)
				}
			}
			produce := func(value string) *kgo.Record {
				ctx, cancel := context.WithTimeout(t.Context(), testnode.Patience)
				defer cancel()
				r := &kgo.Record{Topic: "kept", Value: []byte(value)}
				if err := n.Client(t, kgo.UnknownTopicRetries(-1)).ProduceSync(ctx, r).FirstErr(); err != nil {
					t.Fatal(err)
				}
				return r
			}
			weir("topics", "--bootstrap-server", n.Addr, "--create", "--topic", "kept", "--replica-assignment", "1:2:3")
			produce("before")
			// Apache Kafka sets aside a log without this file, which a new log gets in the background.
			testnode.Until(t, testnode.Patience, "partition.metadata is in place", func() error {
				_, err := os.Stat(filepath.Join(n.LogDirs[0], "kept-0", "partition.metadata"))
				return err
			})
			for _, node := range c.Nodes {
				node.Kill(t)
			}
			weir("recover-quorum", "-c", n.Properties(), "--execute")
			if !dynamic {
				n.SetProp(t, "controller.quorum.voters", "1@"+n.Controller)
			}
			n.Become(t, testnode.Apache)
			n.Start(t)
			if s := c.WaitLeader(t, testnode.Patience, -1); len(s.Voters) != 1 || s.Epoch <= 10_000 {
				t.Errorf("the quorum is %+v", s)
			}
			if r := produce("after"); r.Offset != 1 || r.ProducerID < 1e9 {
				t.Errorf("offset %d, producer id %d", r.Offset, r.ProducerID)
			}
		})
	}
}
