// Package hold describes what a restored topic keeps until weir restore --finish. It is pure.
//
// Each task is a config of the default broker whose key has the topic's id and all else. The value means nothing,
// because Apache Kafka lists unknown keys but hides their values. So a restore can finish there too.
//
//	weir.restore.hold.ID.retention.MS.BYTES            a limit that was inherited begins with "i"
//	weir.restore.hold.ID.tombstones
//	weir.restore.hold.ID.share.PARTITION.OFFSET.GROUP  the group's id is in base64 for URLs
//	weir.restore.hold.ID.unused.GROUP.OFFSETS.ENDS     two hashes and a sum; see Positions
package hold

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/uuid"
)

const (
	// Prefix begins every key.
	Prefix = meaning.RestoreHoldPrefix
	// Value is the value of every key.
	Value = "true"
	// ListKey, in a DescribeConfigs of the default broker, returns a row for each key.
	ListKey = meaning.ReportRestoreHolds

	taskRetention  = "retention"
	taskTombstones = "tombstones"
	taskShare      = "share"
	inheritedMark  = "i"
)

// Hold is the work that is left for one topic.
type Hold struct {
	// Retention is what the topic gets back, or nil. Until then its configs have no limit.
	Retention *Retention
	// Tombstones keeps compaction from removing them.
	Tombstones bool
	// Starts are the positions that share groups have yet to get. Only releases up to 0.8 store them.
	Starts []Start
}

// Retention holds the old values of retention.ms and retention.bytes.
type Retention struct{ Age, Size Limit }

// Limit is one such value.
type Limit struct {
	Value       int64 // negative for none
	IsInherited bool
}

// Start is a share group's start offset in a partition.
type Start struct {
	Group     string
	Partition int32
	Offset    int64
}

// KeepsRecords reports whether the topic's retention is off or its tombstones stay.
func (h Hold) KeepsRecords() bool { return h.Retention != nil || h.Tombstones }

// Encode returns the tasks without a topic id, as a backup stores them.
func (h Hold) Encode() string { return strings.Join(h.listTasks(), " ") }

// Decode is the inverse of Encode.
func Decode(text string) Hold {
	var h Hold
	for task := range strings.FieldsSeq(text) {
		h.addTask(task)
	}
	return h
}

// Keys returns the configs that store the hold for a topic.
func (h Hold) Keys(topic uuid.UUID) []string {
	var keys []string
	for _, task := range h.listTasks() {
		keys = append(keys, TopicPrefix(topic)+task)
	}
	return keys
}

// TopicPrefix returns the beginning of a topic's keys.
func TopicPrefix(topic uuid.UUID) string { return Prefix + topic.String() + "." }

// RetentionPrefix returns the beginning of the key that holds a topic's retention.
func RetentionPrefix(topic uuid.UUID) string { return TopicPrefix(topic) + taskRetention + "." }

// TombstonesKey returns the key that holds a topic's tombstones.
func TombstonesKey(topic uuid.UUID) string { return TopicPrefix(topic) + taskTombstones }

// SplitKey returns the parts of a key, or false for any other config.
func SplitKey(key string) (topic uuid.UUID, task string, ok bool) {
	rest, isHold := strings.CutPrefix(key, Prefix)
	if !isHold {
		return uuid.Zero, "", false
	}
	id, task, _ := strings.Cut(rest, ".")
	topic, err := uuid.Parse(id)
	return topic, task, err == nil
}

func (h Hold) listTasks() []string {
	var tasks []string
	if r := h.Retention; r != nil {
		tasks = append(tasks, taskRetention+"."+r.Age.encode()+"."+r.Size.encode())
	}
	if h.Tombstones {
		tasks = append(tasks, taskTombstones)
	}
	for _, s := range h.Starts {
		id := base64.RawURLEncoding.EncodeToString([]byte(s.Group))
		tasks = append(tasks, fmt.Sprintf("%s.%d.%d.%s", taskShare, s.Partition, s.Offset, id))
	}
	return tasks
}

// addTask leaves out what it cannot read, which may be a later release's task. Such a key stays stored.
func (h *Hold) addTask(task string) {
	fields := strings.Split(task, ".")
	switch {
	case task == taskTombstones:
		h.Tombstones = true
	case fields[0] == taskRetention && len(fields) == 3:
		h.Retention = cmp.Or(h.Retention, parseRetention(fields[1], fields[2], inheritedMark))
	case fields[0] == taskShare && len(fields) == 4:
		partition, partitionErr := strconv.ParseUint(fields[1], 10, 31)
		offset, offsetErr := strconv.ParseUint(fields[2], 10, 63)
		id, idErr := base64.RawURLEncoding.DecodeString(fields[3])
		if cmp.Or(partitionErr, offsetErr, idErr) == nil {
			h.Starts = append(h.Starts, Start{Group: string(id), Partition: int32(partition), Offset: int64(offset)})
		}
	}
}

func (l Limit) encode() string {
	digits := strconv.FormatInt(l.Value, 10)
	if l.IsInherited {
		return inheritedMark + digits
	}
	return digits
}

// parseRetention returns nil unless both limits are valid.
func parseRetention(age, size, mark string) *Retention {
	var limits [2]Limit
	for i, text := range []string{age, size} {
		digits, isInherited := strings.CutPrefix(text, mark)
		value, err := strconv.ParseInt(digits, 10, 64)
		if err != nil {
			return nil
		}
		limits[i] = Limit{Value: value, IsInherited: isInherited}
	}
	return &Retention{Age: limits[0], Size: limits[1]}
}
