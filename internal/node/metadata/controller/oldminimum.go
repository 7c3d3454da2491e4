package controller

import (
	"strconv"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
)

// Apache Kafka and releases up to 0.8 stored min.insync.replicas=1 for every new cluster whose files had no value. With
// it, one lost disk can lose acknowledged records. The stored value does not show whether anybody chose it, so it
// counts as that old default unless there is a sign of a choice: a line in a node's file, a rule for topics, or the
// mark that this file stores. The controller replaces the old default with the built-in minimum, and then stores the
// mark too, so that it does so only once.

// UnsetMinimumFeature is listed by the registration of a node whose file does not set min.insync.replicas. It is never
// finalized.
func UnsetMinimumFeature() image.FeatureRange {
	return image.FeatureRange{Name: meaning.FeatureUnsetMinimum, Max: 1}
}

// settledMinimumOwner is a broker that cannot exist, so that no node takes the mark for one of its settings.
func settledMinimumOwner() image.Resource {
	return image.Resource{Type: image.ResourceBroker, Name: strconv.Itoa(meaning.GrowingBroker)}
}

func settleMinimum() records.Versioned {
	return image.ConfigRecord(settledMinimumOwner(), meaning.SettledMinISR, new("true"))
}

func isMinimumSettled(img *image.Image) bool {
	owner := settledMinimumOwner()
	return img.Configs(owner.Type, owner.Name)[meaning.SettledMinISR] != ""
}

func isOne(stored string) bool {
	n, err := strconv.Atoi(config.Trim(stored))
	return err == nil && n == 1
}

// markChosenMinimum adds the mark to the records of a request that sets the cluster's minimum to 1.
func markChosenMinimum(img *image.Image, recs []records.Versioned) []records.Versioned {
	for _, v := range recs {
		r, isConfig := v.Record.(*records.ConfigRecord)
		isOfCluster := isConfig && r.ResourceType == image.ResourceBroker && r.ResourceName == ""
		if isOfCluster && r.Name == keyMinISR && r.Value != nil && isOne(*r.Value) && !isMinimumSettled(img) {
			return append(recs, settleMinimum())
		}
	}
	return recs
}

// hasOldMinimum reports whether the cluster has a minimum of 1 that nobody is known to have chosen. Without the ELR,
// no format stores one.
func hasOldMinimum(img *image.Image, voters []int32) bool {
	stored := img.Configs(image.ResourceBroker, "")[keyMinISR]
	if !isOne(stored) || isMinimumSettled(img) || !img.Features().ELR() {
		return false
	}
	// One kind of rule would forbid the minimum of small topics, and the other that of the large ones.
	least, most := rulesOf(img).Bounds(policy.MinInSync)
	return least < 2 && most > 1 && len(img.ListLacking(meaning.FeatureUnsetMinimum, voters)) == 0
}

// replaceOldMinimum gives a cluster with the old default the built-in minimum, at a moment when that stops no write.
//
// A topic with a partition of one or two replicas keeps 1. For any other topic that inherits the value, each partition
// must have three replicas in sync. It then has one to spare, and no ELR that was chosen under the old minimum. So
// unlike a request, this clears no ELR, and a partition of another topic keeps the one that it needs for a leader.
func replaceOldMinimum(img *image.Image, voters []int32) (recs []records.Versioned) {
	if !hasOldMinimum(img, voters) || img.NumBrokers() < config.DefaultReplicas {
		return nil // with fewer brokers, the built-in minimum is 1 too
	}
	lacksSpare := func(p *image.Partition) bool { return len(p.ISR) < config.DefaultReplicas }
	for t := range img.Topics() {
		res := image.Resource{Type: image.ResourceTopic, Name: t.Name}
		switch {
		case img.Configs(res.Type, res.Name)[keyMinISR] != "":
		case hasPartition(t, isSmall):
			recs = append(recs, image.ConfigRecord(res, keyMinISR, new(meaning.LoweredMinISR)))
		case hasPartition(t, lacksSpare):
			return nil
		}
	}
	// The small topics go first, because these records need not become visible together.
	cluster := image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, keyMinISR, new(meaning.BuiltInMinISR))
	return append(recs, cluster, settleMinimum())
}

// mayReplaceMinimum reports whether this controller's own file leaves the minimum to the default.
func (c *Core) mayReplaceMinimum() bool { return c.o.BootstrapMinISR != "" }

// tendMinimum adds what replaceOldMinimum decides to the result of a tick.
func (c *Core) tendMinimum(s Step, d *image.Delta, res *Result) {
	if !c.mayReplaceMinimum() {
		return
	}
	recs := replaceOldMinimum(d.Image(), s.Quorum.Voters)
	if len(recs) == 0 {
		return
	}
	res.Records = replay(d, res.Records, recs)
	res.Notes = append(res.Notes, "the cluster's min.insync.replicas was 1, the default of its format, and is now 2 "+
		"for topics with three replicas or more; weir cluster set min.insync.replicas=1 sets it back permanently")
}
