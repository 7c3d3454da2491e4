package consumer

import (
	"slices"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/group/assignor"
	"weir/internal/node/coordinator/group/subscription"
	"weir/internal/node/metadata/image"
)

// targetsDue reports whether the targets are behind the group epoch and the assignment interval has passed.
func (g *Group) targetsDue(s *Step) bool {
	age := s.Now.UnixMilli() - g.AssignmentMs
	return g.AssignmentEpoch < g.Epoch && (g.AssignmentMs == 0 || age < 0 || age >= s.Settings.AssignmentInterval.Milliseconds())
}

// computeTargets runs the assignor and writes the targets that are new.
func (u *update) computeTargets() error {
	in := assignor.Group{Members: u.assignorMembers(), Partitions: u.s.countPartitions}
	targets, err := assignor.Assign(u.electAssignor(u.s.Config.Assignors), &in)
	if err != nil {
		return err
	}
	for _, m := range in.Members {
		if had, stored := u.targets.Get(m.ID); stored && had.Equal(targets[m.ID]) {
			continue
		}
		if r := targetRecord(u.ID, m.ID, targets[m.ID]); m.ID == u.next.ID {
			u.apply(r)
		} else {
			u.s.write(r) // later rules read only the sender's target
		}
	}
	u.apply(targetEpochRecord(u.ID, u.Epoch, u.s.Now.UnixMilli()))
	return nil
}

func (u *update) assignorMembers() []assignor.Member {
	members := make([]assignor.Member, 0, u.Size()+1)
	lists := map[[2]*string][]uuid.UUID{}
	for id, m := range sorted.All(u.members) {
		named, matched := u.topicsOf(m)
		key := [2]*string{subscription.Identity(named), subscription.Identity(matched)}
		if lists[key] == nil {
			lists[key] = TopicIDs(u.s.Image, subscription.Sorted(slices.Concat(named, matched)))
		}
		members = append(members, assignor.Member{ID: id, InstanceID: m.InstanceID, Topics: lists[key], Had: u.Target(id)})
	}
	if u.Member(u.next.ID) == nil { // it says nothing that needs a member record
		members = append(members, assignor.Member{ID: u.next.ID})
	}
	return members
}

// TopicIDs returns the ids of the topics that exist. It is never nil.
func TopicIDs(img *image.Image, names []string) []uuid.UUID {
	ids := make([]uuid.UUID, 0, len(names))
	for _, name := range names {
		if t, ok := img.Topic(name); ok {
			ids = append(ids, t.ID)
		}
	}
	return ids
}

func (s *Step) countPartitions(id uuid.UUID) int32 {
	t, _ := s.Image.TopicByID(id)
	return int32(t.NumPartitions())
}

// assignorChanged reports whether the update has made the group prefer another assignor.
func (u *update) assignorChanged() bool {
	return u.electAssignor(u.s.Config.Assignors) != u.before.electAssignor(u.s.Config.Assignors)
}

// electAssignor returns the configured assignor that most members prefer, and the earlier one of equals. Members may
// have chosen others under another coordinator.
func (g *Group) electAssignor(configured []string) string {
	return slices.MaxFunc(configured, func(a, b string) int {
		votesForA, _ := g.assignors.Get(a)
		votesForB, _ := g.assignors.Get(b)
		return votesForA - votesForB
	})
}
