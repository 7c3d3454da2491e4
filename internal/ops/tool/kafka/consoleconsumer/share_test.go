package consoleconsumer_test

import (
	"bufio"
	"context"
	"errors"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

func startShareNode(t *testing.T) string {
	t.Helper()
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(1, testnode.Member{}), Props: map[string]string{
		"offsets.topic.num.partitions": "1", "share.coordinator.state.topic.num.partitions": "1",
		"group.share.min.heartbeat.interval.ms": "100", "group.share.heartbeat.interval.ms": "100",
	}})
	c.Start(t)
	return c.Node(1).Addr
}

// A record that is acquired and not printed uses a delivery attempt, so repeated runs could make the group give it up unseen.
func TestShareConsumerDoesNotFetchAhead(t *testing.T) {
	address := startShareNode(t)
	run := func(stdin, line string) testnode.Output {
		t.Helper()
		args := slices.Insert(strings.Fields(line), 1, "--bootstrap-server", address)
		out := testnode.Weir(t, stdin, args...)
		if out.Code != 0 {
			t.Fatalf("%s: exit status %d: %s", line, out.Code, out.Stderr)
		}
		return out
	}
	run("", "topics --create --topic jobs")
	padding := strings.Repeat("x", 300_000) // more than a pipe holds, so printing leaves time for a fetch
	for _, name := range []string{"a", "b", "c"} {
		run(name+padding+"\n", "console-producer --topic jobs")
	}
	const single = "--max-messages 1 --command-property max.poll.records=1"
	for group, steps := range map[string][]struct{ flags, want, hint string }{
		"singly": {{single, "1a", ""}, {single + " --reject", "1b", ""}, {single + " --release", "1c", ""}, {single, "2c", ""}},
		"again":  {{"--release --max-messages 6", "1a 1b 1c 2a 2b 2c", ""}, {"--max-messages 3", "3a 3b 3c", ""}},
		"part":   {{"--max-messages 1", "1a", "released 2 of"}, {"--max-messages 2", "2b 2c", ""}},
	} {
		for _, step := range steps {
			out := run("", "console-share-consumer --topic jobs --timeout-ms 20000 --formatter-property print.delivery=true --group "+
				group+" "+step.flags)
			got := strings.Fields(strings.NewReplacer("Delivery:", "", "\t", "", "x", "").Replace(out.Stdout))
			if slices.Sort(got); strings.Join(got, " ") != step.want {
				t.Fatalf("group %s, %s: got deliveries %v, want %s", group, step.flags, got, step.want)
			}
			if strings.Contains(out.Stderr, "hint: released") != (step.hint != "") || !strings.Contains(out.Stderr, step.hint) {
				t.Errorf("group %s, %s: want the hint %q, got %s", group, step.flags, step.hint, out.Stderr)
			}
		}
	}
}

func TestShareMistakesAreExplained(t *testing.T) {
	address := startShareNode(t)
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
		expectOutput(t, slices.Insert(strings.Fields(step.line), 1, "--bootstrap-server", address), step.want)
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
