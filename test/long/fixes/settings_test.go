package fixes

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"weir/test/harness/advice"
	"weir/test/harness/testnode"
)

func awaitSettingWarning(t *testing.T, n *testnode.Node, text string) {
	t.Helper()
	testnode.Until(t, testnode.Patience, "the warning "+text, func() error {
		if !strings.Contains(n.LogText(t), text) {
			return errors.New(n.LogTail(5))
		}
		return nil
	})
}

func TestLinesThatAreNotInForce(t *testing.T) {
	broker := testnode.Member{Roles: testnode.BrokerOnly, Props: map[string]string{
		"min.insync.replicas": "2", "delete.topic.enable": "false", "max.connections": "900", "offsets.topic.segment.bytes": "2000000",
	}}
	controller := testnode.Member{Roles: testnode.ControllerOnly, Props: map[string]string{"log.retention.hours": "999"}}
	r := advice.Start(t, testnode.ClusterOptions{Members: []testnode.Member{broker, broker, broker, controller}})
	r.Topic("t", "1:2:3")
	awaitSettingWarning(t, r.Node(1), "apply it: weir cluster set min.insync.replicas=2")
	awaitSettingWarning(t, r.Node(1), "delete.topic.enable=false is not in force: the controllers decide")
	awaitSettingWarning(t, r.Node(1), "the active controller's file: log.retention.hours=999 is not in force")
	for _, c := range []struct{ cause, finding string }{
		{"true", "min.insync.replicas=2 in the file of nodes 1, 2, 3"},
		{"true", "log.retention.hours=999 in the file of node 4"},
		{"weir cluster set --yes $S max.connections=800", "max.connections=900"},
		{"weir cluster set --yes $S max.connections=800 --broker 2", "max.connections=900 in the file of node 2"},
		{"weir configs $S --alter --topic __consumer_offsets --add-config segment.bytes=3000000", "offsets.topic.segment.bytes"},
	} {
		r.Run(c.cause)
		r.Follow(advice.Step{Finding: c.finding, Fix: "apply the file's value"})
	}
	r.Await("delete.topic.enable=false")
	r.Node(4).SetProp(t, "delete.topic.enable", "false")
	r.Node(4).Restart(t)
	r.AwaitGone("delete.topic.enable=false")
}

func TestBrokersThatDiffer(t *testing.T) {
	members := advice.Brokers(3)
	members[1].Props = map[string]string{"log.retention.hours": "1"}
	r := advice.Start(t, testnode.ClusterOptions{Members: members})
	r.Topic("t", "1:2:3")
	r.Follow(advice.Step{Finding: "log.retention.ms differs on broker 2", Fix: "store one value", Prints: "604800000"})
	r.Run("weir cluster set $S log.retention.bytes=1GiB --broker 3 --yes")
	r.Follow(advice.Step{Finding: "log.retention.bytes differs on broker 3", Fix: "store one value"})

	n := r.Node(3)
	n.SetProp(t, "listeners", fmt.Sprintf("%s,OTHER://127.0.0.1:%d", n.Prop("listeners"), testnode.FreePort(t)))
	n.UnsetProp(t, "advertised.listeners")
	n.SetProp(t, "listener.security.protocol.map", n.Prop("listener.security.protocol.map")+",OTHER:PLAINTEXT")
	n.SetProp(t, "inter.broker.listener.name", "OTHER")
	n.Restart(t)
	if f := r.Await("the brokers' listeners differ: OTHER"); !strings.Contains(f.Why, "inter-broker listener of broker 3") {
		t.Errorf("%+v", f)
	}
}
