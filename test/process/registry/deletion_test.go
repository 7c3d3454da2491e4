package registry

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/policy"
	"weir/test/harness/testnode"
)

func TestDeletionIsRefused(t *testing.T) {
	t.Parallel()
	n := start(t, testnode.New(t, testnode.Options{}))
	admin := n.Admin(t)
	for range 5 {
		createTopic(t, n, 1)
		_, err := admin.DeleteTopic(t.Context(), topic) // it has no schemas yet
		must(t, err)
	}
	wantID(t, n, "a", 1)
	for _, version := range []int16{1, 6} {
		_, err := admin.CreateTopic(t.Context(), 1, 1, nil, "other")
		must(t, err)
		versions := kversion.Stable()
		versions.SetMaxKeyVersion(kmsg.DeleteTopics.Int16(), version)
		res, err := kadm.NewClient(n.Client(t, kgo.MaxVersions(versions))).DeleteTopics(t.Context(), topic, "other")
		if must(t, err); len(res) != 2 || res["other"].Err != nil || !errors.Is(res[topic].Err, kerr.PolicyViolation) {
			t.Fatalf("version %d: got %+v", version, res)
		}
	}
	n.Restart(t)
	topics, err := n.Admin(t).ListTopics(t.Context(), topic)
	must(t, err)
	byID := kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: topics[topic].ID}}}
	res, err := byID.RequestWith(t.Context(), n.Client(t))
	if must(t, err); res.Topics[0].ErrorCode != kerr.PolicyViolation.Code || !strings.Contains(*res.Topics[0].ErrorMessage, "weir.registry.listener") {
		t.Fatalf("got %+v", res)
	}
	wantID(t, n, "b", 2)
	for _, subject := range []string{"a", "b"} {
		for _, how := range []sr.DeleteHow{sr.SoftDelete, sr.HardDelete} {
			_, err = n.Registry(t).DeleteSubject(t.Context(), subject, how)
			must(t, err)
		}
	}
	_, err = n.Admin(t).DeleteTopic(t.Context(), topic)
	must(t, err)
}

func TestOutdatedDeclarationAllowsNoDeletion(t *testing.T) {
	t.Parallel()
	n := start(t, testnode.New(t, testnode.Options{}))
	wantID(t, n, "a", 1)
	declareEmpty(t, n.Admin(t))
	if err := deleteThrough(t, n); !errors.Is(err, kerr.PolicyViolation) {
		t.Fatalf("got %v", err)
	}
}

func TestToolMayReplaceTheSettings(t *testing.T) {
	t.Parallel()
	n := start(t, testnode.New(t, testnode.Options{}))
	wantID(t, n, "a", 1)
	replace := func(settings ...kadm.AlterConfig) error {
		res, err := n.Admin(t).AlterTopicConfigsState(t.Context(), settings, topic)
		must(t, err)
		return res[0].Err
	}
	if err := replace(); !errors.Is(err, kerr.PolicyViolation) {
		t.Fatalf("dropping the compaction: %v", err)
	}
	must(t, replace(kadm.AlterConfig{Name: "cleanup.policy", Value: new("compact")}))
	wantID(t, n, "b", 2)
	wantSetting(t, n, "flush.messages", "1")
}

func TestEmptyTopicIsDeletedThroughANodeWithoutRegistry(t *testing.T) {
	t.Parallel()
	c := newCluster(t, testnode.Member{}, testnode.Member{Roles: testnode.BrokerOnly})
	start(t, c.Node(1))
	c.Node(2).Start(t)
	for range 5 {
		createTopic(t, c.Node(2), 1)
		must(t, deleteThrough(t, c.Node(2)))
	}
}

// startMixed returns a cluster whose broker 2 serves schema 1, and whose broker 3 has no registry.
func startMixed(t *testing.T) *testnode.Cluster {
	broker := testnode.Member{Roles: testnode.BrokerOnly}
	c := newCluster(t, testnode.Member{Roles: testnode.ControllerOnly}, broker, broker)
	c.Node(1).Start(t)
	wantID(t, start(t, c.Node(2)), "a", 1)
	c.Node(3).Start(t)
	return c
}

func deleteThrough(t *testing.T, n *testnode.Node) error {
	req := kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: new(topic)}}}
	res, err := req.RequestWith(t.Context(), n.Client(t).SeedBrokers()[0])
	must(t, err)
	return kerr.ErrorForCode(res.Topics[0].ErrorCode)
}

func TestControllerProtectsTheTopic(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	c := startMixed(t)
	if err := deleteThrough(t, c.Node(3)); !errors.Is(err, kerr.PolicyViolation) {
		t.Fatalf("got %v", err)
	}
	for setting, want := range map[string]int{
		"cleanup.policy=delete": 1, "flush.messages=5": 1, "unclean.leader.election.enable=true": 1,
		"delete.retention.ms=1000": 0,
	} {
		out := testnode.Weir(t, "", "configs", "--bootstrap-controller", c.Node(1).Controller,
			"--alter", "--topic", topic, "--add-config", setting)
		if out.Code != want {
			t.Errorf("%s: %+v", setting, out)
		}
	}
	c.Node(2).UnsetProp(t, "weir.registry.listener")
	c.Node(2).Restart(t)
	must(t, deleteThrough(t, c.Node(3)))
}

