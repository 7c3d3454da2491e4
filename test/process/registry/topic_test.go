package registry

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/test/harness/testnode"
)

const topic = "_schemas"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func schemaOf(name string) string { return fmt.Sprintf(`{"type":"fixed","name":%q,"size":1}`, name) }

func register(t *testing.T, n *testnode.Node, name string) (int, error) {
	return n.Registry(t).RegisterSchema(t.Context(), name, sr.Schema{Schema: schemaOf(name)}, -1, -1)
}

func wantID(t *testing.T, n *testnode.Node, name string, want int) {
	t.Helper()
	if id, err := register(t, n, name); err != nil || id != want {
		t.Fatalf("node %d gave %s the id %d, want %d: %v", n.ID, name, id, want, err)
	}
}

func checkSchema(t *testing.T, n *testnode.Node, id int, name string) error {
	s, err := n.Registry(t).SchemaByID(t.Context(), id)
	if err == nil && s.Schema != schemaOf(name) {
		return fmt.Errorf("id %d is %s, want %s", id, s.Schema, name)
	}
	return err
}

func wantError(t *testing.T, err error, code int, text string) {
	t.Helper()
	if e, ok := errors.AsType[*sr.ResponseError](err); !ok || e.ErrorCode != code || !strings.Contains(e.Message, text) {
		t.Fatalf("got %v, want error %d with %q", err, code, text)
	}
}

func wantReadOnly(t *testing.T, n *testnode.Node, reason string) {
	t.Helper()
	_, err := register(t, n, "refused")
	wantError(t, err, 42205, reason)
}

func start(t *testing.T, n *testnode.Node) *testnode.Node {
	n.EnableRegistry(t)
	n.Start(t)
	return n
}

