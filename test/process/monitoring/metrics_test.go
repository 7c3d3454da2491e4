package monitoring

import (
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

const offsetsLimit = 20

// TestMetrics uses one secured cluster, whose steps build on each other. Only node 1 is a controller, and no timeout fences a broker.
func TestMetrics(t *testing.T) {
	members := []testnode.Member{
		{Props: map[string]string{"weir.zookeeper.listener": freeAddress(t), "weir.registry.listener": freeAddress(t)}},
		{Roles: testnode.BrokerOnly}, {Roles: testnode.BrokerOnly},
	}
	c := startCluster(t, testnode.ClusterOptions{Members: members, Security: &testnode.Security{}, Props: map[string]string{
		"weir.metrics.offsets.limit": strconv.Itoa(offsetsLimit), "offsets.topic.num.partitions": "1", "replica.fetch.max.bytes": "1024",
		"weir.fast.failure.detection.enable": "false", "broker.session.timeout.ms": "600000", "controlled.shutdown.enable": "false",
		"quota.window.num": "600", "controller.quota.window.num": "600", // an idle client keeps its series
	}})
	c.load(t, 1)
	t.Run("values", c.testValues)
	t.Run("lag in time", c.testLagInTime)
	t.Run("names", c.testNames)
	t.Run("mirror", c.testMirror)
	t.Run("quotas", c.testQuotas)
	t.Run("manual", c.testManual)
	t.Run("follower lag", c.testFollowerLag)
	t.Run("limit", c.testLimit)
	t.Run("dead leader", c.testDeadLeader)
}

func (c *cluster) until(t *testing.T, what string, nodes []*testnode.Node, ok func(scraped) []error) {
	t.Helper()
	testnode.Until(t, testnode.Patience, what, func() error { return errors.Join(ok(c.scrape(t, nodes...))...) })
}

func (c *cluster) testValues(t *testing.T) {
	c.commit(t, "caf\xe9\n\"\\", "orders", 1, 7)
	c.until(t, "each value on one node", c.Nodes, func(all scraped) []error {
		errs := []error{
			all.one(1, "kafka_broker_info", "id", "2"),
			all.one(3, "kafka_topic_partitions", "topic", "orders"),
			all.one(6+7+8, "kafka_consumergroup_lag_sum", "consumergroup", "billing"),
			all.one(3, "kafka_consumergroup_lag", "consumergroup", `"caf\xe9\n\"\\"`),
			all.one(1, "kafka_network_requestmetrics_errors_total", "request", "CreateTopics", "error", "INVALID_TOPIC_EXCEPTION"),
			all.one(1, "kafka_server_raftmetrics_current_state", "current_state", "leader"),
			all.positive("kafka_server_raftmetrics_current_state", "current_state", "observer"),
			all.positive("kafka_log_logflushstats_logflushrateandtimems"),
			all.none("kafka_server_raftmetrics_current_state", "current_state", "follower"),
		}
		for _, name := range []string{"append_records_rate", "fetch_records_rate", "high_watermark"} {
			errs = append(errs, all.positive("kafka_server_raftmetrics_"+name))
		}
		for _, name := range []string{"request", "response", "incoming_byte", "outgoing_byte"} {
			errs = append(errs, all.positive("kafka_server_raftchannelmetrics_"+name+"_total"))
		}
		for i, p := range []string{"0", "1", "2"} {
			errs = append(errs,
				all.one(float64(10+i), "kafka_topic_partition_current_offset", "topic", "orders", "partition", p),
				all.one(1, "kafka_cluster_partition_replicascount", "topic", "orders", "partition", p),
				all.one(4, "kafka_consumergroup_current_offset", "consumergroup", "billing", "partition", p),
				all.one(float64(6+i), "kafka_consumergroup_lag", "consumergroup", "billing", "partition", p))
		}
		return errs
	})
}

// testLagInTime uses partitions on the coordinator and on both other brokers.
func (c *cluster) testLagInTime(t *testing.T) {
	const age, left = "weir_consumergroup_lag_seconds", "weir_consumergroup_retention_left_seconds"
	c.createTopic(t, "aged", 3, 1, map[string]*string{"retention.bytes": new("50000")})
	written := time.Now().Add(-time.Hour)
	for p := range int32(3) {
		r := &kgo.Record{Topic: "aged", Partition: p, Timestamp: written, Value: make([]byte, 10_000)}
		rand.Read(r.Value)
		check(t, c.client.ProduceSync(t.Context(), r).FirstErr())
	}
	c.commit(t, "behind", "aged", 3, 0)
	c.commit(t, "current", "aged", 3, 1)
	c.until(t, "the times of each partition", c.Nodes, func(all scraped) []error {
		errs := []error{all.none(left, "consumergroup", "current")}
		for _, p := range []string{"0", "1", "2"} {
			waited := all.find(age, "consumergroup", "behind", "partition", p).sum()
			spare := all.find(left, "consumergroup", "behind", "partition", p).sum() // four fifths of the bytes
			if math.Abs(waited-time.Since(written).Seconds()) > 2 || math.Abs(spare/waited-4) > 0.1 {
				errs = append(errs, fmt.Errorf("partition %s has waited %v s, and has %v s left", p, waited, spare))
			}
			errs = append(errs, all.one(0, age, "consumergroup", "current", "partition", p))
		}
		return errs
	})
	_, err := c.admin.DeleteTopic(t.Context(), "aged")
	check(t, err)
}

// TestLostAndAbortedRecords uses partitions on the coordinator and on both other brokers. It deletes the one record of
// each, and appends an aborted one.
func TestLostAndAbortedRecords(t *testing.T) {
	const lag, lost = "kafka_consumergroup_lag", "weir_consumergroup_lost_records"
	c := startCluster(t, testnode.ClusterOptions{
		Members: []testnode.Member{{}, {Roles: testnode.BrokerOnly}, {Roles: testnode.BrokerOnly}},
		Props:   map[string]string{"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1"},
	})
	c.createTopic(t, "aged", 3, 1, nil)
	c.commit(t, "behind", "aged", 3, 0)
	c.commit(t, "current", "aged", 3, 1)
	producer := c.Client(t, kgo.TransactionalID("aborts"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	check(t, producer.BeginTransaction())
	var starts kadm.Offsets
	for p := range int32(3) {
		c.produce(t, "aged", p, 1)
		starts.AddOffset("aged", p, 1, -1)
		check(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "aged", Partition: p}).FirstErr())
	}
	deleted, err := c.admin.DeleteRecords(t.Context(), starts)
	check(t, err)
	check(t, deleted.Error())
	expect := func(waiting float64) {
		c.until(t, "the lost and the waiting records", c.Nodes, func(all scraped) (errs []error) {
			for _, p := range []string{"0", "1", "2"} {
				behind := []string{"consumergroup", "behind", "partition", p}
				current := []string{"consumergroup", "current", "partition", p}
				errs = append(errs, all.one(1, lost, behind...), all.one(1+waiting, lag, behind...),
					all.one(0, "weir_consumergroup_retention_left_seconds", behind...),
					all.one(0, lost, current...), all.one(waiting, lag, current...))
			}
			return errs
		})
	}
	expect(1)
	check(t, producer.EndTransaction(t.Context(), kgo.TryAbort))
	expect(0)
}

func (c *cluster) testNames(t *testing.T) {
	list, err := os.ReadFile("testdata/names.txt")
	check(t, err)
	all := c.scrape(t, c.Nodes...)
	for line := range strings.Lines(string(list)) {
		words := strings.Fields(line)
		if words[0] == "#" {
			continue
		}
		found := all.find(words[0])
		if len(found) == 0 {
			t.Errorf("%s is missing", words[0])
			continue
		}
		for _, label := range words[1:] {
			if _, ok := found[0].labels[label]; !ok {
				t.Errorf("%s has no label %s", words[0], label)
			}
		}
	}
}

// startMirror mirrors the topic "copied" from a new node, which it returns. flags are for weir mirror.
func (c *cluster) startMirror(t *testing.T, flags ...string) *testnode.Node {
	source := testnode.New(t, testnode.Options{ClusterID: "BBBBBBBBQBCBBBBBBBBBBA"})
	source.Start(t)
	_, err := source.Admin(t).CreateTopic(t.Context(), 1, 1, nil, "copied")
	check(t, err)
	create := []string{"mirror", "-b", c.Node(1).Addr, "--create", "--name", "dr", "--source-bootstrap-server", source.Addr, "--topics", "copied"}
	if out := testnode.Weir(t, "", append(create, flags...)...); out.Code != 0 {
		t.Fatal(out)
	}
	return source
}

// testMirror leaves a mirror of one partition, so that the manual lists its metrics.
func (c *cluster) testMirror(t *testing.T) {
	source := c.startMirror(t, "--command-config", c.Secured.ClientProperties(testnode.AdminUser))
	c.until(t, "a healthy link", c.Nodes, func(all scraped) []error {
		return []error{all.one(0, "weir_mirror_lag_records", "link", "dr", "topic", "copied"), all.one(0, "weir_mirror_link_failing", "link", "dr")}
	})
	source.Kill(t)
	c.until(t, "a lost source", c.Nodes, func(all scraped) []error {
		return []error{all.positive("weir_mirror_lag_seconds"), all.positive("weir_mirror_group_offsets_age_seconds"),
			all.one(1, "weir_mirror_link_failing", "link", "dr")}
	})
}

// testFollowerLag adds a replica that a throttle keeps from catching up.
func (c *cluster) testFollowerLag(t *testing.T) {
	const records = 30
	c.createTopic(t, "moved", 1, 1, map[string]*string{"follower.replication.throttled.replicas": new("*")})
	c.produce(t, "moved", 0, records)
	leader := c.scrape(t, c.Nodes...).find("kafka_log_log_size", "topic", "moved")[0].node
	follower := c.Node(leader%3 + 1)
	_, err := c.admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "follower.replication.throttled.rate", Value: new("1")}})
	check(t, err)
	var move kadm.AlterPartitionAssignmentsReq
	move.Assign("moved", 0, []int32{leader, follower.ID})
	res, err := c.admin.AlterPartitionAssignments(t.Context(), move)
	check(t, err, res.Error())
	c.until(t, "the follower's lag", []*testnode.Node{follower}, func(all scraped) []error {
		const lag = "kafka_server_replicafetchermanager_maxlag"
		return []error{all.positive(lag), all.one(records-all.find("kafka_log_log_logendoffset", "topic", "moved").sum(), lag)}
	})
}

