package restore

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/backup"
	"weir/internal/common/protocol/batch"
	"weir/test/harness/testnode"
)

func liveProps() map[string]string {
	return map[string]string{
		"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
		"share.coordinator.state.topic.num.partitions": "1", "group.initial.rebalance.delay.ms": "0",
	}
}

func TestLiveTopics(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	n := testnode.New(t, testnode.Options{Props: liveProps()})
	n.EnableRegistry(t)
	n.SetProp(t, "log.cleaner.backoff.ms", "20")
	n.SetProp(t, metricsKey, reserveAddress(t))
	n.Start(t)
	for name, test := range map[string]func(*testing.T, *liveFixture){
		"offsets and configs": testLiveOffsets, "groups": testLiveGroups, "points": testLivePoints,
		"damage": testLiveDamage, "abandoning": testLiveAbandoning, "unreachable": testLiveUnreachable,
		"producers": testLiveProducers, "schemas": testLiveSchemas, "many topics": testLiveManyTopics,
		"protection": testLiveProtection, "repeating": testLiveRepeating, "running group": testLiveRunningGroup,
		"faults": testLiveFaults, "tombstones": testLiveTombstones, "unused positions": testLiveUnusedPositions,
		"wrong times": testLiveWrongTimes, "hidden subscribers": testLiveHiddenSubscribers,
	} {
		t.Run(name, func(t *testing.T) {
			f := newLiveFixture(t, n)
			test(t, f)
			f.expectNoLink()
		})
	}
}

func testLiveOffsets(t *testing.T, f *liveFixture) {
	orders := f.newTopic("orders", 10, 0, 7, 0)
	orders.Configs = map[string]string{"retention.ms": "3600000", "flush.messages": "5", "delete.retention.ms": "0"}
	f.addRecords(orders, 0, 10, 11, 15, 20)
	orders.Logs[0].Start = 11
	f.addRecords(orders, 1, 5)
	open := batch.NewOptions()
	open.BaseOffset, open.Transactional = 6, true
	open.ProducerID, open.ProducerEpoch, open.BaseSequence = 77, 0, 0
	f.addChunk(orders, 1, open, "key", "undecided")
	groups := []backup.Group{groupAt("slow", "orders", 3), groupAt("done", "orders", 21)}
	f.commit(backup.Point{Topics: []backup.Topic{orders}, Groups: groups})

	f.restore(0, "--topic orders", "nothing was changed", `"slow"`)
	f.finish(1, "--topic orders", `has no topic "orders"`)
	f.restore(0, "--topic orders --execute", "Restored 1 topic", "--finish --execute --topic orders")
	f.run(0, "get-offsets --topic orders --time earliest", "orders:0:11\norders:1:0\norders:2:7\norders:3:0\n")
	f.run(0, "get-offsets --topic orders", "orders:0:21\norders:1:8\norders:2:7\norders:3:0\n")
	f.expectRecords("orders", 4, "0@11", "0@15", "0@20", "1@5")
	f.expectPosition("slow", "orders", 11, "old")
	f.restore(1, "--execute", "does not look new")

	// Ten are deleted, and the group then jumps over the one that expectRecords has written.
	preview := f.finish(0, "--topic orders", `group "slow" could lose up to 11 unread records`)
	if strings.Contains(preview, `"done"`) {
		t.Error("a group that has read everything is said to lose records")
	}
	f.expectOverrides("orders", "delete.retention.ms=0 flush.messages=5 retention.bytes=-1 retention.ms=-1")
	f.finish(0, "--topic orders --execute --yes", "of 1 topic")
	f.expectOverrides("orders", "delete.retention.ms=0 flush.messages=5 retention.ms=3600000")
}

