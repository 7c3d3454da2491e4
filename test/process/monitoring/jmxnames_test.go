package monitoring

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"testing"

	"go.yaml.in/yaml/v3"

	"weir/test/harness/testnode"
)

const jmxNamesFile = "../../../monitoring/jmx-names.yml"

type recordingRule struct{ Record, Expr string }

func readRecordingRules(t *testing.T) []recordingRule {
	t.Helper()
	text, err := os.ReadFile(jmxNamesFile)
	var file struct {
		Groups []struct{ Rules []recordingRule }
	}
	check(t, err, yaml.Unmarshal(text, &file))
	if len(file.Groups) != 1 || len(file.Groups[0].Rules) == 0 {
		t.Fatalf("%s must have one group, with rules", jmxNamesFile)
	}
	return file.Groups[0].Rules
}

// TestJMXNamesUseKnownMetrics relies on the manual's list, which testManual compares with real nodes.
func TestJMXNamesUseKnownMetrics(t *testing.T) {
	manual, err := os.ReadFile(manualFile)
	check(t, err)
	exported := map[string]bool{}
	listed := regexp.MustCompile(`(?m)^(?:gauge|counter|summary|histogram) +(\w+)`)
	for _, row := range listed.FindAllStringSubmatch(string(manual), -1) {
		exported[row[1]] = true
	}
	metricName := regexp.MustCompile(`\b(kafka|weir)_\w+`)
	recorded := map[string]bool{}
	for _, rule := range readRecordingRules(t) {
		if exported[rule.Record] || recorded[rule.Record] {
			t.Errorf("%s already exists", rule.Record)
		}
		recorded[rule.Record] = true
		sources := metricName.FindAllString(rule.Expr, -1)
		if len(sources) == 0 {
			t.Errorf("%s uses no metric", rule.Record)
		}
		for _, name := range sources {
			if !exported[name] {
				t.Errorf("%s: there is no metric %s", rule.Record, name)
			}
		}
	}
}

func TestJMXNamesInPrometheus(t *testing.T) {
	testnode.NeedsInterop(t)
	c := startCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{}),
		Props:   map[string]string{"offsets.topic.replication.factor": "3", "offsets.topic.num.partitions": "3"},
	})
	c.load(t, 3)
	p := startPrometheus(t, c, jmxNamesFile)
	await := func(query string) {
		t.Helper()
		testnode.Until(t, testnode.Patience, query, func() error {
			return errors.Join(p.rulesEvaluated(), p.hasData(query))
		})
	}
	for _, rule := range readRecordingRules(t) {
		await(rule.Record + `{job="weir", instance!=""}`)
	}

	// The load is 33 records of 2000 bytes, each in a batch of its own, and one invalid topic name.
	const messages = `kafka_server_brokertopicmetrics_messagesinpersec{topic="orders"}`
	await(`sum(` + messages + `) == 33`)
	await(`sum(kafka_server_brokertopicmetrics_bytesinpersec{topic="orders"}) / 33 > 2000 < 2100`)
	await(`sum(kafka_server_brokertopicmetrics_bytesinpersec{topic=""})
		== sum(kafka_server_brokertopicmetrics_bytesinpersec{topic!=""})`)
	await(`sum(kafka_server_brokertopicmetrics_bytesoutpersec{topic="orders"}) == 0`)
	await(`sum(kafka_server_brokertopicmetrics_replicationbytesinpersec) > 2 * 33 * 2000`)
	await(`sum(kafka_network_requestmetrics_requestspersec{request="Produce"}) >= 33`)
	await(`kafka_network_requestmetrics_errorspersec{request="CreateTopics", error="INVALID_TOPIC_EXCEPTION"}`)
	await(`sum(kafka_controller_controllerstats_uncleanleaderelectionspersec) == 0`)
	await(`count(kafka_network_socketserver_networkprocessoravgidlepercent > 0 <= 1) == 3`)
	await(`count(kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_oneminuterate > 0 <= 1) == 3`)
	await(`kafka_server_socketservermetrics_connection_count{listener!=""} > 0`)

	c.produce(t, "orders", 0, 7)
	await(`sum(` + messages + `) == 40`)
	await(`sum(rate(` + messages + `[5m])) > 0`)

	// A dead node's last values must not stay in the sums.
	victim := c.Node(3)
	victim.Kill(t)
	address := victim.Prop(metricsKey)
	await(fmt.Sprintf(`absent(kafka_server_socketservermetrics_connection_count{instance=%q})`, address))
	await(`count(kafka_server_raft_metrics_current_leader >= 1 <= 2) == 2`)
	await(`sum(kafka_server_socketservermetrics_connection_close_rate) > 0`)
}
