package image

import (
	"strings"

	"weir/internal/common/base/meaning"
	"weir/internal/common/base/topicset"
)

// maxFlushedText keeps the feature's name within the 32,767 bytes that Apache Kafka allows for a string.
const maxFlushedText = 30_000

// FlushedFeature is listed by a registration whose broker has crashed with all its records of these topics on disk.
// Like MirrorFeature, it is never finalized. It reports false if there is nothing to list, or too much.
func FlushedFeature(topics topicset.Set) (FeatureRange, bool) {
	if topics.IsAll() {
		return FeatureRange{Name: meaning.FeatureFlushed, Max: 1}, true
	}
	text := topics.String()
	listed := !topics.IsEmpty() && len(text) <= maxFlushedText
	return FeatureRange{Name: meaning.FeatureFlushedPrefix + text, Max: 1}, listed
}

// FlushedTopics returns the topics of the broker's FlushedFeature.
func (b *Broker) FlushedTopics() topicset.Set {
	for _, f := range b.Features {
		if f.Name == meaning.FeatureFlushed {
			return topicset.AllExcept()
		}
		if text, found := strings.CutPrefix(f.Name, meaning.FeatureFlushedPrefix); found {
			return topicset.Parse(text)
		}
	}
	return topicset.Set{}
}
