package inforce

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/common/config"
)

// parseNodes reads nodes 1, 2, … from "ROLES KEY=VALUE… | …". A setting after @ is stored for the node.
func parseNodes(t *testing.T, text, stored string) (nodes []Node) {
	t.Helper()
	pairs := func(text string) map[string]string {
		out := map[string]string{}
		for pair := range strings.FieldsSeq(text) {
			key, value, _ := strings.Cut(pair, "=")
			out[key] = value
		}
		return out
	}
	for i, node := range strings.Split(text, " | ") {
		file, own, _ := strings.Cut(node, "@")
		static, _, err := config.Load("file", nil, strings.Fields("process.roles="+file))
		if err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, Describe(int32(i+1), config.NewEffective(static, pairs(stored), pairs(own))))
	}
	return nodes
}

func summarize(nodes []Node) string {
	var out []string
	for _, x := range FindIgnored(nodes) {
		out = append(out, fmt.Sprintf("%v loses to %s, risk=%t %v", x.Nodes, x.Winner, x.Unprotected(), x.Commands()))
	}
	for _, d := range FindDifferences(nodes) {
		out = append(out, fmt.Sprintf("%s %v differs %v", d.Role, d.Groups[1].Nodes, d.Commands()))
	}
	return strings.Join(out, "; ")
}

func TestWrittenAgainstEffective(t *testing.T) {
	for _, c := range []struct{ nodes, stored, want string }{
		{"broker min.insync.replicas=2 | controller min.insync.replicas=2", "min.insync.replicas=1",
			"[1 2] loses to min.insync.replicas=1, risk=true [weir cluster set min.insync.replicas=2]"},
		{"broker delete.topic.enable=false | controller", "", "[1] loses to delete.topic.enable=true, risk=true []"},
		{"broker default.replication.factor=2 | controller", "",
			"[1] loses to default.replication.factor=3, risk=false []"},
		{"broker default.replication.factor=3 | controller", "", ""},
		{"broker min.insync.replicas=2 | controller", "min.insync.replicas=02",
			"[1] loses to min.insync.replicas=2, risk=false [weir cluster set min.insync.replicas=2]"},
		{"broker min.insync.replicas=2 | controller", "min.insync.replicas=2", ""},
		{"broker | controller auto.create.topics.enable=false", "", "[2] loses to auto.create.topics.enable=true, risk=false []"},
		{"broker log.retention.hours=1", "log.retention.ms=5", "[1] loses to log.retention.ms=5, risk=false [weir cluster set log.retention.ms=3600000]"},
		{"broker log.retention.hours=1 log.retention.minutes=1", "", "[1] loses to log.retention.minutes=1, risk=false []"},
		{"broker max.connections=9", "max.connections=5", "[1] loses to max.connections=5, risk=false [weir cluster unset max.connections]"},
		{"broker max.connections=9 @max.connections=5", "", "[1] loses to max.connections=5, risk=false [weir cluster set max.connections=9 --broker 1]"},
		{"broker weir.min.insync.racks=2", "", "[1] loses to weir.min.insync.racks=1, risk=true [weir cluster set weir.min.insync.racks=2]"},
		{"broker | broker log.retention.ms=5 | broker", "", "broker [2] differs [weir cluster set log.retention.ms=604800000]"},
		{"broker | broker log.retention.hours=-1 | broker", "", "broker [2] differs [weir cluster set log.retention.ms=-1]"},
		{"broker | broker @log.retention.bytes=5", "",
			"broker [2] differs [weir cluster set log.retention.bytes=-1 weir cluster unset log.retention.bytes --broker 2]"},
		{"controller unclean.leader.election.enable=true | controller", "", "controller [1] differs [weir cluster set unclean.leader.election.enable=false]"},
		{"controller | controller num.partitions=3 | broker num.partitions=3", "", "controller [2] differs []"},

		{"broker log.retention.hours=1 | broker log.retention.minutes=60", "", ""},
		{"broker log.cleanup.policy=compact,delete | broker log.cleanup.policy=delete,compact", "", ""},
		{"broker delete.topic.enable=FALSE | controller delete.topic.enable=false", "", ""},
		{"broker log.retention.hours=1 | controller log.retention.hours=168", "", ""},
		{"broker | broker,controller default.replication.factor=3", "", ""},
		{"broker num.replica.fetchers=2 broker.rack=a | broker", "", ""},
		{"broker weir.min.insync.racks=2 | controller", "weir.min.insync.racks=2", ""},
		{"broker num.recovery.threads.per.data.dir=4", "num.recovery.threads.per.data.dir=3", ""},
		{"broker listener.name.ssl.ssl.key.password=a @listener.name.ssl.ssl.key.password=b", "", ""},
	} {
		if got := summarize(parseNodes(t, c.nodes, c.stored)); got != c.want {
			t.Errorf("%s, stored %q:\n got %s\nwant %s", c.nodes, c.stored, got, c.want)
		}
	}
}

func TestExistingInternalTopicsWin(t *testing.T) {
	nodes := parseNodes(t, "broker offsets.topic.num.partitions=9 transaction.state.log.num.partitions=9 transaction.state.log.min.isr=2", "")
	nodes[0].Values[Topic] = ReadTopics(func(topic string) (int, map[string]string) {
		if topic != "__transaction_state" {
			return 0, nil
		}
		return 3, map[string]string{"min.insync.replicas": "1"}
	})
	const want = "[1] loses to transaction.state.log.min.isr=1, risk=false [weir configs --alter --topic __transaction_state --add-config min.insync.replicas=2]; " +
		"[1] loses to transaction.state.log.num.partitions=3, risk=false []"
	if got := summarize(nodes); got != want {
		t.Error(got)
	}
}

func TestOtherVersionsAreNoDifference(t *testing.T) {
	nodes := parseNodes(t, "broker,controller weir.auto.balance.enable=true group.share.max.size=9 | broker,controller", "")
	nodes[1].Weir = false
	nodes[1].Values[Default]["log.message.timestamp.after.max.ms"] = "9223372036854775807"
	delete(nodes[1].Values[Default], "group.share.max.size")
	if got := summarize(nodes); got != "" {
		t.Error(got)
	}
}

func TestSynonymsShareTheirRules(t *testing.T) {
	for _, k := range config.Keys(config.ScopeBroker) {
		if first, _ := config.Lookup(config.ScopeBroker, k.Synonyms[0]); first.Decider != k.Decider || first.Agreement != k.Agreement {
			t.Errorf("%s and %s differ in the table", k.Name, first.Name)
		}
	}
}
