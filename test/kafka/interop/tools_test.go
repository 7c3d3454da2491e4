package interop

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"weir/test/harness/testnode"
	"weir/test/harness/testseed"
	"weir/test/kafka/interop/normal"
)

// TestTools runs the scenarios of testdata/tools against a node each, and TestToolsOfClusters and TestToolsOfStaticVoters those of
// testdata/tools-cluster and testdata/tools-static against three nodes, each with Apache Kafka's command-line tools and with
// ours. What they are expected to print was recorded with Apache Kafka's tools on Apache Kafka:
//
//	go test ./test/kafka/interop -run TestTools/kafka-on-kafka/topics -rewrite
//
// runs scenarios there and writes the files anew. A long run takes both kinds of tools to both systems. A block is
//
//	file NAME
//	content of a file in the (first) node's folder, with the names that stand for addresses and folders
//	----
//
// or
//
//	run [on=weir|kafka differs=NAME] [by=weir|kafka differs=NAME] [sort] [unordered] [only=regexp] [find=regexp] [until=regexp] [seconds=N]
//	TOOL ARGUMENTS (quotes group, NODE and CONTROLLER are addresses, DIR is the node's folder; of three nodes NODE1, DIR1 …)
//	standard input …
//	----
//	standard output, then standard error, then the exit code unless it is 0
//
//	member NAME group=GROUP topic=TOPIC [instance=ID]
//	leave NAME
//
//	streams APPLICATION topic=TOPIC
//	streams-end APPLICATION
//
//	kill|stop|start ID…
//
// member and leave join a classic consumer to a group, with NAME as its client id, and take it out again; streams and
// streams-end do so with the one instance of a Kafka Streams application; the last ones are for
// the nodes with these ids. Apache Kafka's tools run an eighth of testdata/tools-long, which WEIR_SEED chooses; the rest and
// testdata/tools-cluster need WEIR_FULL=1.
// Those of testdata/tools-apache run one after the other on one node, in TestToolsOnApache and TestToolsOnWeir.
//
// sort sorts the lines of the output, only keeps the lines that match, find keeps what matches (its groups, if it has
// some) and sorts it, on is for the cluster of one system and by for the tools of one, until repeats the tool until its output matches: brokers hear of changes a little later than the
// controller answers. unordered is for rows and lists that Apache Kafka's tool prints in hash order and ours sorts.
// seconds ends a tool that never ends by itself. What differs between two runs is taken out by package
// normal and by nothing else. Where the systems are meant to differ, there is a block for each with the name of the
// difference, which docs/reference/differences.md explains.
func TestTools(t *testing.T) {
	for _, p := range pairs() {
		t.Run(p.String(), func(t *testing.T) {
			p.require(t)
			turn := testseed.First(t)
			for _, folder := range []string{"tools", "tools-long"} {
				datadriven.Walk(t, filepath.Join("testdata", folder), func(t *testing.T, path string) {
					if turn++; folder == "tools-long" && p.short() && turn%8 != 0 {
						t.Skip("not in this seed's sample: make full-interop")
					}
					if !testnode.Interop() { // without JVMs, scenarios mostly wait
						t.Parallel()
					}
					n := testnode.New(t, testnode.Options{System: p.cluster, LogDirs: 2})
					n.Start(t)
					n.UseKafkasMinimum(t)
					s := newStage(p, n)
					s.name("", n)
					datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string { return s.run(t, d) })
					n.Stop(t)
				})
			}
		})
	}
}

// TestToolsOnApache is the part of TestTools whose scenarios share a node with an authorizer.
func TestToolsOnApache(t *testing.T) {
	for _, tools := range []testnode.System{testnode.Ours, testnode.Apache} {
		p := pair{tools, testnode.Apache}
		if p.short() || tools == testnode.Ours && recording() {
			continue
		}
		t.Run(p.String(), func(t *testing.T) {
			p.require(t)
			n := testnode.New(t, testnode.Options{System: testnode.Apache, LogDirs: 2, Props: map[string]string{
				"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found": "true",
				"super.users": "User:ANONYMOUS",
			}})
			n.Start(t)
			s := newStage(p, n)
			s.name("", n)
			datadriven.Walk(t, filepath.Join("testdata", "tools-apache"), func(t *testing.T, path string) {
				datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string { return s.run(t, d) })
			})
		})
	}
}

