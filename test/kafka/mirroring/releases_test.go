package mirroring

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

const (
	trimmed = "trimmed"
	group   = "reader"
	// localName is a group and a transactional id of the destination.
	localName = "local"
	// oldLZ4 has the format v0, whose LZ4 frames have a checksum that franz-go refuses. It can read only the mirror.
	oldLZ4 = "format-v0-lz4"
	// sourceRetention is a default of the sources, in milliseconds. The destination's is shorter.
	sourceRetention = "3600000000"
)

func sourceSettings() map[string]string {
	props := smallCluster(2)
	props["log.retention.hours"], props["replica.fetch.backoff.ms"] = "1000", "200"
	return props
}

func startDestination(t *testing.T, security *testnode.Security) (*site, *testnode.Cluster) {
	props := smallCluster(3)
	props["default.replication.factor"], props["min.insync.replicas"], props["log.retention.hours"] = "3", "2", "1"
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		ClusterID: destinationID, Members: testnode.Nodes(3, testnode.Member{}), Props: props, Security: security,
	})
	c.Start(t)
	return siteOf(c), c
}

func TestFromKafka1(t *testing.T) {
	source := startZooKeeperMode(t, "1.0.2")
	fillOldFormats(t, source)
	target, nodes := startDestination(t, nil)
	places, want := mirrorAndPromote(t, source, target, nodes, func() { target.link(t, source) })
	target.wantOldLZ4(t)
	handOverToKafka(t, target, nodes, places, want)
	target.wantOldLZ4(t)
}

func TestFromKafka3(t *testing.T) {
	source := startZooKeeperMode(t, "3.9.2")
	target, nodes := startDestination(t, nil)
	places, want := mirrorAndPromote(t, source, target, nodes, func() { target.link(t, source) })
	handOverToKafka(t, target, nodes, places, want)
}

func TestFromSecuredKafka4(t *testing.T) {
	testnode.NeedsInterop(t)
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: []testnode.Member{{System: testnode.Apache}, {System: testnode.Apache, Roles: testnode.BrokerOnly}}, Props: sourceSettings(),
		Security: &testnode.Security{Mechanisms: []string{"SCRAM-SHA-512"}, Users: []string{"mirror"}},
	})
	c.Start(t)
	source := siteOf(c)
	source.addACLs(t,
		kadm.NewACLs().Allow("User:mirror").Topics("*").Operations(kadm.OpRead, kadm.OpDescribeConfigs),
		kadm.NewACLs().Allow("User:mirror").Groups("*").Operations(kadm.OpDescribe),
		kadm.NewACLs().Allow("User:app").Groups(localName).TransactionalIDs(localName, "first").Operations(kadm.OpAll),
		kadm.NewACLs().Allow("User:app").Topics(events, state).Groups(group).Operations(kadm.OpRead),
		kadm.NewACLs().Allow("User:app").Clusters().Operations(kadm.OpAlter),
		kadm.NewACLs().Deny("User:*").Topics(state).Operations(kadm.OpDelete))
	target, nodes := startDestination(t, &testnode.Security{Protocol: "SASL_PLAINTEXT"})
	places, want := mirrorAndPromote(t, source, target, nodes, func() {
		target.link(t, source, "--source-command-config", c.Secured.ClientProperties("mirror"))
		target.awaitOffsets(t, source)
		checkHiddenGroups(t, source, target)
		checkACLs(t, source, target)
	})
	for _, n := range nodes.Nodes {
		if strings.Contains(n.LogText(t), testnode.Password("mirror")) {
			t.Errorf("node %d has logged the link's password", n.ID)
		}
	}
	handOverToKafka(t, target, nodes, places, want)
}

// mirrorAndPromote mirrors a busy source while the brokers of both sides restart, promotes the mirror, and stops the source.
func mirrorAndPromote(t *testing.T, source, target *site, nodes *testnode.Cluster, link func()) ([]place, contents) {
	source.createTopic(t, events, partitions)
	source.createTopic(t, state, partitions, "cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0.01")
	source.createTopic(t, trimmed, 1, "message.timestamp.type=LogAppendTime")
	source.produce(t, numbered(trimmed, 0, 20))
	source.trim(t, 5)
	load := startLoad(t, source)
	source.awaitCompaction(t)
	source.commit(t, 3)

	link()
	target.awaitOffsets(t, source)
	target.awaitTopics(t, source)
	target.wantRefusal(t)
	changeTopics(t, source)
	for i, n := range nodes.Nodes {
		n.Kill(t)
		load.awaitProgress(t)
		target.awaitRecords(t, source)
		if i < len(source.brokers) {
			source.brokers[i].Stop(t)
			load.awaitProgress(t)
			target.awaitRecords(t, source)
			source.brokers[i].Start(t)
		}
		n.Start(t)
		source.awaitInSync(t)
		target.awaitInSync(t)
	}
	target.awaitCompaction(t)
	target.awaitTopics(t, source)
	load.stop(t)

	places := source.finishTopics(t)
	want := source.readAll(t, places)
	if !slices.ContainsFunc(want.uncommitted[place{events, 0}], record.isAborted) {
		t.Fatal("the source has no aborted record")
	}
	target.wantContents(t, "the mirror", places, want)
	source.commit(t, want.uncommitted[place{events, 0}][50].offset)
	target.promote(t)
	if got, want := target.offsets(t), source.offsets(t); got != want {
		t.Errorf("after the promotion the group is at %s, want %s", got, want)
	}
	source.stop(t)
	target.wantContents(t, "the promoted cluster", places, want)
	target.wantTransaction(t, "on Weir")
	return places, want
}

