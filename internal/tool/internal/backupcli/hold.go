package backupcli

import (
	"fmt"
	"strconv"
	"strings"

	"weir/internal/backup"
	"weir/internal/base/meaning"
	"weir/internal/protocol/uuid"
)

// A restore leaves the work for --finish in the offsets of groups. Those are deleted with their topics, and are a part
// of later backups, so --finish needs no point and cannot mistake one topic for another.
const (
	// HoldGroup has an offset in partition 0 of each topic whose retention is off. Its metadata has the limits, as in
	// "retention.ms=3600000 retention.bytes=inherited:-1".
	HoldGroup = meaning.RestoreGroup
	// SharePrefix and a share group's id name the group that keeps its start offsets after an offline restore.
	SharePrefix = meaning.RestoreShareGroupPrefix
)

// The limits of a topic's retention.
const (
	KeyAge    = "retention.ms"
	KeySize   = "retention.bytes"
	Unlimited = "-1"
)

const (
	inheritedPrefix = "inherited:"
	idPrefix        = " topic.id="
)

// IsRestoreGroup reports whether a group holds work for --finish.
func IsRestoreGroup(id string) bool { return id == HoldGroup || strings.HasPrefix(id, SharePrefix) }

// BindToTopic returns the metadata of such a group's offset with a topic's id, in place of any other. An offset that
// never expires is stored without that id, so a coordinator can miss that its topic was re-created.
func BindToTopic(metadata string, id uuid.UUID) string {
	unbound, _, _ := strings.Cut(metadata, idPrefix)
	return unbound + idPrefix + id.String()
}

// RetentionKeys returns the configs that are Unlimited until --finish.
func RetentionKeys() []string { return []string{KeyAge, KeySize} }

// holdRetention records a topic's limits. One without limits may still wait for those of an earlier restore.
func (p *Plan) holdRetention(t Topic, earlier string) {
	if t.Source.LacksConfigs {
		p.notef("Warning: the point lacks the configs of topic %s, so set its retention yourself.", t.Name)
		return
	}
	metadata := earlier
	hasLimit := func(key string) bool { return IsLower(Unlimited, findOldValue(t.Source, key)) }
	if hasLimit(KeyAge) || hasLimit(KeySize) {
		metadata = formatLimits(t.Source)
	}
	if metadata != "" && deletesRecords(t.Source) {
		end := t.Source.Logs[0].RestoredEnd()
		p.Held = append(p.Held, backup.Offset{Topic: t.Name, Offset: end, Metadata: metadata})
	}
}

func formatLimits(t *backup.Topic) string {
	var words []string
	for _, key := range RetentionKeys() {
		value := findOldValue(t, key)
		if _, isOwn := t.Configs[key]; !isOwn {
			value = inheritedPrefix + value
		}
		words = append(words, key+"="+value)
	}
	return strings.Join(words, " ")
}

// Limit is the old value of one of the RetentionKeys.
type Limit struct {
	Value       int64 // negative for none
	IsInherited bool
}

// ParseLimits returns both limits in the metadata of an offset of HoldGroup, by key.
func ParseLimits(metadata string) (map[string]Limit, error) {
	texts := map[string]string{}
	for word := range strings.FieldsSeq(metadata) {
		key, text, _ := strings.Cut(word, "=")
		texts[key] = text
	}
	limits := map[string]Limit{}
	for _, key := range RetentionKeys() {
		digits, isInherited := strings.CutPrefix(texts[key], inheritedPrefix)
		value, err := strconv.ParseInt(digits, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("the metadata %.200q in group %s has no valid %s", metadata, HoldGroup, key)
		}
		limits[key] = Limit{Value: value, IsInherited: isInherited}
	}
	return limits, nil
}