// createTopic creates the topic with the default settings, and stores the records in its last partition.
func createTopic(t *testing.T, n *testnode.Node, partitions int32, records ...*kgo.Record) {
	t.Helper()
	_, err := n.Admin(t).CreateTopic(t.Context(), partitions, 1, nil, topic)
	must(t, err)
	for _, r := range records {
		r.Topic, r.Partition = topic, partitions-1
	}
	must(t, n.Client(t, kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(t.Context(), records...).FirstErr())
}

// startOnOldTopic returns a node whose topic was prepared before it had a registry.
func startOnOldTopic(t *testing.T, prepare func(*testnode.Node)) *testnode.Node {
	n := testnode.New(t, testnode.Options{})
	n.Start(t)
	prepare(n)
	n.Stop(t)
	return start(t, n)
}

func stored(name string, id int) *kgo.Record {
	return kgo.KeyStringRecord(fmt.Sprintf(`{"keytype":"SCHEMA","subject":%q,"version":1,"magic":1}`, name),
		fmt.Sprintf(`{"subject":%q,"version":1,"id":%d,"schema":%q,"deleted":false}`, name, id, schemaOf(name)))
}

func wantSetting(t *testing.T, n *testnode.Node, key, want string) {
	t.Helper()
	configs, err := n.Admin(t).DescribeTopicConfigs(t.Context(), topic)
	must(t, err)
	for _, c := range configs[0].Configs {
		if c.Key == key && c.MaybeValue() == want {
			return
		}
	}
	t.Fatalf("%s is not %s", key, want)
}

func awaitCoordinator(t *testing.T, n *testnode.Node) {
	admin := n.Admin(t)
	testnode.Until(t, testnode.Patience, "a group coordinator", func() error {
		_, err := admin.FetchOffsets(t.Context(), "schema-registry")
		return err
	})
}

func TestTakeover(t *testing.T) {
	t.Parallel()
	n := start(t, testnode.New(t, testnode.Options{}))
	awaitCoordinator(t, n)
	client := n.Client(t)
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group, join.ProtocolType, join.InstanceID = "schema-registry", "sr", new("other")
	join.SessionTimeoutMillis, join.RebalanceTimeoutMillis, join.Protocols = 600_000, 600_000, []kmsg.JoinGroupRequestProtocol{{Name: "v0"}}
	_, err := join.RequestWith(t.Context(), client)
	must(t, err)
	createTopic(t, n, 1, stored("old", 41))

	must(t, checkSchema(t, n, 41, "old"))
	wantID(t, n, "old", 41)
	wantReadOnly(t, n, "another registry")
	wantReadOnly(t, n, "compatibility level is not in the topic")
	wantSetting(t, n, "cleanup.policy", "delete")

	_, err = kadm.NewClient(client).LeaveGroup(t.Context(), kadm.LeaveGroup(join.Group).InstanceIDs("other"))
	must(t, err)
	wantID(t, n, "new", 42)
	wantSetting(t, n, "cleanup.policy", "compact")
	wantSetting(t, n, "flush.messages", "1")
}

func assignTopic(t *testing.T, n *testnode.Node, replicas string) {
	t.Helper()
	if out := testnode.Weir(t, "", "topics", "--bootstrap-server", n.Addr, "--create", "--topic", topic, "--replica-assignment", replicas); out.Code != 0 {
		t.Fatalf("%+v", out)
	}
}

func TestUnsuitableTopicIsLeftAlone(t *testing.T) {
	t.Parallel()
	for reason, prepare := range map[string]func(*testnode.Node){
		"other records": func(n *testnode.Node) { createTopic(t, n, 1, kgo.KeyStringRecord("k", "v")) },
		"partition 1":   func(n *testnode.Node) { createTopic(t, n, 2, stored("a", 1)) },
	} {
		n := startOnOldTopic(t, prepare)
		wantReadOnly(t, n, reason)
		wantSetting(t, n, "cleanup.policy", "delete")
	}
}

func newCluster(t *testing.T, members ...testnode.Member) *testnode.Cluster {
	return testnode.NewCluster(t, testnode.ClusterOptions{Members: members, Unset: []string{"offsets.topic.replication.factor"}})
}

func TestFailover(t *testing.T) {
	t.Parallel()
	c := newCluster(t, testnode.Nodes(3, testnode.Member{})...)
	for _, n := range c.Nodes {
		n.EnableRegistry(t)
	}
	c.Start(t)
	for id := 1; id <= 9; id++ {
		name := fmt.Sprint("s", id)
		wantID(t, c.Nodes[id%3], name, id)
		must(t, checkSchema(t, c.Nodes[(id+1)%3], id, name))
	}
	leader := c.WaitRegistryLeader(t)
	first, second := c.Nodes[leader.ID%3], c.Nodes[(leader.ID+1)%3]
	leader.Kill(t)
	killed := time.Now()
	wantID(t, first, "after", 10)
	t.Log("a write took", time.Since(killed))
	must(t, checkSchema(t, second, 10, "after"))

	leader.Start(t)
	next := c.WaitRegistryLeader(t)
	survivor := c.Nodes[next.ID%3]
	must(t, checkSchema(t, survivor, 10, "after"))
	c.Nodes[(next.ID+1)%3].Kill(t)
	next.Kill(t)
	must(t, checkSchema(t, survivor, 10, "after"))
	wantID(t, survivor, "after", 10)
	wantError(t, checkSchema(t, survivor, 11, ""), 50004, "")
}

func TestLeaderWithoutRegistry(t *testing.T) {
	t.Parallel()
	c := newCluster(t, testnode.Member{}, testnode.Member{Roles: testnode.BrokerOnly})
	c.Node(1).Start(t)
	createTopic(t, c.Node(1), 1, stored("old", 7))
	n := start(t, c.Node(2))
	must(t, checkSchema(t, n, 7, "old"))
	wantID(t, n, "new", 8)
}

func TestTopicGainsReplicas(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	broker := testnode.Member{Roles: testnode.BrokerOnly}
	c := newCluster(t, testnode.Member{Roles: testnode.ControllerOnly}, broker, broker)
	c.Node(1).Start(t)
	first := start(t, c.Node(2))
	wantID(t, first, "a", 1)
	second := start(t, c.Node(3))
	admin := kadm.NewClient(second.Client(t, kgo.MetadataMinAge(50*time.Millisecond)))
	testnode.Until(t, testnode.Patience, "a second replica", func() error {
		topics, err := admin.ListTopics(t.Context(), topic)
		if p := topics[topic].Partitions[0]; err == nil && len(p.ISR) != 2 {
			return fmt.Errorf("got %+v", p)
		}
		return err
	})
	first.Kill(t)
	wantID(t, second, "b", 2)
}

func TestReaderDropsLostTail(t *testing.T) {
	t.Parallel()
	broker := testnode.Member{Roles: testnode.BrokerOnly}
	c := newCluster(t, testnode.Member{Roles: testnode.ControllerOnly}, broker, broker, broker)
	c.Node(1).SetProp(t, "weir.internal.topics.auto.raise", "false")
	c.Node(1).Start(t)
	ahead, behind := start(t, c.Node(2)), start(t, c.Node(3))
	wantID(t, behind, "a", 1)
	reader := start(t, c.Node(4))
	behind.Stop(t)
	wantID(t, reader, "lost", 2)
	must(t, checkSchema(t, reader, 2, "lost"))
	ahead.Stop(t)
	behind.Start(t)
	_, err := reader.Admin(t).ElectLeaders(t.Context(), kadm.ElectLiveReplica, kadm.TopicsSet{topic: {0: {}}})
	must(t, err)
	testnode.Until(t, testnode.Patience, "the new leader's subjects", func() error {
		subjects, err := reader.Registry(t).Subjects(t.Context())
		if err == nil && fmt.Sprint(subjects) != "[a]" {
			return fmt.Errorf("got %v", subjects)
		}
		return err
	})
	testnode.Until(t, testnode.Patience, "a write to the new leader", func() error {
		_, err := register(t, reader, "next")
		return err
	})
	wantID(t, reader, "next", 10_002)
	wantID(t, reader, "last", 10_003)
}

func TestOnlyTheURLNeedsNoRights(t *testing.T) {
	t.Parallel()
	n := start(t, testnode.New(t, testnode.Options{Props: map[string]string{
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "weir.registry.security.listener.name": "PLAINTEXT",
		"allow.everyone.if.no.acl.found": "true",
	}}))
	_, err := n.Admin(t).CreateACLs(t.Context(), kadm.NewACLs().Clusters().Allow("User:ANONYMOUS").Operations(kadm.OpClusterAction).
		ResourcePatternType(kadm.ACLPatternLiteral))
	must(t, err)
	client := n.Client(t)
	describe := func(keys ...string) kmsg.DescribeConfigsResponseResource {
		req := kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1", ConfigNames: keys},
		}}
		res, err := req.RequestWith(t.Context(), client)
		must(t, err)
		return res.Resources[0]
	}
	testnode.Until(t, testnode.Patience, "the refusal of other keys", func() error {
		if got := describe("weir.registry.url", "log.dirs"); got.ErrorCode == 0 {
			return fmt.Errorf("got %+v", got)
		}
		return nil
	})
	if got := describe(); got.ErrorCode == 0 {
		t.Fatal("all keys are readable")
	}
	if got := describe("weir.registry.url", "weir.registry.server"); len(got.Configs) != 2 {
		t.Fatalf("got %+v", got)
	}
	if got := describe("weir.registry.url"); len(got.Configs) != 1 || *got.Configs[0].Value != "http://"+n.RegistryAddr() {
		t.Fatalf("got %+v", got)
	}
}