// handOverToKafka starts Apache Kafka on the directories of a promoted cluster.
func handOverToKafka(t *testing.T, target *site, nodes *testnode.Cluster, places []place, want contents) {
	target.mirror(t, "--delete", "--execute")
	offsets := target.offsets(t)
	target.stop(t)
	for _, n := range nodes.Nodes {
		n.Become(t, testnode.Apache)
	}
	nodes.Start(t)
	target.awaitInSync(t)
	target.wantContents(t, "Apache Kafka", places, want)
	if got := target.offsets(t); got != offsets {
		t.Errorf("on Apache Kafka the group is at %s, want %s", got, offsets)
	}
	target.wantTransaction(t, "on Apache Kafka")
}

func numbered(topic string, partition int32, count int) (records []kgo.Record) {
	for i := range count {
		records = append(records, kgo.Record{Topic: topic, Partition: partition, Key: fmt.Append(nil, "key-", i), Value: fmt.Appendf(nil, "%064d", i)})
	}
	return records
}

// fillOldFormats writes messages of the formats v0 and v1, plain and compressed, followed by batches of v2.
func fillOldFormats(t *testing.T, source *site) {
	for magic, release := range []string{"0.9.0", "0.10.0"} {
		topic := fmt.Sprint("format-v", magic)
		source.createTopic(t, topic, 1, "message.format.version="+release)
		codecs := []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression()}
		for _, codec := range codecs[:3+magic] { // see oldLZ4
			source.produce(t, numbered(topic, 0, 10), kgo.DisableIdempotentWrite(), kgo.ProducerBatchCompression(codec))
		}
		data, err := os.ReadFile(filepath.Join(filepath.Dir(source.brokers[0].(*jvm).file), "data", topic+"-0", "00000000000000000000.log"))
		if err != nil || len(data) <= 16 || int(data[16]) != magic {
			t.Fatalf("the segment of %s begins with %.20x: %v", topic, data, err)
		}
		source.setConfigs(t, topic, "message.format.version=1.0")
		source.produce(t, numbered(topic, 0, 10), kgo.DisableIdempotentWrite())
	}
	source.createTopic(t, oldLZ4, 1, "message.format.version=0.9.0", "compression.type=lz4")
	source.produce(t, append(numbered(oldLZ4, 0, 10), kgo.Record{Topic: oldLZ4, Key: []byte(lastKey)}), kgo.DisableIdempotentWrite())
}

func (s *site) wantOldLZ4(t *testing.T) {
	p := place{oldLZ4, 0}
	got := s.read(t, []place{p}, kgo.ReadUncommitted())[p]
	var want []record
	for i, r := range numbered(oldLZ4, 0, 10) {
		want = append(want, record{offset: int64(i), timestamp: -1, producer: -1, epoch: -1, key: string(r.Key), value: string(r.Value), headers: "[]"})
	}
	wantEqual(t, oldLZ4, got[:len(got)-1], want)
}

// changeTopics adds a topic and a partition, changes a config, and deletes records that the mirror has.
func changeTopics(t *testing.T, source *site) {
	source.createTopic(t, "later", 3)
	source.produce(t, numbered("later", 2, 5))
	source.administer(t, "a third partition", func(ctx context.Context, admin *kadm.Client) error {
		res, err := admin.UpdatePartitions(ctx, partitions+1, events)
		if errors.Is(res.Error(), kerr.InvalidPartitions) { // an earlier attempt has added it
			return nil
		}
		return errors.Join(err, res.Error())
	})
	source.setConfigs(t, events, "retention.bytes=123456789")
	source.trim(t, 12)
}

func (s *site) setConfigs(t *testing.T, topic, pair string) {
	key, value, _ := strings.Cut(pair, "=")
	s.administer(t, pair, func(ctx context.Context, admin *kadm.Client) error {
		res, err := admin.AlterTopicConfigsState(ctx, []kadm.AlterConfig{{Name: key, Value: &value}}, topic)
		if err != nil {
			return err
		}
		return res[0].Err
	})
}

func (s *site) trim(t *testing.T, offset int64) {
	s.administer(t, "deleted records", func(ctx context.Context, admin *kadm.Client) error {
		res, err := admin.DeleteRecords(ctx, kadm.Offsets{trimmed: {0: {Topic: trimmed, At: offset}}})
		return errors.Join(err, res.Error())
	})
}

func (s *site) commit(t *testing.T, offset int64) {
	s.administer(t, "a commit", func(ctx context.Context, admin *kadm.Client) error {
		return admin.CommitAllOffsets(ctx, group, kadm.Offsets{events: {0: {Topic: events, At: offset, LeaderEpoch: -1, Metadata: "note"}}})
	})
}

