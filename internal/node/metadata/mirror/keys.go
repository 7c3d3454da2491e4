package mirror

import (
	"encoding/json"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/uuid"
)

// Prefix begins every key of mirroring.
const Prefix = meaning.MirrorNamespace

// The keys that are stored. Each is followed by a link's name or a topic's id.
const (
	linkPrefix   = meaning.MirrorLinkPrefix
	sourcePrefix = meaning.MirrorSourcePrefix
	topicPrefix  = meaning.MirrorTopicPrefix
	cutsPrefix   = meaning.MirrorCutsPrefix
	startsPrefix = meaning.MirrorStartsPrefix
	// RetiredKey holds Set.RetiredBelow. Only the controller writes it.
	RetiredKey = meaning.MirrorRetiredIDs
)

// The keys that are never stored.
const (
	// StateKey, named in DescribeConfigs of the default broker, returns a row with this name and a row for each of Set.Public.
	// The first has the offset of the broker's image. A broker that cannot mirror returns none.
	StateKey = meaning.ReportMirrorState
	// SummaryKey is the same key for a topic that is a mirror, so that showing a topic needs no right on the cluster.
	SummaryKey meaning.Report[*Summary] = StateKey
	// StatusKey, named in DescribeConfigs of a topic, returns the Status of each partition that the broker leads.
	StatusKey meaning.Report[[]Status] = meaning.ReportMirrorStatus
	// LinksKey, named in DescribeConfigs of a broker, returns the LinkStatus of each link that the broker runs.
	LinksKey meaning.Report[[]LinkStatus] = meaning.ReportMirrorStatus
	// CreateKey, as a config in CreateTopics, makes the new topic a mirror. See CreateValue.
	CreateKey = meaning.MirrorCreate
	// growPrefix adds partitions. See Grow.
	growPrefix = meaning.MirrorGrowPrefix
)

// The limits.
const (
	MaxLinks      = 32
	MaxNameLength = 64
	// MaxEdits limits one request. A topic needs one edit, and one more for each 1,000 of its starts and of its cuts.
	MaxEdits = 10_000
	// maxPatternBytes limits the compiled patterns of a link, which every node holds. The longest list of names needs half of it.
	maxPatternBytes = 8 << 20
	// MaxValueBytes is the limit of any config's value.
	MaxValueBytes = 1<<15 - 1
)

// IsKey reports whether a config's key belongs to mirroring.
func IsKey(key string) bool { return strings.HasPrefix(key, Prefix) }

// IsSecret reports whether a key's value holds the credentials of a link.
func IsSecret(key string) bool { return strings.HasPrefix(key, sourcePrefix) }

// IsPublic reports whether a key is one of mirroring whose value clients may read.
func IsPublic(key string) bool {
	_, ofTopic := TopicOf(key)
	return ofTopic || strings.HasPrefix(key, linkPrefix) || key == RetiredKey
}

// Edit sets a config of the default broker, or deletes it if Value is nil. The edits of one IncrementalAlterConfigs request are
// applied together or not at all. If a counter is not the stored one plus one, the error is INVALID_UPDATE_VERSION.
type Edit struct {
	Key   string
	Value *string
}

// AlterResource returns the resource of an IncrementalAlterConfigs request that makes the edits.
func AlterResource(kind kmsg.ConfigResourceType, name string, edits []Edit) kmsg.IncrementalAlterConfigsRequestResource {
	res := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
	for _, e := range edits {
		op := kmsg.IncrementalAlterConfigOpSet
		if e.Value == nil {
			op = kmsg.IncrementalAlterConfigOpDelete
		}
		res.Configs = append(res.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: e.Key, Op: op, Value: e.Value})
	}
	return res
}

// Grow returns the edit that raises a mirror topic's partitions to count, which CreatePartitions refuses to do. It does nothing
// if the topic has that many, and does not change the topic's counter.
func Grow(id uuid.UUID, count int32) Edit {
	return set(growPrefix+id.String(), strconv.Itoa(int(count)))
}

// creation is the value of CreateKey.
type creation struct {
	Link     string    `json:"link"`
	SourceID uuid.UUID `json:"sourceId,omitzero"`
}

// CreateValue returns the value of CreateKey. The topic begins in the state Mirroring. sourceID is zero if the source has no ids.
func CreateValue(link string, sourceID uuid.UUID) string { return encode(creation{link, sourceID}) }

func set(key, value string) Edit { return Edit{key, &value} }

// encode is for this package's types, which always have a JSON form.
func encode(v any) string {
	var text strings.Builder
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		panic(err)
	}
	return strings.TrimSuffix(text.String(), "\n")
}

// parseID accepts only the form that String returns, so that a topic has one key.
func parseID(text string) (uuid.UUID, bool) {
	id, err := uuid.Parse(text)
	return id, err == nil && !id.IsZero() && id.String() == text
}
