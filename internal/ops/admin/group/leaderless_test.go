package group_test

import (
	"testing"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/test/harness/testnode"
)

func TestLeaderlessPartitionHidesNoOther(t *testing.T) {
	n := testnode.New(t, testnode.Options{System: testnode.Ours})
	n.Start(t)
	if out := testnode.Weir(t, "x\n", "console-producer", "--topic", "t", "--bootstrap-server", n.Addr); out.Code != 0 {
		t.Fatal(out.Stderr)
	}
	c, err := client.Connect(client.Options{Bootstrap: n.Addr, Properties: []string{"default.api.timeout.ms=200"}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	led, leaderless := client.Partition{Topic: "t"}, client.Partition{Topic: "t", Partition: 9}
	ends, failed, err := group.ListOffsets(t.Context(), c, []client.Partition{led, leaderless}, group.Latest)
	if err != nil || ends[led] != 1 || failed[leaderless] == nil {
		t.Error(ends, failed, err)
	}
}