func (c *cluster) testLimit(t *testing.T) {
	const wide, others, commits = 66, 9, 4
	c.createTopic(t, "wide", wide, 1, nil)
	c.commit(t, "wide", "wide", wide, 0)
	c.until(t, "a cut at the limit", c.Nodes, func(all scraped) []error {
		got := fmt.Sprint(len(all.find("kafka_consumergroup_lag")), all.find("weir_metrics_omitted", "kind", "committed_offsets").sum(),
			len(all.find("kafka_topic_partition_replicas")), all.find("weir_metrics_omitted", "kind", "partitions").sum())
		if want := fmt.Sprint(offsetsLimit, wide+commits-offsetsLimit, 3*offsetsLimit, wide+others-3*offsetsLimit); got != want {
			return []error{fmt.Errorf("commits and partitions, shown and omitted: got %s, want %s", got, want)}
		}
		return []error{
			all.none("kafka_consumergroup_lag_sum", "consumergroup", "wide"),
			all.positive("kafka_consumergroup_lag_sum", "consumergroup", "billing"),
		}
	})
	c.scrape(t, c.Nodes...)
	if n := strings.Count(c.Node(1).LogText(t), "raise weir.metrics.offsets.limit"); n != 1 {
		t.Errorf("the cut was logged %d times", n)
	}
	_, err := c.admin.DeleteTopic(t.Context(), "wide")
	check(t, err)
	c.until(t, "no series of a deleted topic", c.Nodes, func(all scraped) []error {
		return []error{all.none("kafka_consumergroup_lag", "topic", "wide"), all.none("kafka_topic_partition_replicas", "topic", "wide")}
	})
}

