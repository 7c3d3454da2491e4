package compat

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/test/harness/testnode"
)

// generate writes the fixture. The release runs twice, so that one part of the state is in snapshots and checkpoints and the
// other part only in the logs after them.
func (f fixture) generate(t *testing.T, binary string) {
	const snapshotBytes = "metadata.log.max.record.bytes.between.snapshots"
	c := f.newCluster(t, binary)
	c.broker.SetProp(t, "log.initial.task.delay.ms", "0")
	c.broker.SetProp(t, "log.retention.check.interval.ms", "50")
	c.broker.SetProp(t, "log.flush.start.offset.checkpoint.interval.ms", "50")
	c.controller.SetProp(t, snapshotBytes, "1024")
	s := c.start(t)
	s.writeEvents()
	s.writeCompacted()
	s.fillTrimmed(true)
	if f.extended() {
		s.writeUser(users[0])
	}
	testnode.Until(t, testnode.Patience, "a metadata snapshot", func() error {
		snapshots, err := filepath.Glob(filepath.Join(c.controller.LogDirs[0], "__cluster_metadata-0", "*[1-9]*-*.checkpoint"))
		check(t, err)
		if len(snapshots) == 0 {
			return errors.New("none beyond offset 0")
		}
		return nil
	})
	c.stop(t)

	c.controller.UnsetProp(t, snapshotBytes)
	s = c.start(t)
	s.fillTrimmed(false)
	s.trim()
	s.produce(s.client, "events", "after-restart", []byte("v"))
	s.createTopic("deleted", 1, nil)
	_, err := s.admin.DeleteTopic(t.Context(), "deleted")
	check(t, err)
	_, err = s.admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "message.max.bytes", Value: new("2000000")}})
	check(t, err)
	s.createTopic("idempotent", 1, map[string]*string{"message.timestamp.after.max.ms": new(centuryMs)})
	id, _, err := s.client.ProducerID(t.Context())
	check(t, err)
	s.produceBatch("idempotent", idempotentBatch(id, 0))
	s.writeGroups()
	s.writeTransactions()
	if f.extended() {
		s.writeUser(users[1])
		s.writeShareGroup()
		s.writeStreamsGroup()
	}

	f.writeLines(t, f.name()+".txt", s.state())
	if f.killed {
		c.kill(t)
	} else {
		c.stop(t)
	}
	c.save(t)
}

func (s *session) createTopic(name string, partitions int32, configs map[string]*string) {
	_, err := s.admin.CreateTopic(s.t.Context(), partitions, 1, configs, name)
	check(s.t, err)
}

// createTopicOn creates a topic with one partition on the given brokers.
func (s *session) createTopicOn(name string, brokers ...int32) {
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, -1, -1
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: brokers}}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, topic)
	res, err := req.RequestWith(s.t.Context(), s.client)
	check(s.t, err)
	check(s.t, kerr.ErrorForCode(res.Topics[0].ErrorCode))
}

// filler returns a compressible value.
func filler(size int) []byte { return bytes.Repeat([]byte("weir"), size/4) }

// segmentBytes is small enough for a record of segmentFiller bytes to get a segment of its own.
const (
	segmentBytes  = "1024"
	segmentFiller = 920
)

// writeEvents leaves several segments, every codec, a raised log start offset and an empty partition.
func (s *session) writeEvents() {
	s.createTopic("events", 2, map[string]*string{"internal.segment.bytes": new(segmentBytes), "index.interval.bytes": new("1")})
	for i, codec := range []kgo.CompressionCodec{
		kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression(),
	} {
		client := s.newClient(kgo.ProducerBatchCompression(codec))
		for j := range 2 {
			s.produce(client, "events", fmt.Sprintf("codec-%d-%d", i, j), filler(400))
		}
	}
	deleted, err := s.admin.DeleteRecords(s.t.Context(), eventsOffset(1))
	check(s.t, err, deleted.Error())
}

func eventsOffset(at int64) kadm.Offsets {
	return kadm.OffsetsList{{Topic: "events", At: at, LeaderEpoch: -1, Metadata: "note"}}.Offsets()
}

// trimmedStarts are the log start offsets of topics that have two segments of two records from each of two leader epochs.
var trimmedStarts = map[string]int64{"trimmed-in-segment": 3, "trimmed-at-epoch": 4, "trimmed-past-epoch": 7, "emptied": 8, "retained": 6}

func (s *session) fillTrimmed(create bool) {
	for _, topic := range slices.Sorted(maps.Keys(trimmedStarts)) {
		if create {
			s.createTopic(topic, 1, map[string]*string{"internal.segment.bytes": new(segmentBytes), "file.delete.delay.ms": new("0")})
		}
		for range 4 {
			s.produce(s.client, topic, "k", filler(400))
		}
	}
}

// trim removes the oldest records by DeleteRecords and by retention, which a start must not mistake for lost segments.
func (s *session) trim() {
	t, ctx := s.t, s.t.Context()
	for topic, start := range trimmedStarts {
		if topic == "retained" {
			_, err := s.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.bytes", Value: new("500")}}, topic)
			check(t, err)
		} else {
			deleted, err := s.admin.DeleteRecords(ctx, kadm.OffsetsList{{Topic: topic, At: start}}.Offsets())
			check(t, err, deleted.Error())
		}
		testnode.Until(t, testnode.Patience, "the old segments of "+topic+" are deleted", func() error {
			segments, err := filepath.Glob(filepath.Join(s.node.Dir, "*", topic+"-0", "*.log"))
			check(t, err)
			if len(segments) == 0 || filepath.Base(segments[0]) != fmt.Sprintf("%020d.log", min(start-start%2, 6)) { // the active segment stays
				return fmt.Errorf("segments: %v", segments)
			}
			return nil
		})
	}
}