// declareEmpty lets a test do what Apache Kafka's nodes would allow, until the registry withdraws the declaration.
func declareEmpty(t *testing.T, admin *kadm.Client) {
	topics, err := admin.ListTopics(t.Context(), topic)
	must(t, err)
	mark := policy.EmptyMark(uuid.UUID(topics[topic].ID), topics[topic].Partitions[0].LeaderEpoch)
	res, err := admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: policy.EmptyRegistryKey, Value: &mark}})
	must(t, err)
	must(t, res[0].Err)
}

// startAndDelete returns a cluster whose broker 2 has served schema 1 until the topic was deleted.
func startAndDelete(t *testing.T) *testnode.Cluster {
	c := startMixed(t)
	admin := c.Node(2).Admin(t)
	testnode.Until(t, testnode.Patience, "the deletion", func() error {
		declareEmpty(t, admin)
		return deleteThrough(t, c.Node(3))
	})
	c.Node(3).Stop(t)
	return c
}

func TestDeletedTopic(t *testing.T) {
	t.Parallel()
	n := startAndDelete(t).Node(2)
	wantReadOnly(t, n, "was deleted")
	wantReadOnly(t, n, "Stop the clients that register schemas")
	must(t, checkSchema(t, n, 1, "a"))
	createTopic(t, n, 1)
	wantReadOnly(t, n, "was deleted")
	must(t, checkSchema(t, n, 1, "a"))
	must(t, n.Client(t, kgo.DefaultProduceTopic(topic)).ProduceSync(t.Context(), stored("a", 1)).FirstErr())
	wantID(t, n, "b", 2)
}

func TestRestartedBrokerLearnsOfDeletion(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	c := startAndDelete(t)
	first, second := c.Node(2), start(t, c.Node(3))
	assignTopic(t, second, "3")
	wantReadOnly(t, second, "memory of broker 2")
	must(t, checkSchema(t, first, 1, "a"))
}

func TestEmptiedTopicGetsTheHighestID(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	n := start(t, testnode.New(t, testnode.Options{Props: map[string]string{"log.retention.check.interval.ms": "100", "log.initial.task.delay.ms": "0"}}))
	old := stored("a", 50)
	old.Timestamp = time.Now().Add(-2 * time.Hour)
	createTopic(t, n, 1, old)
	n.Backdate(t, topic, old.Timestamp)
	must(t, checkSchema(t, n, 50, "a"))
	admin := n.Admin(t)
	testnode.Until(t, testnode.Patience, "the deletion", func() error { // the registry may restore the policy in between
		declareEmpty(t, admin)
		_, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{
			{Name: "cleanup.policy", Value: new("delete")}, {Name: "retention.ms", Value: new("3600000")},
		}, topic)
		must(t, err)
		res, err := admin.DeleteRecords(t.Context(), kadm.Offsets{topic: {0: {Topic: topic, At: 1}}})
		if must(t, err); !errors.Is(res.Error(), kerr.InvalidTopicException) {
			t.Fatalf("DeleteRecords returned %v", res)
		}
		starts, err := admin.ListStartOffsets(t.Context(), topic)
		if err == nil && starts[topic][0].Offset < 1 {
			return fmt.Errorf("got %v", starts)
		}
		return err
	})
	testnode.Until(t, testnode.Patience, "a new record", func() error {
		ends, err := admin.ListEndOffsets(t.Context(), topic)
		if err == nil && ends[topic][0].Offset < 2 {
			return fmt.Errorf("got %v", ends)
		}
		return err
	})
	n.Restart(t)
	wantID(t, n, "b", 51)
}

func TestDeletedRecordsKeepTheirIDs(t *testing.T) {
	t.Parallel()
	n := startOnOldTopic(t, func(n *testnode.Node) {
		createTopic(t, n, 1, stored("a", 1), stored("b", 2))
		var offsets kadm.Offsets
		offsets.AddOffset(topic, 0, 2, -1)
		res, err := n.Admin(t).DeleteRecords(t.Context(), offsets)
		must(t, errors.Join(err, res.Error()))
	})
	wantError(t, checkSchema(t, n, 1, "a"), 40403, "")
	wantID(t, n, "c", 3)
}

func TestRefusalIsOnlyForThoseWhoMayDelete(t *testing.T) {
	t.Parallel()
	c := newCluster(t, testnode.Member{Roles: testnode.ControllerOnly}, testnode.Member{Roles: testnode.BrokerOnly})
	for _, n := range c.Nodes {
		n.SetProp(t, "authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")
		n.SetProp(t, "allow.everyone.if.no.acl.found", "true")
	}
	c.Node(1).Start(t)
	n := c.Node(2)
	n.SetProp(t, "weir.registry.security.listener.name", "PLAINTEXT")
	wantID(t, start(t, n), "a", 1)
	admin := n.Admin(t)
	_, err := admin.CreateACLs(t.Context(), kadm.NewACLs().Clusters().Topics(topic).Allow("User:ANONYMOUS").
		Operations(kadm.OpClusterAction, kadm.OpDescribe, kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral))
	must(t, err)
	testnode.Until(t, testnode.Patience, "the ACLs", func() error {
		if res, err := admin.DeleteTopic(t.Context(), topic); !errors.Is(err, kerr.TopicAuthorizationFailed) {
			return fmt.Errorf("got %+v", res)
		}
		return nil
	})
}
