package api

import (
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

// Kafka's brokers describe and change only their own settings, so none can cordon a dead broker that is being emptied.
// Weir's do that for a fenced one, with the values that need no knowledge of its paths.
const keyCordoned = "cordoned.log.dirs"

func isFencedPeer(img *image.Image, self int32, kind kmsg.ConfigResourceType, name string) bool {
	id, err := strconv.ParseInt(name, 10, 32)
	if err != nil || kind != kmsg.ConfigResourceTypeBroker || int32(id) == self || strconv.FormatInt(id, 10) != name {
		return false
	}
	b, isRegistered := img.Broker(int32(id))
	return isRegistered && b.Fenced
}

// cordonsFencedPeer reports whether a change only sets or lifts the whole cordon of another broker that is fenced.
func cordonsFencedPeer(img *image.Image, self int32, q *kmsg.IncrementalAlterConfigsRequestResource) bool {
	if len(q.Configs) != 1 || q.Configs[0].Name != keyCordoned {
		return false
	}
	op := q.Configs[0]
	cordonsAll := op.Op == kmsg.IncrementalAlterConfigOpSet && op.Value != nil && *op.Value == "*"
	isWhole := cordonsAll || op.Op == kmsg.IncrementalAlterConfigOpDelete
	return isWhole && isFencedPeer(img, self, q.ResourceType, q.ResourceName)
}

// describePeerCordon returns nil unless the request is only for the cordon of another broker that is fenced.
func describePeerCordon(img *image.Image, self int32, q *kmsg.DescribeConfigsRequestResource) []config.Entry {
	if !slices.Equal(q.ConfigNames, []string{keyCordoned}) || !isFencedPeer(img, self, q.ResourceType, q.ResourceName) {
		return nil
	}
	value, isSet := img.Configs(image.ResourceBroker, q.ResourceName)[keyCordoned]
	source := kmsg.ConfigSourceDefaultConfig
	if isSet {
		source = kmsg.ConfigSourceDynamicBrokerConfig
	}
	return []config.Entry{{Name: keyCordoned, Value: &value, Source: int8(source)}}
}
