package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

func TestLoneVoterLogsWhatItWaitsFor(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(2, testnode.Member{})})
	c.Start(t)
	leader := c.Node(c.WaitLeader(t, testnode.Patience, -1).Leader)
	follower := c.Node(3 - leader.ID)
	follower.Kill(t)
	leader.Kill(t)
	const waiting = "waiting for a leader of the metadata quorum"
	before := strings.Count(follower.LogText(t), waiting)
	follower.Launch(t)
	defer follower.Kill(t)
	testnode.Until(t, testnode.Patience, "the voter says what it waits for", func() error {
		if strings.Count(follower.LogText(t), waiting) <= before {
			return fmt.Errorf("its log:\n%s", follower.LogTail(3))
		}
		return nil
	})
}

func TestDoctorReportsTheOnlyReplicaOffline(t *testing.T) {
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(1, testnode.Member{})})
	c.Start(t)
	makeTopic(t, c, "a", 1, 1)
	n := c.Node(1)
	if err := c.Client(t).ProduceSync(t.Context(), &kgo.Record{Topic: "a"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	n.Stop(t)
	if err := os.WriteFile(filepath.Join(n.LogDirs[0], "a-0", "partition.metadata"), []byte("junk\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	n.Start(t)
	for _, args := range []string{"doctor --quick", "doctor partition a-0"} {
		testnode.Until(t, testnode.Patience, args+" reports the replica", func() error {
			out := testnode.Weir(t, "", append(strings.Fields(args), "--bootstrap-server", n.Addr)...)
			if out.Code != 2 || !strings.Contains(out.Stdout, "replica offline") {
				return fmt.Errorf("%+v", out)
			}
			return nil
		})
	}
}