// A repeated command succeeds only while the cluster has what it would restore.
func testLiveRepeating(t *testing.T, f *liveFixture) {
	again := f.newTopic("again", 0)
	f.addRecords(again, 0, 0, 1)
	f.commit(backup.Point{Topics: []backup.Topic{again, f.newTopic("beside", 0)}})
	f.restore(0, "--topic again --execute")
	f.restore(0, "--topic again --topic beside")
	f.restore(0, "--topic again --execute", "restored from point 1 before")
	f.run(0, "topic empty again --yes")
	f.restore(1, "--topic again --execute", "since been deleted from again-0", "--as")
	f.restore(1, "--topic again --topic beside --execute", "since been deleted from again-0")
	f.restore(0, "--topic beside --execute")

	// In another backup, that number means another point, or none.
	other := newLiveFixture(t, f.node)
	other.commit(backup.Point{})
	other.commit(backup.Point{Topics: []backup.Topic{other.newTopic("again", 0)}})
	other.restore(1, "--topic again --execute", "never overwrites")
	other.restore(0, "--topic again --as again2 --execute")
	f.restore(1, "--topic again --as again2 --execute", "never overwrites")

	// A damaged point is not taken for an expired one, and does not block other copies.
	f.commit(backup.Point{Topics: []backup.Topic{again}})
	first := f.dir + "/points/0000000001"
	check(t, os.Truncate(first+".point", 10), os.Truncate(first+".spare", 10))
	f.restore(1, "--topic again --execute", "point 1, which cannot be read")
	f.restore(0, "--topic again --as again3")
	f.restore(1, "--topic again --point 1", "is damaged")
	check(t, os.Remove(first+".point"), os.Remove(first+".spare"))
	f.restore(1, "--topic again --point 1", "has expired")
	f.restore(1, "--topic again --point 99", "has no point 99")
	f.restore(1, "--topic again --execute", "never overwrites", "from an earlier restore")
}

func testLiveGroups(t *testing.T, f *liveFixture) {
	events := f.newTopic("events", 0)
	f.addRecords(events, 0, 0, 1, 2)
	queue := groupAt("queue", "events", 2)
	queue.Share = true
	groups := []backup.Group{groupAt("idle", "events", 1), groupAt("busy", "events", 2), queue}
	f.commit(backup.Point{Topics: []backup.Topic{events}, Groups: groups})
	f.run(0, "topic create events")
	member := f.node.Client(t, kgo.ConsumerGroup("busy"), kgo.ConsumeTopics("events"), kgo.DisableAutoCommit())
	check(t, member.ProduceSync(t.Context(), &kgo.Record{Topic: "events"}).FirstErr())
	check(t, member.PollFetches(t.Context()).Err())

	f.restore(1, "--topic events --execute", "never overwrites", "--as", "up to 1 record", "would lose")
	f.restore(1, "--topic events --execute --until 2999-01-01", "Undo a bad deployment")
	if strings.Contains(f.restore(0, "--topic events --as quiet --no-groups --execute"), "busy") {
		t.Error("a copy without groups concerns a running group")
	}
	f.expectPosition("idle", "quiet", -1, "")
	const withGroups = "--topic events --as copy "
	f.restore(0, withGroups, `get no positions in the copy: "busy"`)
	f.restore(1, withGroups+"--exclude-group bussy --execute", `has no group "bussy"`)
	f.restore(0, "--topic events --as fewer --exclude-group idle --execute")
	f.expectPosition("idle", "fewer", -1, "")
	if text := f.restore(0, withGroups+"--execute"); strings.Count(strings.ToLower(text), "stop") != 1 {
		t.Error("want one line about stopping")
	}
	f.expectPosition("idle", "copy", 1, "old")
	f.expectPosition("idle", "events", -1, "")
	f.expectPosition("busy", "copy", -1, "")
	if !regexp.MustCompile(`copy +0 +2 `).MatchString(f.run(0, "share-groups --describe --group queue")) {
		t.Error("the share group does not start at offset 2")
	}

	member.Close()
	var own kadm.Offsets
	own.Add(kadm.Offset{Topic: "copy", At: 3, LeaderEpoch: -1, Metadata: "own"})
	check(t, f.admin.CommitAllOffsets(t.Context(), "idle", own))
	f.commit(backup.Point{})
	f.restore(0, withGroups+"--execute", "restored from point 1 before")
	f.expectPosition("busy", "copy", 2, "old")
	f.expectPosition("idle", "copy", 3, "own")
}

func testLivePoints(_ *testing.T, f *liveFixture) {
	old := f.newTopic("twice", 0)
	f.addRecords(old, 0, 0)
	f.commit(backup.Point{Topics: []backup.Topic{old}})
	f.commit(backup.Point{Topics: []backup.Topic{old}})
	f.commit(backup.Point{})
	f.restore(1, "--execute", "disappeared after point 2")
	restore(f.t, f.node, 1, "disappeared after point 2", "--from", f.dir)
	f.restore(0, "--topic twice", "Point 2 is the last one that has twice")
	f.restore(1, "--topic twice --point 3", "--point 2")
	f.restore(1, "--topic unknown", "no point up to 3 has unknown")
	again := []backup.Topic{f.newTopic("twice", 0), f.newTopic("once", 7)}
	f.commit(backup.Point{Topics: again})
	f.commit(backup.Point{Topics: again, Faults: []string{"a leader was down"}})
	f.restore(1, "--topic twice --execute", "--point 2 for the old one", "--point 5 for the new one", "other points")
	f.restore(1, "--topic once,twise", "did you mean twice?", "weir backup list --from URL --point 5")
	restore(f.t, f.node, 1, "did you mean twice?", "--from", f.dir, "--point", "5", "--topic", "Twice")
	f.restore(0, "--topic once", "Point: 5", "all records of once were deleted")
	f.restore(1, "--topic once --execute", "a leader was down", "--allow-gaps")
}