func TestDeposedLeaderRepeatsNoID(t *testing.T) {
	t.Parallel()
	c := newCluster(t, testnode.Nodes(3, testnode.Member{})...)
	for _, n := range c.Nodes {
		n.EnableRegistry(t)
	}
	c.Start(t)
	awaitCoordinator(t, c.Node(1)) // from now on, writes need it too
	wantID(t, c.Node(1), "a", 1)
	old := c.WaitRegistryLeader(t)
	old.Pause(t)
	testnode.Until(t, testnode.Patience, "a new writer", func() error {
		_, err := register(t, c.Nodes[old.ID%3], "b")
		return err
	})
	old.Signal(t, syscall.SIGCONT)
	wantID(t, old, "c", 3)
	must(t, checkSchema(t, old, 2, "b"))
}

func TestSuccessorWithoutRegistry(t *testing.T) {
	t.Parallel()
	c := newCluster(t, testnode.Nodes(3, testnode.Member{})...)
	c.Node(1).EnableRegistry(t)
	c.Node(3).EnableRegistry(t)
	c.Start(t)
	assignTopic(t, c.Node(1), "1:2:3")
	wantID(t, c.Node(3), "a", 1)
	c.Node(1).Kill(t)
	wantID(t, c.Node(3), "b", 2)
}
