package restore

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/backup"
	"weir/internal/addon/tier/store"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/test/harness/testnode"
)

// writeOldBackup returns the directory of a point that is a year old. In topic t, only "kept" is to be read.
func writeOldBackup(t *testing.T) string {
	dir := testnode.TempDir(t)
	repository := backup.New(backup.Options{Store: store.NewDirectory(vfs.OS(), dir), Clock: clock.System{}})
	writer, err := repository.Begin(t.Context(), "old")
	check(t, err)
	point := backup.Point{Groups: []backup.Group{{ID: "g", Offsets: []backup.Offset{{Topic: "t", Offset: 2}}}}}
	point.Time = time.Now().AddDate(-1, 0, 0)
	build := func(o batch.Options, key string, values ...string) []byte {
		builder := batch.NewBuilder(o)
		for _, value := range values {
			builder.Append(point.Time.UnixMilli(), []byte(key), []byte(value), nil)
		}
		return builder.Build()
	}
	add := func(name, policy string, start int64, entries []byte) {
		topic := backup.Topic{Name: name, ID: uuid.UUID{name[0]}, Replicas: 3}
		topic.Configs = map[string]string{"cleanup.policy": policy}
		log, err := writer.Append(t.Context(), &topic, writer.Restart(backup.Log{}, start), entries, 0)
		check(t, err)
		topic.Logs = []backup.Log{log}
		point.Topics = append(point.Topics, topic)
	}
	plain := batch.NewOptions()
	open := batch.Options{BaseOffset: 2, LeaderEpoch: 4, Transactional: true, ProducerID: 7}
	add("t", "delete", 1, append(build(plain, "k", "trimmed", "kept"), build(open, "k", "undecided")...))
	add("empty", "delete", 50, nil)
	add("_schemas", "compact", 0, build(plain, `{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}`,
		`{"subject":"s","version":1,"id":1,"schema":"\"int\"","deleted":false}`))
	check(t, writer.Commit(t.Context(), &point))
	return dir
}

func newBackupCluster(t *testing.T) *testnode.Cluster {
	return testnode.NewCluster(t, testnode.ClusterOptions{
		Members: []testnode.Member{{}, {Roles: testnode.BrokerOnly}, {Roles: testnode.BrokerOnly}},
		Props: map[string]string{
			"offsets.topic.num.partitions": "3", "offsets.retention.check.interval.ms": "100",
			"log.retention.check.interval.ms": "100", "replica.lag.time.max.ms": "3000",
		},
	})
}

func expectGroupAndISRs(t *testing.T, n *testnode.Node) {
	t.Helper()
	admin := n.Admin(t)
	testnode.Until(t, testnode.Patience, "the group's offset, and all replicas in sync", func() error {
		offsets, err := admin.FetchOffsets(t.Context(), "g")
		if got, _ := offsets.Lookup("t", 0); got.At != 2 || got.LeaderEpoch != -1 {
			return errors.Join(err, fmt.Errorf("%+v", got))
		}
		topics, err := admin.ListTopicsWithInternal(t.Context())
		topics.EachPartition(func(p kadm.PartitionDetail) {
			if len(p.ISR) != 3 {
				err = fmt.Errorf("%+v", p)
			}
		})
		return err
	})
}

func TestClusterFromBackup(t *testing.T) {
	t.Parallel()
	args := []string{"--from", writeOldBackup(t), "--point", "1", "--brokers", "1,2,3", "--execute"}
	c := newBackupCluster(t)
	for _, n := range c.Nodes {
		n.EnableRegistry(t)
	}
	first := c.Node(1)
	restore(t, first, 1, "cannot be used with --from", append(args, "--rehearse")...)
	restore(t, first, 1, "name that with --from", "--point", "1")
	restore(t, first, 0, "is ready", args...)
	restore(t, c.Node(2), 0, "is ready", args...)
	(&testnode.Cluster{Nodes: c.Nodes[:2]}).Start(t)
	expect(t, first, []string{"kept"})

	late := c.Node(3)
	expectRefusal(t, late, "but this broker was not")
	restore(t, late, 0, "is ready", append(args, "--exclude", "empty")...)
	expectRefusal(t, late, "but the controllers with")
	restore(t, late, 0, "is ready", args...)
	late.Start(t)
	expectGroupAndISRs(t, first)

	registry := c.WaitRegistryLeader(t).Registry(t)
	old, err := registry.SchemaByID(t.Context(), 1)
	check(t, err)
	added, err := registry.CreateSchema(t.Context(), "new", sr.Schema{Schema: `"long"`})
	check(t, err)
	if old.Schema != `"int"` || added.ID <= 100_000 {
		t.Errorf("schema 1 is %s, and a new one has the id %d", old.Schema, added.ID)
	}
	for _, n := range c.Nodes {
		for _, alarm := range []string{"unclean leader election", "unclean recovery", "may have lost"} {
			if strings.Contains(n.LogText(t), alarm) {
				t.Errorf("node %d has logged %q", n.ID, alarm)
			}
		}
	}
	expect(t, late, []string{"kept", "new"})
	expectPreferredLeaders(t, first)
}

func expectPreferredLeaders(t *testing.T, n *testnode.Node) {
	t.Helper()
	admin := n.Admin(t)
	testnode.Until(t, 4*testnode.Patience, "each partition has its preferred leader", func() error {
		topics, err := admin.ListTopicsWithInternal(t.Context())
		topics.EachPartition(func(p kadm.PartitionDetail) {
			if p.Leader != p.Replicas[0] {
				err = fmt.Errorf("%+v", p)
			}
		})
		return err
	})
}

// expectRefusal starts a broker that must not join, and then formats it again.
func expectRefusal(t *testing.T, n *testnode.Node, want string) {
	t.Helper()
	if out := testnode.Weir(t, "", "server", n.Properties()); out.Code == 0 || !strings.Contains(out.Stderr, want) {
		t.Fatalf("want %q: %+v", want, out)
	}
	n.Wipe(t)
}