func testLiveWrongTimes(t *testing.T, f *liveFixture) {
	timed := f.newTopic("timed", 0)
	f.addRecords(timed, 0, 0)
	f.commit(backup.Point{Topics: []backup.Topic{timed}})
	f.restore(0, "--topic timed --until 2001-01-01", "leaves no record in timed")
	if strings.Contains(f.restore(0, "--topic timed --until 2999-01-01T00:00:00Z"), "leaves no record") {
		t.Error("a warning although all records stay")
	}
	f.restore(1, "--topic timed --until 14:00", "needs a date such as")
}

func testLiveDamage(t *testing.T, f *liveFixture) {
	torn := f.newTopic("torn", 0)
	f.addRecords(torn, 0, 0, 1, 2)
	f.commit(backup.Point{Topics: []backup.Topic{torn}})
	if preview := f.restore(0, "--topic torn"); strings.Contains(preview, "are missing") {
		t.Errorf("a whole backup is said to be damaged: %s", preview)
	}
	f.hideChunk("torn", 1)
	f.restore(0, "--topic torn", "objects of torn-0 are missing")
	restore(t, f.node, 0, "objects of torn-0 are missing", "--from", f.dir)
	f.restore(1, "--topic torn --execute", "0000000001.chunk is missing", "--allow-gaps", "unfinished")
	err := f.node.Client(t).ProduceSync(t.Context(), &kgo.Record{Topic: "torn"}).FirstErr()
	if !errors.Is(err, kerr.PolicyViolation) {
		t.Fatalf("a write to the partial topic: %v", err)
	}
	report := f.awaitDoctor("is unfinished", "take no writes: torn", "run it again")
	if strings.Contains(report, "failover") {
		t.Errorf("the doctor gives advice for mirrors: %s", report)
	}
	f.addRecords(torn, 0, 3)
	f.commit(backup.Point{Topics: []backup.Topic{torn}})
	f.restore(1, "--topic torn --point 2 --execute", "point 1 is unfinished")
	f.restore(0, "--topic torn --allow-gaps --execute", "continues", "Lost: offsets 1 to 1 of torn-0")
	f.expectRecords("torn", 1, "0@0", "0@2")
}

func testLiveAbandoning(_ *testing.T, f *liveFixture) {
	dropped := f.newTopic("dropped", 0)
	f.addRecords(dropped, 0, 0, 1)
	f.commit(backup.Point{Topics: []backup.Topic{dropped}, Groups: []backup.Group{groupAt("early", "dropped", 2)}})
	f.hideChunk("dropped", 1)
	text := f.restore(1, "--topic dropped --execute", "to abandon it, run: weir topic delete")
	f.expectPosition("early", "dropped", 2, "old")
	link := regexp.MustCompile(`--name restore-\w+`).FindString(text)
	f.run(0, "mirror --failover --execute --yes "+link)
	f.restore(1, "--topic dropped --execute", "ended early")
	f.run(0, "topic delete dropped --yes")
	f.run(0, "mirror --delete --execute "+link)
}

func testLiveProtection(_ *testing.T, f *liveFixture) {
	state := f.newTopic("state", 0)
	state.Configs = map[string]string{"cleanup.policy": "compact"}
	f.addRecords(state, 0, 3, 9)
	f.commit(backup.Point{
		Topics:   []backup.Topic{state, f.newTopic("stamps", 0)},
		Settings: []backup.Setting{{ResourceType: 4, Key: "weir.protection.prefix.sta", Value: "true"}},
	})
	edit := kadm.AlterConfig{Name: "weir.protection.prefix.state", Value: new("true")}
	altered, err := f.admin.AlterBrokerConfigs(f.t.Context(), []kadm.AlterConfig{edit})
	check(f.t, err)
	check(f.t, altered[0].Err)
	f.restore(0, "--topic state,stamps --execute", "protected, as they were in the point: stamps.")
	f.finish(0, "--topic state,stamps --execute", "of 2 topics")
	f.expectOverrides("stamps", "")
	f.run(1, "topic delete stamps --yes", "is protected")
	f.expectOverrides("state", "cleanup.policy=compact")

	putBack := f.hideChunk("state", 1)
	f.restore(1, "--topic state --as state2 --execute", "unfinished")
	putBack()
	f.run(0, "topic unprotect state2 --yes", "is exempt")
	f.restore(0, "--topic state --as state2 --execute")
	f.run(0, "topic delete state2 --yes")
}