// TestToolsOfClusters is the part of TestTools with three nodes, which live through all scenarios.
func TestToolsOfClusters(t *testing.T) { playOnThree(t, "tools-cluster", true) }

// TestToolsOfStaticVoters is the same in a cluster whose voters stand in the files, at kraft.version 0.
func TestToolsOfStaticVoters(t *testing.T) { playOnThree(t, "tools-static", false) }

func playOnThree(t *testing.T, folder string, dynamicVoters bool) {
	for _, p := range pairs() {
		if p.short() && dynamicVoters {
			continue
		}
		t.Run(p.String(), func(t *testing.T) {
			p.require(t)
			c := testnode.NewCluster(t, testnode.ClusterOptions{
				Members: testnode.Nodes(3, testnode.Member{System: p.cluster}), Dynamic: dynamicVoters,
				Props: map[string]string{"auto.leader.rebalance.enable": "false", "default.replication.factor": "1"},
			})
			c.Start(t)
			c.Node(1).UseKafkasMinimum(t)
			s := newStage(p, c.Nodes...)
			for _, n := range c.Nodes {
				s.name(fmt.Sprint(n.ID), n)
			}
			datadriven.Walk(t, filepath.Join("testdata", folder), func(t *testing.T, path string) {
				datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string { return s.run(t, d) })
			})
		})
	}
}

// pair is whose tools run on whose cluster.
type pair struct{ tools, cluster testnode.System }

func (p pair) String() string { return string(p.tools) + "-on-" + string(p.cluster) }

// require checks that Apache Kafka runs, if the pair uses it.
func (p pair) require(t *testing.T) {
	t.Helper()
	if p.tools == testnode.Apache || p.cluster == testnode.Apache {
		testnode.Oracle(t)
	}
}

// short says that only some scenarios are run: Apache Kafka's tools take a second each.
func (p pair) short() bool { return p.tools == testnode.Apache && !recording() && !testnode.Full() }

// pairs are those that scenarios run with: both kinds of tools on our nodes; the real ones where they are recorded; all in a
// long run.
func pairs() []pair {
	ours, theirs := testnode.Ours, testnode.Apache
	switch {
	case recording():
		return []pair{{theirs, theirs}}
	case testnode.Full():
		return []pair{{ours, ours}, {theirs, ours}, {ours, theirs}, {theirs, theirs}}
	}
	return []pair{{ours, ours}, {theirs, ours}}
}

// recording says that what the real tools print on the real system is written into the files.
func recording() bool {
	f := flag.Lookup("rewrite")
	return f != nil && f.Value.String() == "true"
}

// stage is where a scenario plays.
type stage struct {
	pair
	nodes []*testnode.Node
	in    members
	apps  map[string]*streamsApp
	names normal.Names // what stands in the outputs for the nodes' addresses and folders
}

func newStage(p pair, nodes ...*testnode.Node) *stage {
	return &stage{pair: p, nodes: nodes, in: members{}, apps: map[string]*streamsApp{}, names: normal.Names{}}
}

// name gives a node's addresses and folder the names that scenarios use.
func (s *stage) name(suffix string, n *testnode.Node) {
	_, nodePort, _ := strings.Cut(n.Addr, ":")
	_, controllerPort, _ := strings.Cut(n.Controller, ":")
	s.names[n.Addr], s.names[n.Controller], s.names[n.Dir] = "NODE"+suffix, "CONTROLLER"+suffix, "DIR"+suffix
	s.names[nodePort], s.names[controllerPort] = "PORT"+suffix, "CONTROLLERPORT"+suffix
}

