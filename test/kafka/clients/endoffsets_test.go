package clients

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"testing"

	"weir/test/harness/testnode"
)

// On Apache Kafka every repeat fails with FENCED_LEADER_EPOCH.
func TestConfluentAdminFindsEndOffsetsAfterLeadersMove(t *testing.T) {
	together(t)
	members := testnode.Nodes(3, testnode.Member{System: testnode.Ours})
	m := newMeter(t, 1, testnode.NewCluster(t, testnode.ClusterOptions{Members: members}))
	m.rotateReplicas(t, 0)
	m.settle(t)
	lookUp := startOffsetLookups(t, m.addrs[0])
	awaitOffset := func(when string) {
		t.Helper()
		testnode.Until(t, testnode.Patience, "the end offset "+when, func() error {
			got := lookUp()
			if got != "0" {
				return fmt.Errorf("the lookup returned %s", got)
			}
			return nil
		})
	}
	awaitOffset("at first")

	m.rotateReplicas(t, 1)
	m.settle(t)
	awaitOffset("with another leader")

	for _, round := range []int32{2, 1} {
		m.rotateReplicas(t, round)
		m.settle(t)
	}
	awaitOffset("with the same leader in a later epoch")
}

// startOffsetLookups returns a function that makes one call of a lasting admin client.
func startOffsetLookups(t *testing.T, addr string) func() string {
	bin := python(t, confluentKafka)
	ctx, cancel := context.WithTimeout(t.Context(), 4*testnode.Patience)
	cmd := exec.CommandContext(ctx, bin, "testdata/end_offsets.py", addr, gapTopic)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	failOn(t, err)
	out, err := cmd.StdoutPipe()
	failOn(t, err)
	failOn(t, cmd.Start())
	t.Cleanup(func() {
		cancel()
		_ = cmd.Wait() // it was killed
	})
	lines := bufio.NewScanner(out)
	return func() string {
		_, err := fmt.Fprintln(in)
		failOn(t, err)
		if !lines.Scan() {
			t.Fatal("the admin client has ended")
		}
		return lines.Text()
	}
}
