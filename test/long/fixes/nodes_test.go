package fixes

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/advice"
	"weir/test/harness/testnode"
)

// startBrokers starts n brokers with KEY=VALUE settings, for a parallel test.
func startBrokers(t *testing.T, n int, settings ...string) *advice.Rig {
	t.Helper()
	t.Parallel()
	props := map[string]string{}
	for _, s := range settings {
		key, value, _ := strings.Cut(s, "=")
		props[key] = value
	}
	return advice.Start(t, testnode.ClusterOptions{Members: advice.Brokers(n), Props: props})
}

// retry runs a shell line until it succeeds.
func retry(r *advice.Rig, line string) { r.Run("until " + line + "; do sleep 0.3; done") }

func awaitHealth(r *advice.Rig) { retry(r, "weir cluster health $S") }

func placeOffsets(r *advice.Rig, assignment string) {
	r.Run("weir topics $S --create --topic __consumer_offsets --config cleanup.policy=compact --replica-assignment " + assignment)
}

// startMove moves partition 0 of a topic to replicas such as "1,2".
func startMove(r *advice.Rig, topic, replicas string) {
	r.Run(fmt.Sprintf(`echo '{"version":1,"partitions":[{"topic":%q,"partition":0,"replicas":[%s]}]}' | `+
		"weir reassign-partitions $S --reassignment-json-file /dev/stdin --execute --throttle 1", topic, replicas))
}

// fill gives partition 0 more than a throttled follower can copy.
func fill(r *advice.Rig, topic string) {
	for range 5 {
		r.Produce(&kgo.Record{Topic: topic, Value: make([]byte, 900_000)})
	}
	r.Remember()
}

const longQuotaWindow = "replication.quota.window.num=600"

func TestDeadNodeIsOneFindingWithTheFixesOfBothRoles(t *testing.T) {
	t.Parallel()
	members := append(testnode.Nodes(3, testnode.Member{}), testnode.Member{Roles: testnode.BrokerOnly})
	r := advice.Start(t, testnode.ClusterOptions{Members: members, Dynamic: true})
	r.Topic("t", "3:1:2", "min.insync.replicas=2")
	r.Node(3).Kill(t)
	retry(r, "weir doctor $S --quick | grep -q remove-controller")
	r.Await("broker 3 is down")
	if found := slices.DeleteFunc(r.Findings(), func(f advice.Finding) bool { return f.Severity == "advice" }); len(found) != 1 {
		t.Errorf("%+v", found)
	}
	r.Follow(advice.Step{Finding: "broker 3 is down", Fix: "decommission it", Execute: true})
	r.Follow(advice.Step{Finding: "broker 3 has no replicas and is down", Fix: "remove its registration"})
	r.Follow(advice.Step{Finding: "controller 3 does not follow", Fix: "take it out of the quorum"})
	awaitHealth(r)
}

func TestFrozenThenReformattedController(t *testing.T) {
	t.Parallel()
	members := append(advice.Brokers(1), testnode.Nodes(2, testnode.Member{Roles: testnode.ControllerOnly})...)
	r := advice.Start(t, testnode.ClusterOptions{Members: members, Dynamic: true})
	r.Topic("t", "1")
	n := r.Node(3)
	n.Pause(t)
	r.Await("controller 3 does not follow")
	r.Run("! weir cluster health $S")
	n.Kill(t)
	r.Run(fmt.Sprintf("rm -r %s && weir storage format -c %s -t %s --no-initial-controllers", n.LogDirs[0], n.Properties(), testnode.ClusterID))
	n.Start(t)
	r.Follow(advice.Step{Finding: "controller 3 does not follow", Fix: "remove the old directory id", On: n, After: func() {
		r.Run("weir metadata-quorum $S --command-config server.properties add-controller")
	}})
	r.AwaitGone("has no vote")
}