func (s *site) offsets(t *testing.T) (text string) {
	s.administer(t, "the group's offsets", func(ctx context.Context, admin *kadm.Client) error {
		res, err := admin.FetchOffsets(ctx, group)
		text = fmt.Sprintf("%d %q", res[events][0].At, res[events][0].Metadata)
		return errors.Join(err, res.Error())
	})
	return text
}

// awaitSame waits until a description of the site equals one of the source.
func (s *site) awaitSame(t *testing.T, source *site, what string, describe func(*site, *testing.T) string) {
	t.Helper()
	testnode.Until(t, patience, what, func() error {
		if got, want := describe(s, t), describe(source, t); got != want {
			return fmt.Errorf("got %s, want %s", got, want)
		}
		return nil
	})
}

func (s *site) awaitOffsets(t *testing.T, source *site) {
	t.Helper()
	s.awaitSame(t, source, "the copied offsets", (*site).offsets)
}

// awaitRecords waits until the site has all that the load has written so far.
func (s *site) awaitRecords(t *testing.T, source *site) {
	t.Helper()
	var want kadm.ListedOffsets
	source.administer(t, "the source's ends", func(ctx context.Context, admin *kadm.Client) (err error) {
		want, err = admin.ListEndOffsets(ctx, events, state)
		return errors.Join(err, want.Error())
	})
	s.administer(t, "copying while a broker is down", func(ctx context.Context, admin *kadm.Client) error {
		got, err := admin.ListEndOffsets(ctx, events, state)
		want.Each(func(w kadm.ListedOffset) {
			if end := got[w.Topic][w.Partition].Offset; end < w.Offset {
				err = errors.Join(err, fmt.Errorf("%s-%d ends at %d, want %d", w.Topic, w.Partition, end, w.Offset))
			}
		})
		return err
	})
}

// awaitTopics compares the partitions, the log starts where records were deleted, and some configs.
func (s *site) awaitTopics(t *testing.T, source *site) {
	t.Helper()
	s.awaitSame(t, source, "the copied topics", func(s *site, t *testing.T) (text string) {
		s.administer(t, "the topics", func(ctx context.Context, admin *kadm.Client) (err error) {
			text, err = describeTopics(ctx, admin)
			return err
		})
		if strings.Contains(text, "retention.ms") && !strings.Contains(text, "retention.ms="+sourceRetention) {
			t.Fatalf("the source's default retention does not apply: %s", text)
		}
		return text
	})
}

func describeTopics(ctx context.Context, admin *kadm.Client) (string, error) {
	topics, err := admin.ListTopics(ctx)
	if err != nil || !topics.Has(trimmed) {
		return "", err
	}
	configs, configsErr := admin.DescribeTopicConfigs(ctx, topics.Names()...)
	starts, startsErr := admin.ListStartOffsets(ctx, trimmed)
	lines := []string{fmt.Sprint("start=", starts[trimmed][0].Offset)}
	for _, topic := range configs {
		lines = append(lines, fmt.Sprint(topic.Name, " partitions=", len(topics[topic.Name].Partitions)))
		for _, c := range topic.Configs {
			if slices.Contains([]string{"cleanup.policy", "retention.ms", "retention.bytes", "segment.ms", "max.message.bytes", "message.timestamp.type"}, c.Key) {
				lines = append(lines, topic.Name+" "+c.Key+"="+c.MaybeValue())
			}
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, ", "), errors.Join(configsErr, startsErr, starts.Error())
}

func (s *site) wantRefusal(t *testing.T) {
	s.retry(t, "the refusal of a producer", func(ctx context.Context, client *kgo.Client) error {
		err := send(ctx, client, numbered(events, 0, 1))
		if err == nil {
			t.Fatal("a mirror topic took a record")
		}
		if errors.Is(err, kerr.PolicyViolation) {
			return nil
		}
		return err
	})
}

// wantTransaction commits with a transactional id that the source had, and reads the record back.
func (s *site) wantTransaction(t *testing.T, value string) {
	r := &kgo.Record{Topic: events, Value: []byte(value)}
	s.retry(t, "a transaction "+value, func(ctx context.Context, client *kgo.Client) error {
		if err := client.BeginTransaction(); err != nil {
			return err
		}
		r = &kgo.Record{Topic: events, Value: []byte(value)}
		if err := client.ProduceSync(ctx, r).FirstErr(); err != nil {
			return err
		}
		return client.EndTransaction(ctx, kgo.TryCommit)
	}, kgo.TransactionalID("first"))
	s.retry(t, "the committed record", func(ctx context.Context, client *kgo.Client) error {
		fetches := client.PollRecords(ctx, 1)
		if got := fetches.Records(); len(got) > 0 && (got[0].Offset != r.Offset || string(got[0].Value) != value) {
			t.Fatalf("offset %d has %q, want %q at %d", got[0].Offset, got[0].Value, value, r.Offset)
		}
		return fetches.Err()
	}, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{events: {0: kgo.NewOffset().At(r.Offset)}}), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
}
