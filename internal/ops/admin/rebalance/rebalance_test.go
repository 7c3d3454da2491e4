package rebalance_test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"weir/internal/node/metadata/balance"
	"weir/test/harness/testnode"
)

func startTwoBrokers(t *testing.T) *testnode.Cluster {
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: []testnode.Member{{}, {Roles: testnode.BrokerOnly}}})
	c.Start(t)
	return c
}

// awaitOutput repeats a command until it ends with the exit code and prints the text.
func awaitOutput(t *testing.T, line string, code int, text string) (printed string) {
	t.Helper()
	testnode.Until(t, testnode.Patience, line, func() error {
		out := testnode.Weir(t, "", strings.Fields(line)...)
		if printed = out.Stdout + out.Stderr; out.Code != code || !strings.Contains(printed, text) {
			return fmt.Errorf("%+v", out)
		}
		return nil
	})
	return printed
}

func TestCancelFailsIfACordonRemains(t *testing.T) {
	t.Parallel()
	c := startTwoBrokers(t)
	at := " --bootstrap-server " + c.Node(1).Addr
	// What a killed decommission leaves behind.
	awaitOutput(t, "configs --alter --entity-type brokers --entity-name 2 --add-config cordoned.log.dirs=*"+at, 0, "")
	defaults := " --entity-type brokers --entity-default" + at
	record := func(cordon balance.Cordon) {
		for _, e := range append(balance.RunRecord{}.Claim("killed", []int32{2}), cordon.Record()) {
			awaitOutput(t, "configs --alter --add-config "+e.Key+"=true"+defaults, 0, "")
		}
		awaitOutput(t, "configs --describe"+defaults, 0, cordon.Record().Key)
	}
	record(balance.Cordon{Broker: 2, Before: "/earlier"}) // only the broker itself can check a path
	c.Node(2).Stop(t)
	printed := awaitOutput(t, "decommission 2 --cancel"+at, 1, "broker 2 stays cordoned (it is down)")
	if !strings.Contains(printed, "cordoned.log.dirs=[/earlier]") {
		t.Error(printed)
	}
	record(balance.Cordon{Broker: 2})
	awaitOutput(t, "decommission 2 --cancel"+at, 0, "cordon of broker 2 is lifted")
	c.Node(2).Start(t)
	testnode.Until(t, testnode.Patience, "no cordon", func() error {
		if plan := awaitOutput(t, "rebalance"+at, 0, "nothing to move"); strings.Contains(plan, "cordoned") {
			return fmt.Errorf("%s", plan)
		}
		return nil
	})
}

func TestDecommissionSaysHowToShrinkAndToLiftAnEarlierCordon(t *testing.T) {
	t.Parallel()
	c := startTwoBrokers(t)
	at := " --bootstrap-server " + c.Node(1).Addr
	awaitOutput(t, "topics --create --topic pair --replica-assignment 2:1"+at, 0, "Created")
	awaitOutput(t, "configs --alter --broker 2 --add-config cordoned.log.dirs=*"+at, 0, "")
	awaitOutput(t, "decommission 2"+at, 1, "keep fewer copies with weir topic set-replicas")
	awaitOutput(t, "topic set-replicas pair 1 --yes"+at, 0, "")
	awaitOutput(t, "decommission 2 --execute"+at, 0, "--delete-config cordoned.log.dirs")
}

func TestRunEndsAlthoughAMovedPartitionGotAnotherReplica(t *testing.T) {
	t.Parallel()
	c := startTwoBrokers(t)
	at := " --bootstrap-server " + c.Node(1).Addr
	defaults := " --entity-type brokers --entity-default" + at
	awaitOutput(t, "topics --create --topic raised --replica-assignment 2:1"+at, 0, "")
	move := balance.Move{ID: balance.ID{Topic: "raised"}, From: []int32{1}, To: []int32{2}}
	entry := balance.Begin([]balance.Move{move}, func(string) map[string]string { return nil })[0]
	for _, action := range []string{"--execute", "--cancel"} {
		for _, e := range append(balance.RunRecord{}.Claim("killed", nil), entry) {
			awaitOutput(t, "configs --alter --add-config "+e.Key+"=true"+defaults, 0, "")
		}
		awaitOutput(t, "configs --describe"+defaults, 0, entry.Key)
		out := testnode.Weir(t, "", strings.Fields("rebalance "+action+at)...)
		if out.Code != 0 || !strings.Contains(out.Stderr, "the throttles of this run are removed") {
			t.Fatalf("%s: %+v", action, out)
		}
		awaitOutput(t, "topics --describe --topic raised"+at, 0, "Replicas: 2,1")
	}
}

func TestCancelRestoresTheOrderOfReplicasThatAreOutOfSync(t *testing.T) {
	t.Parallel()
	c := startTwoBrokers(t)
	at := " --bootstrap-server " + c.Node(1).Addr
	defaults := " --entity-type brokers --entity-default" + at
	awaitOutput(t, "topics --create --topic t --replica-assignment 1:2"+at, 0, "") // as the cancellation leaves it
	c.Node(2).Stop(t)
	awaitOutput(t, "topics --describe --topic t"+at, 0, "Isr: 1\t")
	move := balance.Move{ID: balance.ID{Topic: "t"}, From: []int32{2, 1}, To: []int32{1, 3}}
	entry := balance.Begin([]balance.Move{move}, func(string) map[string]string { return nil })[0]
	for _, e := range append(balance.RunRecord{}.Claim("killed", nil), entry) {
		awaitOutput(t, "configs --alter --add-config "+e.Key+"=true"+defaults, 0, "")
	}
	awaitOutput(t, "configs --describe"+defaults, 0, entry.Key)
	awaitOutput(t, "rebalance --cancel"+at, 0, "cancelled")
	awaitOutput(t, "topics --describe --topic t"+at, 0, "Replicas: 2,1")
}

func TestFrozenBootstrapServerIsSkipped(t *testing.T) {
	t.Parallel()
	c := startTwoBrokers(t)
	frozen, live := c.Node(2), c.Node(1)
	frozen.Signal(t, syscall.SIGSTOP)
	defer frozen.Signal(t, syscall.SIGCONT)
	awaitOutput(t, "cluster list-endpoints --include-fenced-brokers --bootstrap-server "+live.Addr, 0, " fenced")
	for range 4 { // the client library picks a bootstrap server at random
		out := testnode.Weir(t, "", "decommission", "2", "--bootstrap-server", frozen.Addr+","+live.Addr)
		if out.Code != 0 {
			t.Fatalf("%+v", out)
		}
	}
}