func TestLostQuorum(t *testing.T) {
	t.Parallel()
	r := advice.Start(t, testnode.ClusterOptions{Members: append(advice.Brokers(1), testnode.Member{Roles: testnode.ControllerOnly}), Dynamic: true})
	r.Topic("t", "1")
	r.Node(2).Kill(t)
	r.Follow(advice.Step{
		Finding: "the controllers have no leader", Fix: "make a survivor the only voter", Prints: "nothing was changed", Execute: true,
		Before: func() { r.Node(1).Kill(t) },
		After:  func() { r.Node(1).Start(t) },
	})
}

func TestRetiredBroker(t *testing.T) {
	r := startBrokers(t, 2, "weir.internal.topics.auto.raise=false")
	placeOffsets(r, "1")
	r.Topic("t", "1")
	r.Run("weir features $S disable --feature share.version")
	r.Node(2).Stop(t)
	r.AwaitGone("share.version is off")
	r.Run("! weir cluster health $S")
	r.Follow(advice.Step{Finding: "broker 2 has no replicas and is down", Fix: "remove its registration"})
	awaitHealth(r)
	r.Await("share.version is off")
}

func TestOffsetsOnLostDisks(t *testing.T) {
	for _, assignment := range []string{"2", "2:3"} {
		t.Run(strings.ReplaceAll(assignment, ":", "and"), func(t *testing.T) {
			r := startBrokers(t, 3, "offsets.topic.replication.factor=1")
			placeOffsets(r, assignment)
			r.Topic("t", "1")
			r.Node(2).Kill(t)
			r.Node(3).Kill(t)
			r.Follow(advice.Step{Finding: "broker 2 is down", Fix: "it is created again", Loses: []string{advice.Group}})
			r.Commit(advice.Group, "t", 0, 7)
		})
	}
}

func TestBrokerWithoutTheListenerIsNotCalledDead(t *testing.T) {
	r := startBrokers(t, 2, "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,EXTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT")
	addListener := func(n *testnode.Node) (address string) {
		address = fmt.Sprint("127.0.0.1:", testnode.FreePort(t))
		n.SetProp(t, "listeners", n.Prop("listeners")+",EXTERNAL://"+address)
		n.Restart(t)
		awaitHealth(r)
		return address
	}
	outside := addListener(r.Node(1))
	r.Topic("t", "2:1")
	out := r.Run("! weir doctor --quick -b " + outside + " && ! weir doctor partition t-0 -b " + outside)
	if !strings.Contains(out, "broker 2 lacks the listener EXTERNAL") || strings.Contains(out, "unclean") || strings.Contains(out, "start broker") {
		t.Error(out)
	}
	addListener(r.Node(2))
	retry(r, "weir cluster health -b "+outside)
	r.Verify()
}

func TestFewerReplicasAreAccepted(t *testing.T) {
	r := startBrokers(t, 3)
	r.Topic("t", "1:3", "min.insync.replicas=2")
	r.Node(3).Kill(t)
	r.Follow(advice.Step{Finding: "broker 3 is down", Fix: "accept fewer replicas", Stays: true, Prints: "topic t"})
	r.Produce(&kgo.Record{Topic: "t"})
}

func TestUncleanElectionLosesOnlyTheTailAndKeepsACopy(t *testing.T) {
	r := startBrokers(t, 3)
	r.Topic("t", "2:3")
	r.Node(3).Stop(t)
	r.Produce(&kgo.Record{Topic: "t", Value: []byte("tail")})
	r.Node(2).Stop(t)
	r.Node(3).Start(t)
	r.Follow(advice.Step{Finding: "broker 2 is down", Fix: "or let broker", Stays: true, Prints: "t-0"})
	r.Node(2).Start(t)
	r.Follow(advice.Step{Finding: "committed records were lost", Fix: "read the copy of", Stays: true, Prints: "payload: tail"})
}

func TestTwoDeadBrokersAreReplacedInTurn(t *testing.T) {
	r := startBrokers(t, 5)
	r.Topic("t", "1:2:3", "min.insync.replicas=2")
	r.Node(2).Kill(t)
	r.Node(3).Kill(t)
	r.Await("broker 3 is down")
	r.Follow(advice.Step{Finding: "broker 2 is down", Fix: "copy its replicas"})
	r.Follow(advice.Step{Finding: "broker 3 is down", Fix: "copy its replicas"})
	r.Produce(&kgo.Record{Topic: "t"})
}

