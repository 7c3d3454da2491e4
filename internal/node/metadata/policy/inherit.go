package policy

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/meaning"
	"weir/internal/node/metadata/image"
)

// Inheritance is what topics inherit on one broker: its own defaults, but none that keeps less than the cluster's.
// It is comparable, and can change with the configs of brokers, their registrations, and KeptKey.
type Inheritance struct {
	own       Defaults
	cluster   floor
	isLowered bool // own keeps less than cluster, which is otherwise left out
}

// Inherit returns the Inheritance of a broker with some defaults.
func Inherit(img *image.Image, own Defaults) Inheritance {
	cluster, isKnown := findClusterDefaults(img)
	if !isKnown {
		return Inheritance{own: own}
	}
	resolved, _ := own.StoredTopic(nil) // the replicas log invalid settings
	if mine := floorOf(resolved); longerOf(mine, cluster) == mine {
		return Inheritance{own: own}
	}
	return Inheritance{own: own, cluster: cluster, isLowered: true}
}

// findClusterDefaults keeps what any broker would keep with the stored settings, and is false if no file is known.
func findClusterDefaults(img *image.Image) (floor, bool) {
	fromFiles, isKnown := findFileDefaults(img)
	common := fromFiles.applyStored(img.Configs(image.ResourceBroker, ""))
	longest, isFirst := common, true
	for b := range img.Brokers() {
		own := common.applyStored(img.Configs(image.ResourceBroker, strconv.Itoa(int(b.ID))))
		if isFirst {
			longest, isFirst = own, false
		}
		longest = longerOf(longest, own)
	}
	return longest, isKnown
}

// ApplyFloor returns a topic's overrides, together with the values that replace those of the broker's defaults that
// would delete records sooner than the cluster's, or than the topic's floor. It also returns these replacements alone.
func (in Inheritance) ApplyFloor(img *image.Image, topic string) (all, replaced map[string]string) {
	overrides := img.Configs(image.ResourceTopic, topic)
	stored, hasFloor := findFloor(img, topic)
	if !hasFloor && !in.isLowered {
		return overrides, nil
	}
	resolved, _ := in.own.StoredTopic(overrides) // the replicas log invalid settings
	if resolved.CleanupSuspended {
		return overrides, nil // a valid replacement would resume it
	}
	own := floorOf(resolved)
	kept := own
	if hasFloor {
		kept = longerOf(kept, stored)
	}
	if in.isLowered {
		kept = longerOf(kept, in.cluster)
	}
	return replaceShorter(overrides, own, kept.override(own, overrides))
}

// replaceShorter returns overrides that turn own into kept, and the values that this needs. It changes nothing unless
// own deletes records sooner.
func replaceShorter(overrides map[string]string, own, kept floor) (all, replaced map[string]string) {
	if findShortened(kept.toCleanup(), own.toCleanup()) == "" {
		return overrides, nil
	}
	replaced = kept.toConfigs()
	ownConfigs := own.toConfigs()
	maps.DeleteFunc(replaced, func(key, value string) bool { return value == ownConfigs[key] })
	all = map[string]string{}
	maps.Copy(all, overrides)
	maps.Copy(all, replaced)
	return all, replaced
}

// ListAffected returns the topics whose floor or former settings a delta may have changed. A topic can appear twice.
func ListAffected(img *image.Image, d *image.Delta) []*image.Topic {
	var topics []*image.Topic
	for _, key := range d.ChangedProtections() {
		former, isFormer := parseFormer(key, "")
		id, isOfTopic := strings.CutPrefix(former.Owner, topicOwner)
		if isFormer && !isOfTopic {
			return slices.Collect(img.Topics())
		}
		if isOfTopic {
			key = meaning.RetentionFloorPrefix + id
		}
		if t, found := findFloorTopic(img, key); found {
			topics = append(topics, t)
		}
	}
	return topics
}
