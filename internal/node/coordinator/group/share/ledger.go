package share

import (
	"maps"
	"slices"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
)

// ledger lists every topic for which the share coordinator may hold state of the group. A Group's ledger is immutable.
type ledger struct {
	initializing Partitions
	initialized  Partitions
	deleting     map[uuid.UUID]bool
	names        map[uuid.UUID]string // of all these topics
}

func readLedger(v *records.ShareGroupStatePartitionMetadataValue) *ledger {
	l := new(ledger).clone()
	read := func(into Partitions, rows []records.ShareGroupStatePartitionMetadataValueTopicPartitionsInfo) {
		for _, t := range rows {
			into.add(t.TopicID, t.Partitions)
			l.names[t.TopicID] = t.TopicName
		}
	}
	read(l.initializing, v.InitializingTopics)
	read(l.initialized, v.InitializedTopics)
	for _, t := range v.DeletingTopics {
		l.deleting[t.TopicID], l.names[t.TopicID] = true, t.TopicName
	}
	return l
}

func (l *ledger) value() records.Message {
	rows := func(from Partitions) (out []records.ShareGroupStatePartitionMetadataValueTopicPartitionsInfo) {
		for id, ps := range from.sorted() {
			out = append(out, records.ShareGroupStatePartitionMetadataValueTopicPartitionsInfo{TopicID: id, TopicName: l.names[id], Partitions: ps})
		}
		return out
	}
	v := &records.ShareGroupStatePartitionMetadataValue{InitializingTopics: rows(l.initializing), InitializedTopics: rows(l.initialized)}
	for _, id := range slices.SortedFunc(maps.Keys(l.deleting), uuid.UUID.Compare) {
		v.DeletingTopics = append(v.DeletingTopics, records.ShareGroupStatePartitionMetadataValueTopicInfo{TopicID: id, TopicName: l.names[id]})
	}
	return v
}

// clone returns a copy that can be edited.
func (l *ledger) clone() *ledger {
	n := &ledger{initializing: Partitions{}, initialized: Partitions{}, deleting: map[uuid.UUID]bool{}, names: map[uuid.UUID]string{}}
	maps.Copy(n.initializing, l.initializing)
	maps.Copy(n.initialized, l.initialized)
	maps.Copy(n.deleting, l.deleting)
	maps.Copy(n.names, l.names)
	return n
}

// equal ignores the names, which follow from the ids.
func (l *ledger) equal(other *ledger) bool {
	return l.initializing.equal(other.initializing) && l.initialized.equal(other.initialized) && maps.Equal(l.deleting, other.deleting)
}

func (l *ledger) lists(topic uuid.UUID) bool {
	return l.initializing[topic] != nil || l.initialized[topic] != nil || l.deleting[topic]
}

func (l *ledger) forget(topic uuid.UUID) {
	delete(l.initializing, topic)
	delete(l.initialized, topic)
	delete(l.deleting, topic)
}