func testLiveUnreachable(t *testing.T, f *liveFixture) {
	f.commit(backup.Point{Topics: []backup.Topic{f.newTopic("far", 0)}})
	f.restore(1, "--topic far --execute --advertise "+reserveAddress(t), "cannot fetch", "--listen", "no link remains")
	f.run(1, "topic describe far")
}

func testLiveProducers(t *testing.T, f *liveFixture) {
	ctx := t.Context()
	f.run(0, "topic create other")
	send := func(c *kgo.Client, topic string) error {
		return c.ProduceSync(ctx, &kgo.Record{Topic: topic}).FirstErr()
	}
	idempotent, transactional := f.node.Client(t), f.node.Client(t, kgo.TransactionalID("app"))
	check(t, send(idempotent, "other"), transactional.BeginTransaction(), send(transactional, "other"))
	o := batch.NewOptions()
	var err error
	o.ProducerID, o.ProducerEpoch, err = idempotent.ProducerID(ctx)
	check(t, err)
	o.BaseSequence = 0
	written := f.newTopic("written", 0)
	f.addChunk(written, 0, o, "key", "0@0")
	f.commit(backup.Point{Topics: []backup.Topic{written}})
	f.restore(0, "--topic written --execute", "PRODUCER_FENCED")

	check(t, send(idempotent, "other"), send(transactional, "other"), transactional.EndTransaction(ctx, kgo.TryCommit))
	check(t, transactional.BeginTransaction())
	for _, old := range []*kgo.Client{idempotent, transactional} {
		if err := send(old, "written"); !errors.Is(err, kerr.ProducerFenced) {
			t.Errorf("a producer from before the restore: %v", err)
		}
	}
	restarted := f.node.Client(t, kgo.TransactionalID("app"))
	check(t, restarted.BeginTransaction(), send(restarted, "written"), restarted.EndTransaction(ctx, kgo.TryCommit))
}

func testLiveSchemas(t *testing.T, f *liveFixture) {
	commit := func(types ...string) {
		schemas := f.newTopic("_schemas", 0)
		schemas.Configs = map[string]string{"cleanup.policy": "compact"}
		for i, name := range types {
			o := batch.NewOptions()
			o.BaseOffset = int64(i)
			f.addChunk(schemas, 0, o, fmt.Sprintf(`{"keytype":"SCHEMA","subject":%q,"version":1,"magic":1}`, name),
				fmt.Sprintf(`{"subject":%q,"version":1,"id":%d,"schema":"\"%s\""}`, name, i+1, name))
		}
		f.commit(backup.Point{Topics: []backup.Topic{schemas, f.newTopic("typed", 0)}})
	}
	commit("string")
	putBack := f.hideChunk("_schemas", 0)
	text := f.restore(1, "--topic typed --execute", "--pause", "-- _schemas typed &&")
	link := regexp.MustCompile(`--name restore-\w+`).FindString(text)
	f.run(0, "mirror --pause "+link)
	f.run(0, "topic delete _schemas typed --yes")
	f.run(0, "mirror --delete --execute "+link)
	putBack()
	f.restore(0, "--topic typed --execute", "Restored 2 topics")
	f.restore(0, "--topic typed --execute", "before")
	registry := f.node.Registry(t)
	added, err := registry.CreateSchema(t.Context(), "new", sr.Schema{Schema: `"double"`})
	check(t, err)
	restored, err := registry.SchemaByID(t.Context(), 1)
	if err != nil || restored.Schema != `"string"` || added.ID <= 2 {
		t.Fatalf("schema 1 is %+v (%v), and a new one has the id %d", restored, err, added.ID)
	}
	if strings.Contains(f.restore(0, "--topic typed --as typed2"), "Warning") {
		t.Error("a warning although the registry has the point's schemas")
	}
	commit("int", "long")
	f.restore(0, "--topic typed --as typed2 --point 2", "schemas with the ids 2.", "under the ids 1.")
	f.restore(1, "--topic _schemas --point 2 --execute", "add --yes")
	f.restore(0, "--topic _schemas --point 2 --execute --yes", "return under their ids: 2.")
	f.awaitSchema(2, `"long"`)
	f.awaitSchema(1, `"string"`)
	f.restore(0, "--topic typed --as typed2 --point 2 --execute --yes")
	f.restore(1, "--topic typed --as typed2 --point 2 --execute", "add --yes to complete the restore")

	// A topic takes its own subject along.
	f = newLiveFixture(t, f.node)
	f.run(0, "topic create decoded")
	own, err := registry.CreateSchema(t.Context(), "decoded-value", sr.Schema{Schema: `"float"`})
	check(t, err)
	f.run(0, "backup --topics decoded --to "+f.dir)
	f.run(0, "topic delete decoded --yes")
	for _, how := range []sr.DeleteHow{sr.SoftDelete, sr.HardDelete} {
		_, err = registry.DeleteSubject(t.Context(), own.Subject, how)
		check(t, err)
	}
	newer, err := registry.CreateSchema(t.Context(), own.Subject, sr.Schema{Schema: `"bytes"`})
	check(t, err)
	f.restore(0, "--topic decoded --execute")
	f.awaitSchema(own.ID, `"float"`)
	latest, err := registry.SchemaByVersion(t.Context(), own.Subject, -1)
	if err != nil || latest.ID != newer.ID {
		t.Errorf("the latest version is %+v (%v), want %+v", latest, err, newer)
	}
}

