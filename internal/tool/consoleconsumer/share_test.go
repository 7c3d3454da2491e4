package consoleconsumer_test

import (
	"strings"
	"testing"

	"weir/test/testnode"
)

func TestShareMistakesAreExplained(t *testing.T) {
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(1, testnode.Member{}), Props: map[string]string{
		"offsets.topic.num.partitions": "1", "share.coordinator.state.topic.num.partitions": "1",
		"group.share.min.heartbeat.interval.ms": "100", "group.share.heartbeat.interval.ms": "100",
	}})
	c.Start(t)
	const share, member = "console-share-consumer --topic jobs --group ", "console-consumer --topic jobs --timeout-ms 20000 --group "
	for _, step := range []struct{ line, want string }{
		{"topics --create --topic jobs", "Created"},
		{"console-producer --topic jobs", ""},
		{"configs --alter --group workers --add-config share.auto.offset.reset=earliest", "Completed"},
		{share + "workers --max-messages 1 --command-property auto.offset.reset=earliest", "--add-config share.auto.offset.reset=earliest"},
		{member + "workers --command-property group.protocol=consumer", "workers is a share group"},
		{"consumer-groups --reset-offsets --group billing --topic jobs --to-earliest --execute", "billing"},
		{share + "billing --timeout-ms 4000", "billing is a classic group"},
		{"features disable --feature share.version --feature streams.version", "disabled"},
		{share + "workers", "--feature share.version=1"},
		{"share-groups --describe --group workers", "--feature share.version=1"},
		{"streams-groups --describe --group counts", "--feature streams.version=1"},
	} {
		out := testnode.Weir(t, "record\n", append(strings.Fields(step.line), "--bootstrap-server", c.Node(1).Addr)...)
		if !strings.Contains(out.Stdout+out.Stderr, step.want) {
			t.Errorf("%s: want %q in %+v", step.line, step.want, out)
		}
	}
}
