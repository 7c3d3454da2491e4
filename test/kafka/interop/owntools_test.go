package interop

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"weir/test/harness/testnode"
)

// TestOwnTools is what scenarios cannot compare, since Apache Kafka's tools do not have it.
func TestOwnTools(t *testing.T) {
	n := testnode.New(t, testnode.Options{System: testnode.Ours})
	n.Start(t)
	run := func(t *testing.T, line string) testnode.Output {
		return testnode.Weir(t, "", append(strings.Fields(line), "--bootstrap-server", n.Addr)...)
	}
	// The producer waits until the topic is there and led.
	if out := testnode.Weir(t, "x\n", "console-producer", "--topic", "t", "--bootstrap-server", n.Addr); out.Code != 0 {
		t.Fatal(out.Stderr)
	}

	t.Run("output is data alone", func(t *testing.T) {
		for _, c := range []struct {
			line string
			code int
		}{
			{"topics --describe --topic none --if-exists", 0},
			{"configs --describe --topic none", 1},
			{"client-metrics --describe --name none", 1},
			{"cluster cluster-id", 0},
			{"consumer-groups --describe --all-groups", 0},
			{"share-groups --describe --all-groups", 0},
			{"consumer-groups --reset-offsets --group g --topic t --to-datetime 2199-01-01T00:00:00.000 --execute", 0},
			{"consumer-groups --delete --group g", 0},
		} {
			if out := run(t, c.line+" --output json"); out.Code != c.code || !json.Valid([]byte(out.Stdout)) {
				t.Errorf("%s: %+v", c.line, out)
			}
		}
	})

	t.Run("a bad reset evicts nobody", func(t *testing.T) {
		in := members{}
		in.join(t, n, &datadriven.TestData{CmdArgs: []datadriven.CmdArg{{Key: "m"}, {Key: "group", Vals: []string{"app"}}, {Key: "topic", Vals: []string{"t"}}}})
		defer in.leave(t, "m")
		for _, bad := range []string{"--to-datetime noon", "--internal-topics t"} {
			if out := run(t, "streams-application-reset --application-id app --input-topics t --force "+bad); out.Code != 1 || strings.Contains(out.Stdout, "Force deleting") {
				t.Errorf("%s: %+v", bad, out)
			}
		}
	})

	t.Run("a fetch error is no timeout", func(t *testing.T) {
		out := run(t, "consumer-perf-test --topic t --num-records 1 --command-property auto.offset.reset=none")
		if out.Code != 1 || !strings.Contains(out.Stderr, "no reset policy") {
			t.Errorf("%+v", out)
		}
	})
}