// given puts addresses and folders where a scenario names them.
func (s *stage) given(text string) string {
	var pairs []string
	for given, name := range s.names {
		pairs = append(pairs, name, given)
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

func (s *stage) run(t *testing.T, d *datadriven.TestData) string {
	t.Helper()
	switch d.Cmd {
	case "run":
		for _, a := range s.apps {
			a.heartbeat(t)
		}
		return s.tool(t, d)
	case "file":
		if err := os.WriteFile(filepath.Join(s.nodes[0].Dir, d.CmdArgs[0].Key), []byte(s.given(d.Input)), 0o644); err != nil {
			t.Fatal(err)
		}
	case "member":
		s.in.join(t, s.nodes[0], d)
	case "leave":
		s.in.leave(t, d.CmdArgs[0].Key)
	case "streams":
		s.apps[d.CmdArgs[0].Key] = joinStreams(t, s.nodes[0], d)
	case "streams-end":
		s.apps[d.CmdArgs[0].Key].end(t)
		delete(s.apps, d.CmdArgs[0].Key)
	case "kill", "stop", "start":
		for _, id := range d.CmdArgs {
			i := slices.IndexFunc(s.nodes, func(n *testnode.Node) bool { return fmt.Sprint(n.ID) == id.Key })
			if i < 0 {
				d.Fatalf(t, "no node %s", id.Key)
			}
			map[string]func(testing.TB){"kill": s.nodes[i].Kill, "stop": s.nodes[i].Stop, "start": func(t testing.TB) { s.nodes[i].Start(t) }}[d.Cmd](t)
		}
	default:
		d.Fatalf(t, "unknown command %q", d.Cmd)
	}
	return ""
}

// tool runs a tool as a block says.
func (s *stage) tool(t *testing.T, d *datadriven.TestData) string {
	t.Helper()
	for arg, system := range map[string]testnode.System{"on": s.cluster, "by": s.tools} {
		if only, ok := d.Arg(arg); ok && only.SingleVal(t) != string(system) {
			return d.Expected
		}
	}
	command, stdin, _ := strings.Cut(d.Input, "\n")
	if s.cluster == testnode.Apache && len(s.nodes) > 1 && changesVoters.MatchString(command) {
		s.refreshForwarding(t)
	}
	args := words(s.given(command))
	if stdin != "" {
		stdin += "\n"
	}
	limit := testnode.ToolLimit
	if seconds, ok := d.Arg("seconds"); ok {
		n, err := strconv.Atoi(seconds.SingleVal(t))
		if err != nil {
			t.Fatal(err)
		}
		limit = time.Duration(n) * time.Second
	}
	run := testnode.ToolFor
	if s.tools == testnode.Ours {
		run = testnode.OwnToolFor
	}
	once := func() string {
		if s.cluster == testnode.Ours {
			figures.tool(args[0])
		}
		out := run(t, limit, stdin, args[0], args[1:]...)
		text := strings.Trim(normal.Text(pick(t, d, out), s.names, func(id string) bool { return s.generated(t, id) }), "\n")
		if out.Code != 0 && !d.HasArg("seconds") {
			text += fmt.Sprintf("\nexit code %d", out.Code)
		}
		if text = strings.Trim(text, "\n"); text == "" {
			return ""
		}
		return text + "\n"
	}
	return s.settled(t, d, once)
}

// onlyReads finds the commands that change nothing.
var onlyReads = regexp.MustCompile(`\A.* (--)?(describe|list)\b`)

// settled runs a tool, and again for as long as it may show the past: a broker hears of a change a little later than the
// controller answers, and our tools start sooner than that. It returns what the block is to be compared with.
func (s *stage) settled(t *testing.T, d *datadriven.TestData, once func() string) (out string) {
	t.Helper()
	until, waits := d.Arg("until")
	// A single Weir node must show every change that it has acknowledged.
	mayLag := s.cluster == testnode.Apache || len(s.nodes) > 1
	repeatable := !recording() && (waits || mayLag && onlyReads.MatchString(d.Input))
	testnode.Until(t, 2*testnode.Patience, d.Input, func() error {
		out = testnode.ShowKafkasDefaults(once())
		if s.tools == testnode.Ours && (alike(out, d.Expected) || d.HasArg("unordered") && alike(sortRows(out), sortRows(d.Expected))) {
			out = d.Expected
		}
		if repeatable && out != d.Expected || waits && !regexp.MustCompile(until.SingleVal(t)).MatchString(out) {
			return fmt.Errorf("it prints:\n%s\nrecorded is:\n%s", out, d.Expected)
		}
		return nil
	})
	return out
}

// lists are the kinds of lists within a line, each with its items.
var lists = []struct{ list, item *regexp.Regexp }{
	{regexp.MustCompile(`Configs: \S+`), regexp.MustCompile(`[^\s,]+`)},
	{regexp.MustCompile(`partitions [^\s,]+(?:, [^\s,]+)+`), regexp.MustCompile(`[^\s,]+-\d+`)},
}

// sortRows sorts the items of each list in a text, and then its lines.
func sortRows(text string) string {
	for _, l := range lists {
		text = l.list.ReplaceAllStringFunc(text, func(list string) string {
			items := l.item.FindAllString(list, -1)
			slices.Sort(items)
			return l.item.ReplaceAllStringFunc(list, func(string) (first string) {
				first, items = items[0], items[1:]
				return first
			})
		})
	}
	return strings.Join(slices.Sorted(strings.SplitSeq(text, "\n")), "\n")
}

// Our tools print a failure as one message, Apache Kafka's also as exceptions with their class and logger, and with a usage; and
// argparse4j breaks lines. See "exceptions" in docs/reference/differences.md.
var (
	javaClass  = regexp.MustCompile(`(?m)^(?:ERROR |Caused by: |Exception in thread "\w+" )*(?:(?:java|org\.apache|joptsimple|com\.\w+|net\.source\w+)[\w.$]*\.\w+(?:Exception|Error)(?:: |$))+`)
	javaParser = regexp.MustCompile(`(?m)^(?:Caused by: (?:joptsimple\.|java\.lang\.NumberFormat|java\.nio\.file\.)|\s*Suppressed: ).*\n?`)
	javaClient = regexp.MustCompile(`(?m)^ERROR \[\w+ clientId=.*\n?|^com\.fasterxml\.\S+: .*\n at \[Source: .*\n?`)
	javaInline = regexp.MustCompile(`(?m)^((?:Error: |Error completing |partition: ).*?)org\.apache\.kafka\.common\.errors\.\w+Exception: `)
	javaLogger = regexp.MustCompile(`(?m) ?\((?:org\.apache|kafka)\.[\w.$]+\)$`)
	argparse   = regexp.MustCompile(`(?s)usage: .*?\n(\S+):\s+error:(.*?)(\nexit code|$)`)
	javaNested = regexp.MustCompile(`(?:java|org\.apache)\.[\w.$]+(?:Exception|Error): `)
	javaDebug  = regexp.MustCompile(`\. Enable debug logging for additional detail\.`)
	hints      = regexp.MustCompile(`(?m)^hint: .*\n?`)
	spaces     = regexp.MustCompile(`\s+`)
)

// alike compares what a tool of ours prints with what Apache Kafka's printed, with failures told once and plainly.
func alike(ours, theirs string) bool {
	dressed := javaClass.MatchString(theirs) || javaLogger.MatchString(theirs) || strings.Contains(theirs, "(usage)")
	return message(ours, dressed) == message(theirs, dressed)
}

func message(text string, dressed bool) string {
	text = javaDebug.ReplaceAllString(javaClient.ReplaceAllString(hints.ReplaceAllString(text, ""), ""), "")
	text = javaInline.ReplaceAllString(text, "$1") // what went wrong with a partition, within a line
	text = argparse.ReplaceAllStringFunc(text, func(s string) string {
		m := argparse.FindStringSubmatch(s)
		return "error:" + spaces.ReplaceAllString(m[2], "") + m[3]
	})
	if !dressed {
		return strings.TrimSpace(javaNested.ReplaceAllString(text, ""))
	}
	text = javaLogger.ReplaceAllString(javaClass.ReplaceAllString(javaParser.ReplaceAllString(text, ""), ""), "")
	var lines []string
	for _, l := range strings.Split(javaNested.ReplaceAllString(text, ""), "\n") {
		if l = strings.TrimSpace(l); l != "" && l != "(usage)" && !slices.Contains(lines, l) {
			lines = append(lines, l)
		}
	}
	return strings.Join(lines, "\n")
}

var (
	// What a tool can do is its own affair.
	usage = regexp.MustCompile(`(?ms)^Option +(\(\* = required\) +)?Description.*?^--version [^\n]*`)
	// Sets of Java come in any order.
	sets   = regexp.MustCompile(`(Valid (?:states|types) are: |topicPartitions=|following scenarios: |of these options: |following options: |supports operations )([^)\n]*)`)
	voters = regexp.MustCompile(`ReplicaKey\([^)]*\)(?:, ReplicaKey\([^)]*\))+`)
)

// pick takes from the output what a block asks for. Stack traces and warnings are the tool's own.
func pick(t *testing.T, d *datadriven.TestData, out testnode.Output) string {
	t.Helper()
	lines := strings.Split(strings.Trim(out.Stdout, "\n"), "\n")
	if find, ok := d.Arg("find"); ok {
		lines = nil
		for _, m := range regexp.MustCompile(`(?m)`+find.SingleVal(t)).FindAllStringSubmatch(out.Stdout, -1) {
			lines = append(lines, strings.Join(m[min(1, len(m)-1):], " "))
		}
		if slices.Sort(lines); d.HasArg("seconds") { // it repeats its report until it is ended
			lines = slices.Compact(lines)
		}
	}
	if d.HasArg("sort") {
		slices.Sort(lines)
	}
	lines = append(lines, strings.Split(strings.Trim(out.Stderr, "\n"), "\n")...)
	if only, ok := d.Arg("only"); ok {
		re := regexp.MustCompile(only.SingleVal(t))
		lines = slices.DeleteFunc(lines, func(l string) bool { return !re.MatchString(l) })
	}
	lines = slices.DeleteFunc(lines, func(l string) bool {
		return l == "" || strings.HasPrefix(l, "\tat ") || strings.HasPrefix(l, "\t... ") || strings.Contains(l, " WARN ")
	})
	text := usage.ReplaceAllString(strings.Join(lines, "\n"), "(usage)")
	text = sets.ReplaceAllStringFunc(text, sortItems)
	text = strings.ReplaceAll(text, "[[config], [bootstrap-server]]", "[[bootstrap-server], [config]]") // a Java set too
	return voters.ReplaceAllStringFunc(text, func(set string) string {
		keys := strings.Split(strings.TrimPrefix(set, "ReplicaKey"), ", ReplicaKey")
		slices.Sort(keys)
		return "ReplicaKey" + strings.Join(keys, ", ReplicaKey")
	})
}

// sortItems sorts the comma-separated items behind the last "=" or ": ".
func sortItems(s string) string {
	at := max(strings.LastIndex(s, "=")+1, strings.LastIndex(s, ": ")+2)
	items := strings.Split(strings.NewReplacer(" ", "", "[", "", "]", "").Replace(s[at:]), ",")
	slices.Sort(items)
	return s[:at] + strings.Join(items, ",")
}

// words splits a command line; double quotes group.
func words(s string) []string {
	var out []string
	for i, part := range strings.Split(s, `"`) {
		if i%2 == 1 {
			out = append(out, part)
		} else {
			out = append(out, strings.Fields(part)...)
		}
	}
	return out
}
