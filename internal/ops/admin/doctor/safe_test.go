package doctor

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/ops/admin/client"
	"weir/test/harness/testnode"
)

func TestStopRisksTellMissingSegmentsFromDeletedOnes(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	broker := testnode.Member{Roles: testnode.BrokerOnly}
	nodes := testnode.NewCluster(t, testnode.ClusterOptions{Members: []testnode.Member{{}, broker, broker}})
	nodes.Start(t)
	run := func(line string) {
		t.Helper()
		args := append(strings.Fields(line), "--bootstrap-server", nodes.Node(1).Addr)
		if out := testnode.Weir(t, "", args...); out.Code != 0 {
			t.Fatalf("%s: %+v", line, out)
		}
	}
	noise := make([]byte, 50_000) // it fills a segment even if it is compressed
	_, _ = rand.Read(noise)
	for _, topic := range []string{"removed", "trimmed"} {
		run("topics --create --replica-assignment 1:2:3 --config min.insync.replicas=2 --topic " + topic)
		run("configs --alter --add-config segment.bytes=1048576 --topic " + topic)
		for range 24 {
			run("produce " + topic + " " + hex.EncodeToString(noise))
		}
	}
	run("topic trim trimmed --offset 24 -p 0 --yes")
	nodes.Node(3).Stop(t) // the repair waits for it, because writes need two replicas
	lacking := nodes.Node(2)
	lacking.Stop(t)
	if err := os.Remove(filepath.Join(lacking.LogDirs[0], "removed-0", "00000000000000000000.log")); err != nil {
		t.Fatal(err)
	}
	lacking.Start(t)

	c, err := client.Connect(client.Options{Bootstrap: nodes.Node(1).Addr})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	await := func(id int32, isLoss bool) {
		t.Helper()
		testnode.Until(t, testnode.Patience, "the verdict", func() error {
			risks, err := StopRisks(t.Context(), c, id)
			text := strings.Join(risks, "\n") + "\n"
			if err != nil || strings.Contains(text, "until their repair: removed-0\n") != isLoss {
				return fmt.Errorf("node %d: %q, %v", id, risks, err)
			}
			return nil
		})
	}
	await(1, true)
	await(2, false)
	nodes.Node(3).Start(t)
	await(1, false)
}
