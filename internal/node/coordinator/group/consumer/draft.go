package consumer

import (
	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/records"
)

// draft is a group in the middle of an event. Records are applied as they are written, so each rule reads the result of the
// rules before it, and nothing has to be undone if the event fails.
type draft struct {
	*Group
	s *Step
}

func (d *draft) apply(r Record) {
	d.s.write(r)
	d.Group = Apply(d.Group, &r)
}

func (d *draft) deleteMember(id string) {
	for _, kind := range []Kind{KindCurrent, KindTargetMember, KindMember} {
		d.apply(Record{Kind: kind, Group: d.ID, Of: id})
	}
}

// deleteIfUnused deletes a pattern that a member has just given up, if that was its last user.
func (d *draft) deleteIfUnused(pattern string) {
	if pattern != "" && !d.UsesPattern(pattern) {
		d.apply(Record{Kind: KindRegex, Group: d.ID, Of: pattern})
	}
}

// raiseEpoch starts the next group epoch if the event gives a reason for one or the subscribed topics have changed.
// It reports whether it did.
func (d *draft) raiseEpoch(reason string) bool {
	topics := d.names.Names()
	hash := d.s.Hashes.Sum(d.s.Image, topics)
	if reason == "" {
		if hash == d.MetadataHash {
			return false
		}
		reason = "the subscribed topics changed"
	}
	d.apply(epochRecord(d.ID, d.Epoch+1, hash))
	d.s.note("group %s: epoch %d: %s", d.ID, d.Epoch, reason)
	d.s.Notices = append(d.s.Notices, notice.New(notice.GroupRebalancing, d.ID, "epoch", d.Epoch, "cause", reason))
	if why := ExplainIdle(d.s.Image, topics, d.Size()); why != "" {
		d.s.note("group %s: %s", d.ID, why)
	}
	return true
}

// checkTopics completes a topic check if one is due, or if the request gives a reason for a new epoch.
func (d *draft) checkTopics(soft *Soft, reason string) {
	if reason == "" && soft.checked > 0 && d.Epoch >= soft.checked && soft.topicsAt == d.s.TopicsAt {
		return
	}
	if d.raiseEpoch(reason) {
		d.s.Rebalances++
	}
	soft.checked, soft.topicsAt = d.Epoch, d.s.TopicsAt
	if d.oldMetadata {
		d.apply(Record{Kind: KindPartitionMetadata, Group: d.ID})
	}
}

func epochRecord(group string, epoch int32, hash int64) Record {
	v := records.NewConsumerGroupMetadataValue()
	v.Epoch, v.MetadataHash = epoch, hash
	return Record{Kind: KindGroup, Group: group, Value: &v}
}

func targetEpochRecord(group string, epoch int32, atMs int64) Record {
	v := records.NewConsumerGroupTargetAssignmentMetadataValue()
	v.AssignmentEpoch, v.AssignmentTimestamp = epoch, atMs
	return Record{Kind: KindTarget, Group: group, Value: &v}
}
