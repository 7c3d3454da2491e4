package compat

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/protocol/batch"
	"weir/test/testnode"
)

// generate writes the fixture. The release runs twice, so that one part of the state is in snapshots and checkpoints and the
// other part only in the logs after them.
func (f fixture) generate(t *testing.T, binary string) {
	n := f.newNode(t, binary)
	n.Start(t, "--override", "metadata.log.max.record.bytes.between.snapshots=1024")
	s := connect(t, n)
	s.writeEvents()
	s.writeCompacted()
	testnode.Until(t, testnode.Patience, "a metadata snapshot", func() error {
		snapshots, err := filepath.Glob(filepath.Join(n.LogDirs[0], "__cluster_metadata-0", "*[1-9]*-*.checkpoint"))
		check(t, err)
		if len(snapshots) == 0 {
			return errors.New("none beyond offset 0")
		}
		return nil
	})
	n.Restart(t)

	s = connect(t, n)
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

	writeLines(t, f.name+".txt", s.state())
	if f.killed {
		n.Kill(t)
	} else {
		n.Stop(t)
	}
	f.save(t, n)
}

func (s *session) createTopic(name string, partitions int32, configs map[string]*string) {
	_, err := s.admin.CreateTopic(s.t.Context(), partitions, 1, configs, name)
	check(s.t, err)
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

// writeCompacted leaves a cleaned log with gaps, a tombstone and a batch in S2.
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
	s.produceBatch("compacted", s2Batch("s2-kept", "s2-replaced"))
	s.produce(s.client, "compacted", "roll-1", filler(segmentFiller))
	s.awaitKeys("compacted", "b", "c", "a", "s2-kept", "s2-replaced", "roll-1")
}

// s2Batch returns a batch that is marked as snappy and compressed with S2, which the release accepted.
func s2Batch(keys ...string) batch.Batch {
	builder := batch.NewBuilder(batch.NewOptions())
	for _, key := range keys {
		builder.Append(time.Now().UnixMilli(), []byte(key), filler(400), nil)
	}
	const lengthAt, crcAt, attributesAt = 8, 17, 21
	b := builder.Build()
	b = append(b[:batch.HeaderLen], s2.Encode(nil, b.RecordBytes())...)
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

	commit := kmsg.NewPtrTxnOffsetCommitRequest()
	commit.TransactionalID, commit.Group, commit.ProducerID, commit.ProducerEpoch = "open", "empty", id, epoch
	commit.Topics = []kmsg.TxnOffsetCommitRequestTopic{{
		Topic:      "events",
		Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: pendingOffset, LeaderEpoch: -1}},
	}}
	res, err := commit.RequestWith(ctx, s.client)
	check(t, err)
	check(t, kerr.ErrorForCode(res.Topics[0].Partitions[0].ErrorCode))
}
