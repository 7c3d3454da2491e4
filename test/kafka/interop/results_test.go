package interop

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weir/test/harness/testnode"
)

// runOn runs a line under the name weir, with the node's address after the command.
func runOn(t *testing.T, address, stdin, line string) testnode.Output {
	t.Helper()
	return testnode.Weir(t, stdin, slices.Insert(strings.Fields(line), 1, "--bootstrap-server", address)...)
}

func mustRunOn(t *testing.T, address, stdin, line string) {
	t.Helper()
	if out := runOn(t, address, stdin, line); out.Code != 0 {
		t.Fatalf("%s: %+v", line, out)
	}
}

func TestMessagesUnderTheNameWeir(t *testing.T) {
	t.Parallel()
	n := testnode.New(t, testnode.Options{System: testnode.Ours})
	n.Start(t)
	mustRunOn(t, n.Addr, "x\n", "console-producer --topic t")
	closed := fmt.Sprintf("127.0.0.1:%d", testnode.FreePort(t))
	java := regexp.MustCompile(`Exception|org\.apache|KafkaAdmin|node assignment|KIP-|ERROR|WARN|deprecated|requirement failed|input string`)
	for _, c := range []struct {
		address, line string
		code          int
		stderr        string
	}{
		{n.Addr, "console-consumer --topic t --from-beginning --max-messages 1 --property print.key=true", 0, "a total of 1"},
		{n.Addr, "console-consumer --topic t --partition 0 --command-property auto.offset.reset=none --offset 9", 1, "Cannot read records"},
		{n.Addr, "console-consumer --topic t --from-beginning --value-deserializer org.apache.kafka.common.serialization.LongDeserializer", 1, "Size"},
		{n.Addr, "console-producer --topic t --command-property max.request.size=20000", 1, "A record for topic t"},
		{n.Addr, "consumer-groups --reset-offsets --group g --topic t --to-earliest", 0, "--execute"},
		{n.Addr, "configs --alter --topic t --add-config x", 1, "key=val"},
		{n.Addr, "configs --alter --topic t --add-config retention.ms=7x", 1, "such as 7d"},
		{n.Addr, "log-dirs --describe --broker-list x", 1, `"x" is not a valid number`},
		{n.Addr, "topics --describe orders", 0, "did you mean --topic orders?"},
		{n.Addr, "verifiable-consumer --topic t --group-id g --group-protocol x", 1, "classic or consumer"},
		{"nonsense", "topics --list", 1, "nonsense"},
		{closed, "consumer-groups --list --timeout 100", 1, "No response from the cluster"},
		{closed, "console-consumer --topic t --timeout-ms 100", 1, "no broker has responded"},
	} {
		out := runOn(t, c.address, strings.Repeat("x", 30000)+"\n", c.line)
		if out.Code != c.code || !strings.Contains(out.Stderr, c.stderr) || java.MatchString(out.Stdout+out.Stderr) || c.code != 0 && out.Stdout != "" {
			t.Errorf("%s: %+v", c.line, out)
		}
	}

	t.Run("the timeout is no error", func(t *testing.T) {
		testnode.Until(t, testnode.Patience, "a run that reads the record", func() error {
			out := runOn(t, n.Addr, "", "console-consumer --topic t --partition 0 --offset 0 --timeout-ms 300")
			if out.Stdout != "x\n" { // a busy machine
				return fmt.Errorf("%+v", out)
			}
			if out.Code != 0 || java.MatchString(out.Stderr) {
				t.Errorf("%+v", out)
			}
			return nil
		})
	})

	t.Run("units", func(t *testing.T) {
		mustRunOn(t, n.Addr, "", "topics --create --topic units --config retention.ms=7d")
		testnode.Until(t, testnode.Patience, "both settings", func() error {
			altered := runOn(t, n.Addr, "", "configs --alter --topic units --add-config retention.bytes=10GiB")
			out := runOn(t, n.Addr, "", "topics --describe --topic units")
			if !strings.Contains(out.Stdout, "retention.bytes=10737418240,retention.ms=604800000") {
				return fmt.Errorf("%+v, then %+v", altered, out)
			}
			return nil
		})
		args := []string{"--bootstrap-server", n.Addr, "--create", "--topic", "kafka", "--config", "retention.ms=7d"}
		if out := testnode.OwnToolFor(t, testnode.ToolLimit, "", "kafka-topics", args...); !strings.Contains(out.Stderr, "Not a number") {
			t.Errorf("kafka-topics takes units: %+v", out)
		}
	})
}

func TestDescribeAvoidsASilentBroker(t *testing.T) {
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: []testnode.Member{{}, {Roles: testnode.BrokerOnly}},
		Props:   map[string]string{"broker.session.timeout.ms": "600000", "weir.fast.failure.detection.enable": "false"},
	})
	c.Start(t)
	address := c.Node(1).Addr
	mustRunOn(t, address, "", "topics --create --topic t --replica-assignment 1")
	mustRunOn(t, address, "x\n", "console-producer --topic t")
	c.Node(2).Pause(t)
	defer c.Node(2).Signal(t, syscall.SIGCONT)
	for range 5 { // the client library picks brokers at random
		if out := runOn(t, address, "", "topics --describe --topic t"); out.Code != 0 || !strings.Contains(out.Stdout, "Leader: 1") {
			t.Fatalf("%+v", out)
		}
	}
}

func TestConsumerNamesADamagedBatch(t *testing.T) {
	t.Parallel()
	n := testnode.New(t, testnode.Options{System: testnode.Ours})
	n.Start(t)
	mustRunOn(t, n.Addr, "first\nsecond\nthird\n", "console-producer --topic t --sync --timeout 0")
	n.Stop(t)
	segment := filepath.Join(n.LogDirs[0], "t-0", "00000000000000000000.log")
	data, err := os.ReadFile(segment)
	if err != nil {
		t.Fatal(err)
	}
	data[bytes.Index(data, []byte("second"))] ^= 1
	if err := os.WriteFile(segment, data, 0o644); err != nil {
		t.Fatal(err)
	}
	n.Start(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*testnode.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, testnode.Binary(t), "console-consumer", "--bootstrap-server", n.Addr, "--topic", "t", "--partition", "0", "--offset", "0")
	stderr, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var said string
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		if said += lines.Text() + "\n"; strings.Contains(said, "damaged") {
			cancel()
		}
	}
	if err := cmd.Wait(); !strings.Contains(said, "the leader cannot read t[0]") {
		t.Errorf("%v: %s", err, said)
	}
}
