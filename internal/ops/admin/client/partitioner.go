package client

import (
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

func (s *settings) partitioner(batch int, mayUseKeys bool) kgo.Partitioner {
	adaptive := s.bool("partitioner.adaptive.partitioning.enable", true)
	ignoresKeys := s.bool("partitioner.ignore.keys", false)
	if s.isRoundRobin() {
		return kgo.RoundRobinPartitioner()
	}
	return kgo.UniformBytesPartitioner(max(1, batch), adaptive, mayUseKeys && !ignoresKeys, nil)
}

func (s *settings) isRoundRobin() bool {
	return s.classes("partitioner.class", nil, "RoundRobinPartitioner") != nil
}

// IgnoresKeys reports whether Java's settings make a producer choose partitions whatever the key.
func (p Properties) IgnoresKeys() bool {
	s := &settings{props: p}
	return s.bool("partitioner.ignore.keys", false) || s.isRoundRobin()
}

// PresetPartitioner writes a record to the partition that it names, and spreads those with -1 as if they had no key.
// It serves one topic.
type PresetPartitioner struct {
	others kgo.TopicPartitioner
	count  atomic.Int64
}

// NewPresetPartitioner returns a partitioner that stays with one partition for so many bytes of the other records.
func NewPresetPartitioner(props Properties, bytes int) *PresetPartitioner {
	s := &settings{props: props}
	return &PresetPartitioner{others: s.partitioner(bytes, false).ForTopic("")}
}

// Count returns how many partitions the topic had at the last record that named one, or 0.
func (p *PresetPartitioner) Count() int { return int(p.count.Load()) }

// ForTopic implements kgo.Partitioner.
func (p *PresetPartitioner) ForTopic(string) kgo.TopicPartitioner { return p }

// RequiresConsistency implements kgo.TopicPartitioner.
func (p *PresetPartitioner) RequiresConsistency(r *kgo.Record) bool { return r.Partition >= 0 }

// Partition implements kgo.TopicPartitioner.
func (p *PresetPartitioner) Partition(r *kgo.Record, count int) int {
	if r.Partition < 0 {
		return p.others.Partition(r, count)
	}
	p.count.Store(int64(count))
	return int(r.Partition)
}

// PartitionByBackup implements kgo.TopicBackupPartitioner.
func (p *PresetPartitioner) PartitionByBackup(r *kgo.Record, count int, backups kgo.TopicBackupIter) int {
	if others, ok := p.others.(kgo.TopicBackupPartitioner); ok && r.Partition < 0 {
		return others.PartitionByBackup(r, count, backups)
	}
	return p.Partition(r, count)
}
