package consoleconsumer_test

import (
	"bufio"
	"context"
	"errors"
	"os/exec"
	"slices"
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
		{share + "billing", "billing is a classic group"},
		{"features disable --feature share.version --feature streams.version", "disabled"},
		{share + "workers", "--feature share.version=1"},
		{"share-groups --describe --group workers", "--feature share.version=1"},
		{"streams-groups --describe --group counts", "--feature streams.version=1"},
	} {
		expectOutput(t, slices.Insert(strings.Fields(step.line), 1, "--bootstrap-server", c.Node(1).Addr), step.want)
	}
}

// expectOutput runs a tool until it exits or prints a hint about a classic group, after which a share consumer keeps waiting.
func expectOutput(t *testing.T, args []string, want string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*testnode.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, testnode.Binary(t), args...)
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stdin, cmd.Stderr = strings.NewReader("record\n"), cmd.Stdout
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var output strings.Builder
	for lines := bufio.NewScanner(pipe); lines.Scan(); {
		output.WriteString(lines.Text() + "\n")
		if strings.Contains(lines.Text(), "is a classic group") {
			cancel()
		}
	}
	err = cmd.Wait()
	if !strings.Contains(output.String(), want) || errors.Is(ctx.Err(), context.DeadlineExceeded) {
		t.Errorf("%v ended with %v; want %q in:\n%s", args, err, want, &output)
	}
}
