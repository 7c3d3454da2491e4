package restore

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"strconv"

	"weir/internal/backup"
	"weir/internal/coordinator"
	"weir/internal/protocol/batch"
	"weir/internal/protocol/records"
	"weir/internal/registry"
)

const (
	offsetsTopic         = "__consumer_offsets"
	keyOffsetsPartitions = "offsets.topic.num.partitions"
	// offsetsReplicas is not taken from the file, because those of controllers and brokers often differ in it.
	offsetsReplicas = 3
	// schemaIDGap is as many ids as the registry skips after the failover of a mirror.
	schemaIDGap = 100_000
)

// planGroups adds the topic of the groups' offsets, if a group has one in the planned topics.
func (r *rebuild) planGroups() error {
	isPlanned := make(map[string]bool)
	for _, t := range r.topics {
		isPlanned[t.source.Name] = true
	}
	count := r.Static.Int(keyOffsetsPartitions)
	commits := make(map[int32][]keyValue)
	groups := make(map[string]bool)
	for _, g := range r.point.Groups {
		index := coordinator.PartitionOf(g.ID, count)
		for _, o := range g.Offsets {
			switch {
			case !isPlanned[o.Topic]:
			case g.Share:
				r.hasShareGroups = true
			case max(len(g.ID), len(o.Metadata)) > math.MaxInt16:
				return fmt.Errorf("the id or the metadata of group %.100q is too long", g.ID)
			default:
				commits[index] = append(commits[index], encodeCommit(g.ID, o, r.point.Time.UnixMilli()))
				groups[g.ID] = true
			}
		}
	}
	r.groupCount = len(groups)
	if len(commits) == 0 {
		return nil
	}
	return r.addOffsetsTopic(count, commits)
}

func (r *rebuild) addOffsetsTopic(count int32, commits map[int32][]keyValue) error {
	source := &backup.Topic{Name: offsetsTopic, Replicas: offsetsReplicas}
	for i := range count {
		source.Logs = append(source.Logs, backup.Log{Partition: i})
	}
	t, err := r.placeTopic(source)
	if err != nil {
		return err
	}
	t.configs = map[string]string{
		"cleanup.policy":   "compact",
		"compression.type": "producer",
		"segment.bytes":    strconv.Itoa(int(r.Static.Int("offsets.topic.segment.bytes"))),
	}
	for index, added := range commits {
		t.partitions[index].added = added
	}
	r.fileSettings[keyOffsetsPartitions] = strconv.Itoa(int(count))
	return nil
}

// encodeCommit returns an offset that stays until its group commits again or is deleted. One that expired by the time
// of the point could vanish at once, and the time of the restore would differ between the replicas.
func encodeCommit(group string, o backup.Offset, timeMs int64) keyValue {
	const versionWithExpiry = 1
	key := records.OffsetCommitKey{Group: group, Topic: o.Topic, Partition: o.Partition}
	value := records.NewOffsetCommitValue()
	value.Offset = o.Offset
	value.Metadata = o.Metadata
	value.CommitTimestamp = timeMs
	value.ExpireTimestamp = math.MaxInt64
	return keyValue{
		key:   key.AppendTo(binary.BigEndian.AppendUint16(nil, uint16(key.APIKey())), 0),
		value: value.AppendTo(binary.BigEndian.AppendUint16(nil, versionWithExpiry), versionWithExpiry),
	}
}

// schemaTracker follows the registry's topic while it is copied.
type schemaTracker struct {
	state   *registry.State
	buffers batch.Buffers
}

func (s *schemaTracker) apply(e batch.Entry) error {
	if b, ok := e.Batch(); ok && b.IsControl() {
		return nil
	}
	var recs []registry.Record
	for r, err := range e.Records(&s.buffers) {
		if err != nil {
			return err
		}
		recs = append(recs, registry.Record{Offset: r.Offset, Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value)})
	}
	s.state, _ = s.state.Apply(recs) // the registry skips the same records, and logs them
	return nil
}

// skipIDs returns the records that give up the ids which clients may have received after a time.
func (s *schemaTracker) skipIDs(timeMs int64) []keyValue {
	if stats := s.state.Stats(); stats.Unreadable > 0 && stats.Schemas == 0 {
		return nil // an application happens to use the topic's name
	}
	var added []keyValue
	for _, r := range s.state.SkipIDs([]registry.Gap{{TimeMs: timeMs, IDs: schemaIDGap}}) {
		added = append(added, keyValue{key: r.Key, value: r.Value})
	}
	return added
}