func (f *liveFixture) awaitSchema(id int, want string) {
	f.t.Helper()
	testnode.Until(f.t, testnode.Patience, "the restored schema", func() error {
		got, err := f.node.Registry(f.t).SchemaByID(f.t.Context(), id)
		if err == nil && got.Schema != want {
			return fmt.Errorf("schema %d is %s, want %s", id, got.Schema, want)
		}
		return err
	})
}

func TestLiveWholeCluster(t *testing.T) {
	t.Parallel()
	n := testnode.New(t, testnode.Options{Props: liveProps(), Security: &testnode.Security{Users: []string{"app"}}})
	n.Start(t)
	f := newLiveFixture(t, n)
	orders := f.newTopic("orders", 0)
	f.addRecords(orders, 0, 0, 1)
	f.commit(backup.Point{
		Topics: []backup.Topic{orders, f.newTopic("unwanted", 0)},
		Groups: []backup.Group{groupAt("app", "orders", 1)},
		Settings: []backup.Setting{
			{ResourceType: 4, Key: "weir.protection.topic.orders", Value: "true"},
			{ResourceType: 4, Key: "log.retention.ms", Value: "1111111"},
			{ResourceType: 4, Key: "message.max.bytes", Value: "2222222"},
			{ResourceType: 32, Resource: "app", Key: "consumer.session.timeout.ms", Value: "50000"},
		},
		ACLs: []backup.ACL{{
			ResourceType: 2, Resource: "orders", PatternType: 3,
			Principal: "User:app", Host: "*", Operation: 4, Permission: 3,
		}},
		Quotas: []backup.Quota{{
			Entity: map[string]*string{"user": nil},
			Values: map[string]float64{"producer_byte_rate": 4444444, "consumer_byte_rate": 5555555},
		}},
		Users: []backup.User{{Name: "alice"}},
	})
	f.run(0, "configs --alter --entity-type brokers --entity-default --add-config message.max.bytes=3333333")
	f.run(0, "configs --alter --entity-type users --entity-default --add-config consumer_byte_rate=6666666")
	putBack := f.hideChunk("orders", 1)
	f.restore(1, "--exclude unwanted --execute", "add --yes")
	f.restore(1, "--exclude unwanted --execute --yes", "unfinished")
	putBack()
	f.restore(0, "--exclude unwanted --execute --yes", `"alice"`, "Restored 1 topic")
	f.expectNoLink()
	f.expectRecords("orders", 1, "0@0", "0@1")
	f.expectPosition("app", "orders", 1, "old")
	f.run(0, "configs --describe --entity-type brokers --entity-default", "=1111111", "=3333333")
	f.run(0, "configs --describe --entity-type users --entity-default", "=4444444", "=6666666")
	f.run(0, "configs --describe --entity-type groups --entity-name app", "=50000")
	check(t, n.ClientAs(t, "app").ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())

	f.run(0, "acls --remove --force --topic orders")
	f.restore(0, "--exclude unwanted --execute", "before")
	f.restore(1, "--execute", "does not look new")
	if strings.Contains(f.run(0, "acls --list"), "User:app") {
		t.Error("a repeated restore has granted a revoked right")
	}
	f.run(0, "topic protect --prefix ord")
	protections := f.run(0, "topic protections", "orders")
	f.run(1, "topic set --yes orders retention.ms=604799999", "is protected")
	f.finish(1, "--force --execute", "cannot be used with --finish")
	f.finish(0, "--execute --yes", "of 1 topic")
	f.run(0, "topic protections", protections)
	// The topic had Kafka's default, which is longer than this cluster's.
	f.expectOverrides("orders", "retention.ms=604800000")
}