func TestDeadBrokersDuringAMove(t *testing.T) {
	r := startBrokers(t, 4, longQuotaWindow, "offsets.topic.replication.factor=2")
	placeOffsets(r, "1:2")
	r.Topic("t", "1:4")
	r.Topic("moving", "2")
	fill(r, "moving")
	startMove(r, "moving", "3")
	r.Node(3).Kill(t)
	r.Node(4).Kill(t)
	r.Await("broker 3 is down")
	r.Follow(advice.Step{Finding: "broker 4 is down", Fix: "copy its replicas"})
	r.Follow(advice.Step{Finding: "broker 3 is down", Fix: "cancel the reassignment"})
}

func TestPreferredLeadersAlsoWhileAnotherBrokerIsDown(t *testing.T) {
	r := startBrokers(t, 3, "auto.leader.rebalance.enable=false")
	r.Topic("t", "3:1,2:1,2:1,2:1,2:1,2:1,2:1")
	for _, down := range []bool{false, true} {
		r.Node(2).Restart(t)
		awaitHealth(r)
		if down {
			r.Node(3).Stop(t)
		}
		r.Follow(advice.Step{Finding: "broker 1 leads", Fix: "let the first replicas lead"})
	}
}

func TestForgottenThrottle(t *testing.T) {
	r := startBrokers(t, 2, longQuotaWindow)
	r.Topic("t", "1:2", "follower.replication.throttled.replicas=*")
	r.Run("weir configs $S --alter --broker 2 --add-config follower.replication.throttled.rate=1")
	r.Run("weir configs $S --alter --broker-defaults --add-config leader.replication.throttled.rate=1")
	r.Node(2).Stop(t)
	fill(r, "t")
	r.Node(2).Start(t)
	r.Await("replication is throttled")
	if found := r.Findings(); slices.ContainsFunc(found, func(f advice.Finding) bool { return strings.Contains(f.Title, "does not keep up") }) {
		t.Errorf("the throttle's effect is a finding of its own: %+v", found)
	}
	r.Follow(advice.Step{Finding: "replication is throttled", Fix: "take it off"})
	awaitHealth(r)
}

func TestSites(t *testing.T) {
	t.Parallel()
	members := advice.Brokers(2)
	members[0].Props, members[1].Props = map[string]string{"broker.rack": "east"}, map[string]string{"broker.rack": "west"}
	r := advice.Start(t, testnode.ClusterOptions{Members: members})
	r.Topic("t", "1")
	r.Run("weir cluster set $S weir.min.insync.racks=2 weir.min.insync.racks.strict=true --yes")
	r.Follow(advice.Step{Finding: "in fewer than 2 racks", Fix: "add replicas in other sites"})
	retry(r, "weir reassign-partitions $S --list | grep 'No partition'")
	r.Node(2).Kill(t)
	r.Follow(advice.Step{Finding: "broker 2 is down", Fix: "let writes continue without it", Stays: true, Prints: "brokers"})
	r.Produce(&kgo.Record{Topic: "t"})
}

func TestBrokerReturnsOnAnEmptyDisk(t *testing.T) {
	r := startBrokers(t, 2)
	r.Topic("copied", "2:1")
	r.Topic("alone", "2")
	r.Commit(advice.Group, "alone", 0, 0) // the coordinator would lower a higher offset to the new end
	r.Remember()
	r.Node(2).Kill(t)
	fixes := r.Await("broker 2 is down").Cures
	if last := fixes[len(fixes)-1]; !strings.Contains(last.What, "node.id=2") || !strings.HasPrefix(last.Cost, "loses data: the records of alone-0 that") {
		t.Fatalf("%+v", fixes)
	}
	r.Node(2).Wipe(t)
	r.Node(2).Start(t)
	awaitHealth(r)
	r.Verify("alone")
}
