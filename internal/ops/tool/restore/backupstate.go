package restore

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/restoreplan"
	"weir/internal/addon/registry"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/group/share"
	"weir/internal/node/coordinator/sharestate"
)

const (
	offsetsTopic = "__consumer_offsets"
	// stateReplicas is not taken from the file, because those of controllers and brokers often differ in it.
	stateReplicas = 3
	// schemaIDGap is as many ids as the registry skips after the failover of a mirror.
	schemaIDGap = 100_000
)

// planGroups adds the topics of the groups' state, if a group has a position in the planned topics.
func (r *rebuild) planGroups() error {
	if len(r.content.Groups) == 0 {
		return nil
	}
	err := r.placeStateTopic(offsetsTopic, "offsets.topic.", map[string]string{"cleanup.policy": "compact"})
	if err != nil || !slices.ContainsFunc(r.content.Groups, func(g backup.Group) bool { return g.Share }) {
		return err
	}
	const minISRKey = "share.coordinator.state.topic.min.isr"
	minISR := r.Static.MinISRToStore(minISRKey)
	if !r.Static.Automatic(minISRKey) {
		r.fileSettings[minISRKey] = minISR
	}
	return r.placeStateTopic(sharestate.Topic, "share.coordinator.state.topic.", map[string]string{
		"cleanup.policy":    "delete",
		restoreplan.KeyAge:  restoreplan.Unlimited,
		restoreplan.KeySize: restoreplan.Unlimited,
		keyMinISR:           minISR,
	})
}

// placeStateTopic adds a coordinator's topic, whose settings in the node's file begin with keyPrefix.
func (r *rebuild) placeStateTopic(name, keyPrefix string, configs map[string]string) error {
	countKey := keyPrefix + "num.partitions"
	count := r.Static.Int(countKey)
	r.fileSettings[countKey] = strconv.Itoa(int(count))
	source := &backup.Topic{Name: name, Replicas: stateReplicas}
	for i := range count {
		source.Logs = append(source.Logs, backup.Log{Partition: i})
	}
	configs["compression.type"] = "producer"
	configs["segment.bytes"] = strconv.Itoa(int(r.Static.Int(keyPrefix + "segment.bytes")))
	return r.placeTopic(restoreplan.Topic{Name: name, Source: source, Configs: configs})
}

// addPositions fills the topics of the groups' state.
func (p *pointPlan) addPositions() error {
	topics := make(map[string]*newTopic)
	for _, t := range p.topics {
		topics[t.Name] = t
	}
	timeMs := p.point.Time.UnixMilli()
	for _, g := range p.content.Groups {
		for _, o := range g.Offsets {
			if max(len(g.ID), len(o.Metadata)) > math.MaxInt16 {
				return fmt.Errorf("the id or the metadata of group %.100q is too long", g.ID)
			}
			if !g.Share {
				topics[offsetsTopic].addRecord(g.ID, encodeCommit(g.ID, o, timeMs))
			}
		}
		if g.Share {
			addShareGroup(topics, g, timeMs)
		}
	}
	return nil
}

// addShareGroup stores what setting the group's start offsets in a running cluster would.
func addShareGroup(topics map[string]*newTopic, g backup.Group, timeMs int64) {
	partitions := share.Partitions{}
	names := map[uuid.UUID]string{}
	for _, o := range g.Offsets {
		id := topics[o.Topic].id
		partitions[id] = append(partitions[id], o.Partition)
		names[id] = o.Topic
	}
	recs, epoch := share.Restore(g.ID, partitions, names)
	for _, r := range recs {
		key, value := r.Append(nil)
		topics[offsetsTopic].addRecord(g.ID, keyValue{key, value})
	}
	for _, o := range g.Offsets {
		r := sharestate.Record{
			Kind:  sharestate.KindSnapshot,
			Key:   sharestate.Key{Group: g.ID, Topic: topics[o.Topic].id, Partition: o.Partition},
			Value: sharestate.Value{StateEpoch: epoch, StartOffset: o.Offset, CreatedMs: timeMs, WrittenMs: timeMs},
		}
		key, value := r.Append(nil)
		topics[sharestate.Topic].addRecord(r.Key.String(), keyValue{key, value})
	}
}

// addRecord appends a record to the partition whose coordinator is in charge of an id.
func (t *newTopic) addRecord(id string, r keyValue) {
	part := t.partitions[coordinator.PartitionOf(id, int32(len(t.partitions)))]
	part.added = append(part.added, r)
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

// skipSchemaIDs returns the records that give up the ids which clients may have received after a time.
func skipSchemaIDs(state *registry.State, timeMs int64) []keyValue {
	if stats := state.Stats(); stats.Unreadable > 0 && stats.Schemas == 0 {
		return nil // an application happens to use the topic's name
	}
	var added []keyValue
	for _, r := range state.SkipIDs([]registry.Gap{{TimeMs: timeMs, IDs: schemaIDGap}}) {
		added = append(added, keyValue{key: r.Key, value: r.Value})
	}
	return added
}