func TestApacheKafkaIsRebuiltAndFinishedButTakesNoLiveRestore(t *testing.T) {
	testnode.NeedsInterop(t)
	n := testnode.New(t, testnode.Options{System: testnode.Apache, Formatter: testnode.Ours, Props: liveProps()})
	f := newLiveFixture(t, n)
	f.commit(backup.Point{Topics: []backup.Topic{f.newTopic("orders", 0), f.newTopic("later", 0)}})
	restore(t, n, 0, "is ready", "--from", f.dir, "--execute")
	n.Start(t)
	f.restore(1, "--topic orders --execute", "Apache Kafka", "-c server.properties")
	for _, name := range []string{"orders", "later"} {
		f.expectOverrides(name, noRetention)
		f.finish(0, "--execute --topic "+name, "of 1 topic")
		f.expectOverrides(name, "")
	}
	f.finish(0, "--topic orders", "No restored topic")
}

func TestLiveRestoreSurvivesKills(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	props := liveProps()
	props["default.replication.factor"] = "1"
	c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{}), Props: props})
	c.Start(t)
	f := newLiveFixture(t, c.Node(1))
	orders := f.newTopic("orders", 0, 0, 0)
	orders.Replicas = 5
	orders.Configs = map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "1"}
	var want []string
	for i := range 60 {
		f.addRecords(orders, i%3, int64(i))
		want = append(want, fmt.Sprint(i%3, "@", i))
	}
	f.commit(backup.Point{Topics: []backup.Topic{orders}})
	putBack := f.hideChunk("orders", 1)
	link := regexp.MustCompile(`--name restore-\w+`).FindString(f.restore(1, "--topic orders --execute"))
	putBack()
	// The throttle keeps the copy from ending. The command reports that the source is gone.
	f.run(1, "mirror --alter --throttle 40B "+link, "the change is stored")

	killed := f.startRestore()
	check(t, killed.Process.Kill())
	if killed.Wait() == nil {
		t.Fatal("the restore has ended before it was killed")
	}
	resumed := f.startRestore()
	c.Node(2).Kill(t)
	testnode.Until(t, 4*testnode.Patience, "the throttle is lifted", func() error {
		out := testnode.Weir(t, "", strings.Fields("mirror --alter --throttle 1GB -b "+f.node.Addr+" "+link)...)
		if !strings.Contains(out.Stdout, "Changed link") {
			return fmt.Errorf("%+v", out)
		}
		return nil
	})
	check(t, resumed.Wait())
	f.expectRecords("orders", 3, want...)
	f.expectOverrides("orders", "cleanup.policy=compact delete.retention.ms=1")
	f.run(0, "topics --describe --topic orders", "ReplicationFactor: 3")
}

// startRestore returns once the command has made partition 0 of orders grow.
func (f *liveFixture) startRestore() *exec.Cmd {
	readEnd := func() int64 {
		ends, err := f.admin.ListEndOffsets(f.t.Context(), "orders")
		check(f.t, err)
		return ends["orders"][0].Offset
	}
	before := max(readEnd(), 1)
	cmd := exec.CommandContext(f.t.Context(), testnode.Binary(f.t),
		"restore", "--from", f.dir, "-b", f.node.Addr, "--topic", "orders", "--execute")
	cmd.Stderr = f.t.Output()
	check(f.t, cmd.Start())
	testnode.Until(f.t, 4*testnode.Patience, "the copy continues", func() error {
		if end := readEnd(); end <= before {
			return fmt.Errorf("the partition ends at %d", end)
		}
		return nil
	})
	return cmd
}