// writeCompacted leaves a cleaned log with gaps, a tombstone and a batch in snappy.
func (s *session) writeCompacted() {
	s.createTopic("compacted", 1, map[string]*string{
		"cleanup.policy":            new("compact"),
		"internal.segment.bytes":    new(segmentBytes),
		"min.cleanable.dirty.ratio": new("0"),
	})
	for i := range 12 {
		s.produce(s.client, "compacted", string(rune('a'+i%3)), filler(100+4*i))
	}
	s.produce(s.client, "compacted", "a", nil)
	s.produceBatch("compacted", buildSnappyBatch("s2-kept", "s2-replaced"))
	s.produce(s.client, "compacted", "roll-1", filler(segmentFiller))
	s.awaitKeys("compacted", "b", "c", "a", "s2-kept", "s2-replaced", "roll-1")
}

// buildSnappyBatch returns a batch that is one raw snappy block. In format version 1, it is compressed with S2.
func buildSnappyBatch(keys ...string) batch.Batch {
	builder := batch.NewBuilder(batch.NewOptions())
	for _, key := range keys {
		builder.Append(time.Now().UnixMilli(), []byte(key), filler(400), nil)
	}
	const lengthAt, crcAt, attributesAt = 8, 17, 21
	b := builder.Build()
	b = append(b[:batch.HeaderLen], s2.EncodeSnappy(nil, b.RecordBytes())...)
	binary.BigEndian.PutUint32(b[lengthAt:], uint32(len(b)-batch.OverheadLen))
	binary.BigEndian.PutUint16(b[attributesAt:], uint16(batch.Snappy))
	binary.BigEndian.PutUint32(b[crcAt:], b.ComputeCRC())
	return b
}

// idempotentBatch is dated in the future because a producer's state expires a day after its last timestamp.
func idempotentBatch(producerID int64, sequence int32) batch.Batch {
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence = producerID, 0, sequence
	builder := batch.NewBuilder(o)
	builder.Append(time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli(), []byte("k"), []byte("v"), nil)
	return builder.Build()
}

// writeGroups leaves a stable group of each protocol and an empty group, all with offsets.
func (s *session) writeGroups() {
	t, ctx := s.t, s.t.Context()
	for i, group := range []string{"classic", "consumer", "empty"} {
		check(t, s.admin.CommitAllOffsets(ctx, group, eventsOffset(int64(2+i))))
	}

	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{"events"}}
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group, join.InstanceID, join.ProtocolType = "classic", new("instance"), "consumer"
	join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = 1_800_000, 60_000
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}}
	joined, err := join.RequestWith(ctx, s.client)
	check(t, err)
	check(t, kerr.ErrorForCode(joined.ErrorCode))

	assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "events", Partitions: []int32{0, 1}}}}
	sync := kmsg.NewPtrSyncGroupRequest()
	sync.Group, sync.MemberID, sync.InstanceID, sync.Generation = join.Group, joined.MemberID, join.InstanceID, joined.Generation
	sync.ProtocolType, sync.Protocol = joined.ProtocolType, joined.Protocol
	sync.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined.MemberID, MemberAssignment: assignment.AppendTo(nil)}}
	synced, err := sync.RequestWith(ctx, s.client)
	check(t, err)
	check(t, kerr.ErrorForCode(synced.ErrorCode))

	heartbeat := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	heartbeat.Group, heartbeat.MemberID, heartbeat.RebalanceTimeoutMillis = "consumer", "member", 60_000
	heartbeat.SubscribedTopicNames, heartbeat.Topics = []string{"events"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	res, err := heartbeat.RequestWith(ctx, s.client)
	check(t, err)
	check(t, kerr.ErrorForCode(res.ErrorCode))
}

// pendingOffset is what the open transaction commits for the group "empty".
const pendingOffset = 9

// writeTransactions leaves a committed, an aborted and an open transaction. Each writes its id as a key.
func (s *session) writeTransactions() {
	t, ctx := s.t, s.t.Context()
	s.createTopic("transactions", 1, nil)
	begin := func(id string) *kgo.Client {
		client := s.newClient(kgo.TransactionalID(id), kgo.TransactionTimeout(math.MaxInt32*time.Millisecond))
		check(t, client.BeginTransaction())
		s.produce(client, "transactions", id, []byte("v"))
		return client
	}
	check(t, begin("aborted").EndTransaction(ctx, kgo.TryAbort))
	check(t, begin("committed").EndTransaction(ctx, kgo.TryCommit))
	testnode.Until(t, testnode.Patience, "both transactions complete", func() error {
		complete, err := s.admin.ListTransactions(ctx, nil, []string{"CompleteAbort", "CompleteCommit"})
		check(t, err)
		if len(complete) != 2 {
			return fmt.Errorf("complete: %v", complete)
		}
		return nil
	})
	id, epoch, err := begin("open").ProducerID(ctx)
	check(t, err)

	topics, err := s.admin.ListTopics(ctx, "events")
	check(t, err)
	commit := kmsg.NewPtrTxnOffsetCommitRequest()
	commit.TransactionalID, commit.Group, commit.ProducerID, commit.ProducerEpoch = "open", "empty", id, epoch
	commit.Topics = []kmsg.TxnOffsetCommitRequestTopic{{
		Topic:      "events",
		TopicID:    topics["events"].ID,
		Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: pendingOffset, LeaderEpoch: -1}},
	}}
	res, err := commit.RequestWith(ctx, s.client)
	check(t, err)
	check(t, kerr.ErrorForCode(res.Topics[0].Partitions[0].ErrorCode))
}