func (c *cluster) testDeadLeader(t *testing.T) {
	before := c.scrape(t, c.Nodes...)
	coordinator, victim := c.Node(before.find("kafka_consumergroup_lag")[0].node), c.Node(2)
	if victim == coordinator {
		victim = c.Node(3)
	}
	var partition string
	for _, s := range before.find("kafka_topic_partition_leader", "topic", "orders") {
		if s.node == victim.ID {
			partition = s.labels["partition"]
		}
	}
	unknown := func(all scraped) []error {
		return []error{
			all.one(4, "kafka_consumergroup_current_offset", "consumergroup", "billing", "partition", partition),
			all.none("kafka_consumergroup_lag", "consumergroup", "billing", "partition", partition),
			all.none("kafka_consumergroup_lag_sum", "consumergroup", "billing"),
			all.one(1, "weir_consumergroup_lag_unknown_partitions", "consumergroup", "billing"),
			all.none("weir_consumergroup_lag_seconds", "consumergroup", "billing", "partition", partition),
			all.one(1, "weir_consumergroup_lag_untimed_partitions", "consumergroup", "billing"),
		}
	}
	victim.Pause(t)
	c.until(t, "unknown lag while the leader is frozen", []*testnode.Node{coordinator}, unknown)
	victim.Kill(t)
	c.until(t, "unknown lag after the leader was killed", []*testnode.Node{coordinator}, unknown)
}
