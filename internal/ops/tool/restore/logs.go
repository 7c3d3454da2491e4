package restore

import (
	"bytes"
	"errors"
	"math"
	"path/filepath"

	"weir/internal/addon/tier"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// localLog is a log of one segment. It has no indexes: the first start builds them, as after a power cut.
type localLog struct {
	tier.Partition
	start, base, end int64
	batches          []byte
	state
}

// writeLogs writes the first replica's logs, spread over its directories. Other brokers get only empty checkpoints.
func (n *node) writeLogs(p *plan, nowMs int64) error {
	var logs []*localLog
	if n.NodeID == p.replicas[0] {
		logs = p.buildLogs(nowMs)
	}
	for i, dir := range n.LogDirs {
		starts, bases, ends := checkpoint.Offsets{}, checkpoint.Offsets{}, checkpoint.Offsets{}
		for ; i < len(logs); i += len(n.LogDirs) {
			l := logs[i]
			if err := l.write(n.fs, filepath.Join(dir, storage.DirName(l.Topic, l.Index))); err != nil {
				return err
			}
			name := checkpoint.TopicPartition{Topic: l.Topic, Partition: l.Index}
			starts[name], bases[name], ends[name] = l.start, l.base, l.end
		}
		err := errors.Join(
			checkpoint.WriteOffsets(n.fs, filepath.Join(dir, checkpoint.LogStartFile), starts),
			checkpoint.WriteOffsets(n.fs, filepath.Join(dir, checkpoint.RecoveryPointFile), bases),
			checkpoint.WriteOffsets(n.fs, filepath.Join(dir, checkpoint.HighWatermarkFile), ends))
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *plan) buildLogs(nowMs int64) []*localLog {
	logs, id := make([]*localLog, p.metadataTopic.Partitions), p.metadataTopicID()
	for i := range logs {
		logs[i] = &localLog{Partition: tier.Partition{TopicID: id, Topic: tier.MetadataTopic, Index: int32(i)}}
	}
	for _, t := range p.topics {
		for _, part := range t.partitions {
			metadata := logs[tier.MetadataPartition(t.id, part.Index, p.metadataTopic.Partitions)]
			for _, s := range part.segments {
				metadata.announce(*s, p.replicas[0], nowMs)
			}
			l := &localLog{Partition: part.Partition, start: part.start, base: part.end, end: part.end, state: part.state}
			for _, open := range part.openTransactions() {
				l.abort(open, part.leaderEpoch(), nowMs)
			}
			logs = append(logs, l)
		}
	}
	return logs
}

// announce appends the two records of a finished copy.
func (l *localLog) announce(s tier.Segment, broker int32, nowMs int64) {
	s.Broker, s.EventTime = broker, nowMs
	for _, s.State = range []tier.State{tier.CopyStarted, tier.CopyFinished} {
		o := batch.NewOptions()
		o.LeaderEpoch = 0
		l.append(o, nil, tier.AppendRecord(nil, &s), nowMs)
	}
}

// abort appends the marker that ends a transaction whose outcome is not in the store, and fences its producer.
func (l *localLog) abort(p *producer.Producer, leaderEpoch int32, nowMs int64) {
	o := batch.NewOptions()
	o.Control, o.Transactional, o.LeaderEpoch = true, true, leaderEpoch
	o.ProducerID, o.ProducerEpoch = p.ID, min(p.Epoch, math.MaxInt16-1)+1
	marker := records.EndTxn{Commit: false, CoordinatorEpoch: max(p.CoordinatorEpoch, 0)}
	l.append(o, marker.ControlKey(), marker.ControlValue(), nowMs)
}

func (l *localLog) append(o batch.Options, key, value []byte, nowMs int64) {
	o.BaseOffset = l.end
	b := batch.NewBuilder(o)
	b.Append(nowMs, key, value, nil)
	l.epochs = l.epochs.Begin(epoch.Entry{Epoch: o.LeaderEpoch, StartOffset: l.end})
	l.batches, l.end = append(l.batches, b.Build()...), l.end+1
}

func (l *localLog) write(fsys vfs.FS, dir string) error {
	if err := fsys.MkdirAll(dir, vfs.DirMode); err != nil {
		return err
	}
	epochs := checkpoint.EncodeEpochs(l.epochs.From(l.start))
	files := map[string][]byte{segment.Name(l.base, segment.ExtLog, ""): l.batches, checkpoint.LeaderEpochFile: epochs}
	if l.base > 0 {
		files[segment.Name(l.base, segment.ExtSnapshot, "")] = producer.Encode(l.producers)
	}
	for name, content := range files {
		if err := vfs.WriteFrom(fsys, filepath.Join(dir, name), bytes.NewReader(content)); err != nil {
			return err
		}
	}
	// This also syncs the directory.
	return checkpoint.WritePartitionMetadata(fsys, filepath.Join(dir, checkpoint.PartitionFile), checkpoint.PartitionMetadata{TopicID: l.TopicID})
}
