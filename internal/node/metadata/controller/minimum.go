package controller

import (
	"maps"
	"slices"
	"strconv"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
)

// The built-in min.insync.replicas is 2, but 1 for a topic with fewer than three replicas. The controller stores both,
// so that Apache Kafka's nodes apply them too. Their spelling tells them from values that somebody has chosen.
// It stores neither without the ELR, because brokers' files then count, and a stored value would override them.

// WithMinimums adds to the records of a step those that keep the built-in minimum in step with them.
func (c *Core) WithMinimums(img *image.Image, recs []records.Versioned) []records.Versioned {
	names, affectsAll := listAffectedMinimums(img, recs)
	if len(names) == 0 && !affectsAll {
		return recs
	}
	d := image.NewDelta(img)
	for _, v := range recs {
		err := d.Replay(v)
		if err != nil {
			return recs // the caller checks them, and refuses the request
		}
	}
	after := d.Image()
	if affectsAll {
		return append(recs, c.adjustAllMinimums(after)...)
	}
	cluster := readClusterMinimum(after)
	for _, name := range names {
		if t, exists := after.Topic(name); exists {
			recs = append(recs, c.adjustMinimum(after, t, cluster)...)
		}
	}
	return recs
}

// listAffectedMinimums returns the topics whose minimum may have to change after some records.
func listAffectedMinimums(img *image.Image, recs []records.Versioned) (names []string, affectsAll bool) {
	affected := map[string]bool{}
	for _, v := range recs {
		switch r := v.Record.(type) {
		case *records.PartitionChangeRecord:
			changesReplicas := r.Replicas != nil || r.AddingReplicas != nil || r.RemovingReplicas != nil
			if !changesReplicas && !refillsISR(img, r) {
				continue
			}
			if t, exists := img.TopicByID(r.TopicID); exists {
				affected[t.Name] = true
			}
		case *records.FeatureLevelRecord:
			return nil, true
		case *records.ConfigRecord:
			if r.Name != keyMinISR && r.Name != policy.MinInSyncRuleKey {
				continue
			}
			if r.ResourceType != image.ResourceTopic {
				return nil, true
			}
			if _, exists := img.Topic(r.ResourceName); exists { // createTopic has dealt with a new one
				affected[r.ResourceName] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(affected)), false
}

func refillsISR(img *image.Image, r *records.PartitionChangeRecord) bool {
	if len(r.ISR) == 0 {
		return false
	}
	p := img.Partition(image.PartitionID{Topic: r.TopicID, Partition: r.PartitionID})
	return p != nil && hasEmptyISR(p)
}

func hasEmptyISR(p *image.Partition) bool { return len(p.ISR) == 0 }

// clusterMinimum is what the cluster's settings say about topics without a chosen minimum.
type clusterMinimum struct {
	isBuiltIn bool // nobody has chosen a value
	allowsOne bool // nobody can have asked for more
}

func readClusterMinimum(img *image.Image) clusterMinimum {
	stored := img.Configs(image.ResourceBroker, "")[keyMinISR]
	value, _ := strconv.Atoi(config.Trim(stored))
	least, _ := rulesOf(img).Bounds(policy.MinInSync)
	isBuiltIn := stored == meaning.BuiltInMinISR
	return clusterMinimum{isBuiltIn, (isBuiltIn || value == 1) && least < 2 && img.Features().ELR()}
}

// mayLower takes a small topic's own value, or "".
func (m clusterMinimum) mayLower(topic, stored string) bool {
	if config.HasOwnMinISR(topic) {
		return m.allowsOne && stored == meaning.BuiltInMinISR
	}
	return m.allowsOne && m.isBuiltIn && stored == ""
}

func (c *Core) adjustAllMinimums(img *image.Image) (recs []records.Versioned) {
	cluster := readClusterMinimum(img)
	for t := range img.Topics() {
		recs = append(recs, c.adjustMinimum(img, t, cluster)...)
	}
	return recs
}

// adjustMinimum lowers a topic's minimum once all its partitions are small, and restores it once none is.
func (c *Core) adjustMinimum(img *image.Image, t *image.Topic, cluster clusterMinimum) []records.Versioned {
	res := image.Resource{Type: image.ResourceTopic, Name: t.Name}
	stored := img.Configs(res.Type, res.Name)[keyMinISR]
	if stored == meaning.LoweredMinISR {
		var usual *string
		mayStay := cluster.mayLower(t.Name, "")
		if config.HasOwnMinISR(t.Name) {
			usual, mayStay = new(meaning.BuiltInMinISR), cluster.allowsOne
		}
		// A redirected move counts its earlier targets as old replicas, although they may be empty.
		if mayStay && (hasPartition(t, isSmall) || hasPartition(t, (*image.Partition).IsReassigning)) {
			return nil
		}
		return []records.Versioned{image.ConfigRecord(res, keyMinISR, usual)}
	}
	isLarge := func(p *image.Partition) bool { return !isSmall(p) }
	// During an outage, a minimum of 1 would let the first replica that returns commit alone.
	if !cluster.mayLower(t.Name, stored) || hasPartition(t, isLarge) || hasPartition(t, hasEmptyISR) {
		return nil
	}
	recs := []records.Versioned{image.ConfigRecord(res, keyMinISR, new(meaning.LoweredMinISR))}
	if !hasPartition(t, func(p *image.Partition) bool { return len(p.ELR) > 0 }) {
		return recs
	}
	// The ELR goes first, because these records need not become visible together.
	return append(clearELR(img, recs), recs...)
}

// isSmall reports whether a partition has too few replicas for the built-in minimum, apart from those being added.
func isSmall(p *image.Partition) bool { return len(p.Replicas)-len(p.Adding) < config.DefaultReplicas }

func hasPartition(t *image.Topic, matches func(*image.Partition) bool) bool {
	for _, p := range t.Partitions() {
		if matches(p) {
			return true
		}
	}
	return false
}

// lowerNewMinimum gives a small new topic its minimum, in its configs and in their records.
func lowerNewMinimum(
	img *image.Image, topic string, first *image.Partition, configs map[string]string, recs []records.Versioned,
) []records.Versioned {
	if !isSmall(first) || !readClusterMinimum(img).mayLower(topic, configs[keyMinISR]) {
		return recs
	}
	configs[keyMinISR] = meaning.LoweredMinISR
	res := image.Resource{Type: image.ResourceTopic, Name: topic}
	return append(recs, image.ConfigRecord(res, keyMinISR, new(meaning.LoweredMinISR)))
}

// isBuiltInMinimum reports whether the controller has stored a value. Clients did not set it.
func isBuiltInMinimum(key, value string) bool {
	return key == keyMinISR && (value == meaning.BuiltInMinISR || value == meaning.LoweredMinISR)
}
