package consumer

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/base/sorted"
	"weir/internal/coordinator/group/classic"
	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
)

// Upgrade writes the consumer group that continues a classic group with members, and returns it. It does not change old.
func Upgrade(s *Step, old *classic.Group) (*Group, *Error) {
	switch {
	case !s.Config.Upgrade:
		return nil, refuseUpgrade(old, "online upgrade is disabled")
	case old.ProtocolType() != classic.Consumer:
		return nil, refuseUpgrade(old, "the group does not use the consumer embedded protocol")
	case old.Size() > s.Config.MaxSize:
		return nil, refuseUpgrade(old, "the group size exceeds the consumer group maximum size")
	case old.Protocol() == nil:
		s.note("group %s: cannot upgrade before the classic group has chosen a protocol", old.ID)
		return nil, &Error{Kind: kerr.UnknownServerError}
	}
	epoch, taken := old.Generation(), Owned{}
	next := New(old.ID) // only collects the members; the draft builds the group from their records
	for _, c := range old.Members() {
		var sub records.ConsumerProtocolSubscription
		var given records.ConsumerProtocolAssignment
		switch {
		case !readEmbedded(c.Metadata(*old.Protocol()), &sub), len(c.Assignment) > 0 && !readEmbedded(c.Assignment, &given):
			s.note("group %s: cannot upgrade because the subscription or assignment of member %s is unreadable", old.ID, c.ID)
			return nil, refuseUpgrade(old, "the embedded consumer protocol is malformed")
		case len(given.UserData) > 0:
			return nil, refuseUpgrade(old, "an unsupported custom assignor is in use. "+
				"Please refer to the documentation or switch to a default assignor before re-attempting the upgrade")
		}
		m := newMember(c.ID)
		m.InstanceID, m.ClientID, m.ClientHost, m.RebalanceTimeout = c.InstanceID, c.ClientID, c.ClientHost, c.RebalanceTimeout
		m.Classic, m.Epoch, m.PreviousEpoch = classicMetadata(c.SessionTimeout, c.Protocols), epoch, epoch
		m.Assigned = taken.claim(s.Image, &given, epoch)
		m.readSubscription(&sub)
		next.members = next.members.Set(m.ID, m)
	}

	d, order := draft{New(old.ID), s}, sorted.Keys(next.members)
	for _, id := range order {
		d.apply(next.Member(id).metadataRecord(d.ID))
	}
	// An unfinished rebalance leaves assignments that may not fit the members. Without a hash, the topic check raises the epoch.
	var hash int64
	if old.State() == classic.Stable {
		hash = s.Hashes.Sum(s.Image, d.names.Names())
	}
	d.apply(epochRecord(d.ID, epoch, hash))
	for _, id := range order {
		d.apply(targetRecord(d.ID, id, next.Member(id).Assigned.assignment()))
	}
	d.apply(targetEpochRecord(d.ID, epoch, 0))
	for _, id := range order {
		d.apply(next.Member(id).currentRecord(d.ID))
	}
	for id, m := range sorted.All(d.members) {
		s.setTimer(MemberSession, d.Group, id, ms(m.Classic.SessionTimeoutMs))
	}
	s.note("group %s: upgrading to a consumer group at epoch %d", d.ID, epoch)
	return d.Group, nil
}

// claim adds the existing partitions of a leader's assignment to o, and returns those that were not in it yet.
func (o Owned) claim(img *image.Image, given *records.ConsumerProtocolAssignment, epoch int32) Owned {
	added := Owned{}
	for _, row := range given.AssignedPartitions {
		t, exists := img.Topic(row.Topic)
		for _, p := range row.Partitions {
			if exists && p >= 0 && int(p) < t.NumPartitions() && !o.has(t.ID, p) {
				o.add(t.ID, p, epoch)
				added.add(t.ID, p, epoch)
			}
		}
	}
	return added
}

func refuseUpgrade(old *classic.Group, obstacle string) *Error {
	return refuse(kerr.GroupIDNotFound, "Cannot upgrade classic group %s to consumer group because %s.", old.ID, obstacle)
}
