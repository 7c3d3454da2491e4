package controller

import (
	"maps"
	"slices"

	"weir/internal/base/meaning"
	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/metadata/policy"
	"weir/internal/protocol/records"
)

// The built-in min.insync.replicas is 2, but 1 for a topic with fewer than three replicas. The controller stores both,
// so that Apache Kafka's nodes apply them too. Their spelling tells them from values that somebody has chosen.

// safeReplicas is the fewest replicas with which a partition can lose one and still have the built-in minimum.
const safeReplicas = 3

// WithMinimums adds to the records of a step those that keep the built-in minimum in step with them.
func (c *Core) WithMinimums(img *image.Image, recs []records.Versioned) []records.Versioned {
	names, affectsAll := listAffectedMinimums(img, recs)
	if len(names) == 0 && !affectsAll {
		return recs
	}
	d := image.NewDelta(img)
	for _, v := range recs {
		if d.Replay(v) != nil {
			return recs // the caller checks them, and refuses the request
		}
	}
	after := d.Image()
	if affectsAll {
		return append(recs, c.adjustAllMinimums(after)...)
	}
	isBuiltIn := hasBuiltInMinimum(after)
	for _, name := range names {
		if t, exists := after.Topic(name); exists {
			recs = append(recs, c.adjustMinimum(after, t, isBuiltIn)...)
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
			if r.Replicas == nil && r.AddingReplicas == nil && r.RemovingReplicas == nil {
				continue
			}
			if t, exists := img.TopicByID(r.TopicID); exists {
				affected[t.Name] = true
			}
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

// hasBuiltInMinimum reports whether nobody has chosen the cluster's minimum, or demanded one with a rule.
func hasBuiltInMinimum(img *image.Image) bool {
	stored := img.Configs(image.ResourceBroker, "")[keyMinISR]
	if stored != meaning.BuiltInMinISR {
		return false
	}
	least, _ := rulesOf(img).Bounds(policy.MinInSync)
	return least < 2
}

func (c *Core) adjustAllMinimums(img *image.Image) (recs []records.Versioned) {
	isBuiltIn := hasBuiltInMinimum(img)
	for t := range img.Topics() {
		recs = append(recs, c.adjustMinimum(img, t, isBuiltIn)...)
	}
	return recs
}

// adjustMinimum lowers a topic's minimum once all its partitions are small, and restores it once none is.
func (c *Core) adjustMinimum(img *image.Image, t *image.Topic, isBuiltIn bool) []records.Versioned {
	res := image.Resource{Type: image.ResourceTopic, Name: t.Name}
	stored := img.Configs(res.Type, res.Name)[keyMinISR]
	if stored == meaning.LoweredMinISR {
		var usual *string
		if config.HasOwnMinISR(t.Name) {
			usual, isBuiltIn = new(meaning.BuiltInMinISR), true
		}
		// A redirected move counts its earlier targets as old replicas, although they may be empty.
		if isBuiltIn && (hasPartition(t, isSmall) || hasPartition(t, (*image.Partition).IsReassigning)) {
			return nil
		}
		return []records.Versioned{image.ConfigRecord(res, keyMinISR, usual)}
	}
	isLarge := func(p *image.Partition) bool { return !isSmall(p) }
	if !mayLowerMinimum(t.Name, stored, isBuiltIn) || hasPartition(t, isLarge) {
		return nil
	}
	recs := []records.Versioned{image.ConfigRecord(res, keyMinISR, new(meaning.LoweredMinISR))}
	c.dropWitnessesOfOldMinISR(img, recs)
	if !hasPartition(t, func(p *image.Partition) bool { return len(p.ELR) > 0 }) {
		return recs
	}
	// The ELR goes first, because these records need not become visible together.
	return append(clearELR(img, recs), recs...)
}

// mayLowerMinimum takes the topic's own value, or "", and the result of hasBuiltInMinimum.
func mayLowerMinimum(topic, stored string, isBuiltIn bool) bool {
	if config.HasOwnMinISR(topic) {
		return stored == meaning.BuiltInMinISR
	}
	return stored == "" && isBuiltIn
}

// isSmall reports whether a partition has too few replicas for the built-in minimum, apart from those being added.
func isSmall(p *image.Partition) bool { return len(p.Replicas)-len(p.Adding) < safeReplicas }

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
	if !isSmall(first) || !mayLowerMinimum(topic, configs[keyMinISR], hasBuiltInMinimum(img)) {
		return recs
	}
	configs[keyMinISR] = meaning.LoweredMinISR
	res := image.Resource{Type: image.ResourceTopic, Name: topic}
	return append(recs, image.ConfigRecord(res, keyMinISR, new(meaning.LoweredMinISR)))
}

// isBuiltInMinimum reports whether the controller has stored a value. Clients did not set it, and cannot remove it.
func isBuiltInMinimum(key, value string) bool {
	return key == keyMinISR && (value == meaning.BuiltInMinISR || value == meaning.LoweredMinISR)
}
