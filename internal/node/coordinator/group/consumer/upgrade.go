package consumer

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/metadata/image"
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
	}
	c := conversion{s: s, old: old, taken: Owned{}}
	if err := c.readMembers(); err != nil {
		return nil, err
	}

	d, generation := draft{New(old.ID), s}, old.Generation()
	for _, m := range c.members {
		d.apply(m.metadataRecord(d.ID))
	}
	epoch, topics := generation, d.names.Names()
	if !c.isSettled(topics) {
		epoch++
	}
	d.apply(epochRecord(d.ID, epoch, s.Hashes.Sum(s.Image, topics)))
	for _, m := range c.members {
		d.apply(targetRecord(d.ID, m.ID, m.Assigned.assignment()))
	}
	d.apply(targetEpochRecord(d.ID, generation, 0))
	for _, m := range c.members {
		d.apply(m.currentRecord(d.ID))
		s.setTimer(MemberSession, d.Group, m.ID, ms(m.Classic.SessionTimeoutMs))
	}
	s.note("group %s: upgrading to a consumer group at epoch %d", d.ID, epoch)
	return d.Group, nil
}

// conversion turns the members of a classic group into those of a consumer group, in which a partition has one holder.
type conversion struct {
	s       *Step
	old     *classic.Group
	members []*Member // by id
	taken   Owned
	// isDisputed is set if a member may be reading a partition that it is not assigned.
	isDisputed bool
}

func (c *conversion) readMembers() *Error {
	var reports []report
	for _, from := range c.old.Members() {
		m, owned, err := c.readMember(from)
		if err != nil {
			return err
		}
		c.members, reports = append(c.members, m), append(reports, owned)
	}
	// A cooperative rebalance leaves a partition out of all assignments while its owner gives it up. The assignments go
	// first, because they are newer than the reports.
	for i, m := range c.members {
		m.Revoking = Owned{}
		for _, row := range reports[i] {
			topic, _ := c.s.Image.TopicByID(row.TopicID)
			c.claim(m.Revoking, topic, row.Partitions)
		}
		if len(m.Revoking) > 0 {
			m.State, c.isDisputed = Unrevoked, true
		}
	}
	slices.SortFunc(c.members, func(a, b *Member) int { return strings.Compare(a.ID, b.ID) })
	return nil
}

// readMember returns a member with its last assignment, and the partitions that it owned when it last joined.
func (c *conversion) readMember(from *classic.Member) (*Member, report, *Error) {
	var sub records.ConsumerProtocolSubscription
	var given records.ConsumerProtocolAssignment
	protocols := moveToFront(from.Protocols, c.old.Protocol())
	hasSubscription := len(protocols) > 0 && readEmbedded(protocols[0].Metadata, &sub)
	hasAssignment := len(from.Assignment) == 0 || readEmbedded(from.Assignment, &given)
	switch {
	case !hasSubscription || !hasAssignment:
		const unreadable = "group %s: cannot upgrade because the subscription or assignment of member %s is unreadable"
		c.s.note(unreadable, c.old.ID, from.ID)
		return nil, nil, refuseUpgrade(c.old, "the embedded consumer protocol is malformed")
	case len(given.UserData) > 0:
		return nil, nil, refuseUpgrade(c.old, "an unsupported custom assignor is in use. "+
			"Please refer to the documentation or switch to a default assignor before re-attempting the upgrade")
	}
	m := newMember(from.ID)
	m.InstanceID, m.ClientID, m.ClientHost = from.InstanceID, from.ClientID, from.ClientHost
	m.RebalanceTimeout, m.Classic = from.RebalanceTimeout, classicMetadata(from.SessionTimeout, protocols)
	m.Epoch, m.PreviousEpoch, m.Assigned = c.old.Generation(), c.old.Generation(), Owned{}
	m.readSubscription(&sub)
	for _, row := range given.AssignedPartitions {
		if topic, exists := c.s.Image.Topic(row.Topic); exists {
			hasRival := c.claim(m.Assigned, topic, row.Partitions)
			c.isDisputed = c.isDisputed || hasRival
		}
	}
	return m, ownedIn(c.s.Image, &sub), nil
}

// moveToFront puts the chosen protocol first, if there is one and the member offers it. The member names it in its
// SyncGroup, which a consumer group compares with the first one.
func moveToFront(protocols []classic.Protocol, chosen *string) []classic.Protocol {
	i := slices.IndexFunc(protocols, func(p classic.Protocol) bool { return chosen != nil && p.Name == *chosen })
	if i < 0 {
		return protocols
	}
	return slices.Concat(protocols[i:i+1], protocols[:i], protocols[i+1:])
}

// claim adds the partitions that exist and are still free to a member's. It reports whether others have any of them.
func (c *conversion) claim(own Owned, topic *image.Topic, partitions []int32) (hasRival bool) {
	for _, p := range partitions {
		switch {
		case p < 0 || int(p) >= topic.NumPartitions():
		case c.taken.has(topic.ID, p):
			hasRival = hasRival || !own.has(topic.ID, p)
		default:
			c.taken.add(topic.ID, p, c.old.Generation())
			own.add(topic.ID, p, c.old.Generation())
		}
	}
	return hasRival
}

// isSettled reports whether the last assignments can serve as targets for the subscribed topics.
func (c *conversion) isSettled(topics []string) bool {
	lacksOwner := func(name string) bool {
		topic, exists := c.s.Image.Topic(name)
		return exists && len(c.taken[topic.ID]) < topic.NumPartitions()
	}
	return c.old.State() == classic.Stable && !c.isDisputed && !slices.ContainsFunc(topics, lacksOwner)
}

func refuseUpgrade(old *classic.Group, obstacle string) *Error {
	return refuse(kerr.GroupIDNotFound, "Cannot upgrade classic group %s to consumer group because %s.", old.ID, obstacle)
}
