package migration

import (
	"regexp"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

// everydayTasks has, for each row of the page's table, what it prints and the same task in rpk and kcat, where they can do it.
// Their lines follow their documentation and are not run. kcat has no default address.
var everydayTasks = []struct{ task, output, rpk, kcat string }{
	{"create a topic", `6 partitions`, "rpk topic create orders -p 6", ""},
	{
		"write a record with a key and a header", `Wrote 1 record`,
		"echo tea | rpk topic produce orders -k alice -H source:shop", "echo tea | kcat -b localhost -t orders -k alice -H source=shop",
	},
	{"read all records", `^tea\n$`, "rpk topic consume orders -o :end", "kcat -b localhost -t orders -e"},
	{"read the last five", `^tea\n$`, "rpk topic consume orders -o -5", "kcat -b localhost -t orders -o -5 -e"},
	{
		"read the last hour as JSON", `"offset":0,"timestamp":\d+,"key":"alice","value":"tea","headers":\[\{"key":"source","value":"shop"\}\]`,
		"rpk topic consume orders -o @-1h:end", "kcat -b localhost -t orders -o s@1769868000000 -J -e",
	},
	{"show leaders, replicas and offsets", `(?m)^\d +1 +1 +1 +0 +1 +healthy$`, "rpk topic describe orders -p", "kcat -b localhost -L -t orders"},
	{"keep records for 30 days", `retention.ms +604800000 +2592000000`, "rpk topic alter-config orders -s retention.ms=2592000000", ""},
	{"read as a member of a group", `(?m)^tea$`, "rpk topic consume orders -g billing", "kcat -b localhost -G billing orders"},
	{"let a stopped group read again", `(?m)^orders +\d +1 +0 +-1$`, "rpk group seek billing --to start", ""},
	{"show a group's lag", `(?s)lag 1\n.*(\norders [^\n]*){6}`, "rpk group describe billing", ""},
}

// lengthWithoutProgram leaves out the program's name, which no command's design decides: "rpk" is one letter shorter.
func lengthWithoutProgram(line string) int {
	return len(regexp.MustCompile(`\b(weir|rpk|kcat)\b`).ReplaceAllString(line, ""))
}

func TestCommandLinePage(t *testing.T) {
	testnode.NeedsInterop(t) // bash
	t.Parallel()
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(1, testnode.Member{}),
		Props:   map[string]string{"group.initial.rebalance.delay.ms": "0", "offsets.topic.replication.factor": "1", "offsets.topic.num.partitions": "1"},
	})
	c.Start(t)
	run := func(script string) string { return runShell(t, script, "WEIR_BOOTSTRAP_SERVER="+c.Node(1).Addr) }
	_, page, _ := strings.Cut(readPage(t, "use/command-line.md"), "## Everyday tasks")
	page, _, _ = strings.Cut(page, "## In scripts")

	rows := regexp.MustCompile("(?m)^\\| (.*) \\| `(weir .*)` \\|$").FindAllStringSubmatch(page, -1)
	if len(rows) != len(everydayTasks) {
		t.Fatalf("the page has %d tasks, want %d", len(rows), len(everydayTasks))
	}
	for i, want := range everydayTasks {
		task, line := rows[i][1], rows[i][2]
		if task != want.task {
			t.Fatalf("row %d is %q, want %q", i+1, task, want.task)
		}
		for _, other := range []string{want.rpk, want.kcat} {
			if other != "" && lengthWithoutProgram(line) > lengthWithoutProgram(other) {
				t.Errorf("%q is longer than %q", line, other)
			}
		}
		wantOutput(t, regexp.MustCompile(`(?m)^hint: waiting.*\n`).ReplaceAllString(run(line), ""), want.output)
	}

	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(page, -1)
	if len(blocks) != 2 {
		t.Fatalf("the page has %d shell blocks", len(blocks))
	}
	wantOutput(t, run(blocks[0][1]), `\tcarol\t\{"status":"FAILED"\}\n`, `Wrote 3 records to copy`)
	run(`diff <(weir consume orders -o json | sed s/orders/copy/ | sort) <(weir consume copy -o json | sort)`)
	wantOutput(t, run(blocks[1][1]), `has 8 partitions now`, `nothing to delete`, `Deleted records from`, `Deleted topic copy`, `Moved group billing`,
		`Deleted group billing`, `Changed 1 setting of all brokers`, `(?m)^true `)

	firstScreen := regexp.MustCompile(`(?m)(^weir \w+ .*greetings.*\n)+`).FindString(readPage(t, "../README.md"))
	wantOutput(t, run(firstScreen), `(?m)^hello$`)
}
