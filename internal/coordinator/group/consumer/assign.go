package consumer

import (
	"slices"

	"weir/internal/base/hashorder"
	"weir/internal/coordinator/group/assignor"
	"weir/internal/protocol/uuid"
)

// targetsDue reports whether the targets are behind the group epoch and the assignment interval has passed.
func (g *Group) targetsDue(s *Step) bool {
	age := s.Now.UnixMilli() - g.AssignmentMs
	return g.AssignmentEpoch < g.Epoch && (g.AssignmentMs == 0 || age < 0 || age >= s.Settings.AssignmentInterval.Milliseconds())
}

// computeTargets runs the assignor and writes the targets that are new.
func (u *update) computeTargets() error {
	in := assignor.Group{Members: u.assignorMembers(), Homogeneous: u.homogeneous(), Partitions: u.s.countPartitions}
	targets, err := assignor.Assign(u.electAssignor(u.s.Config.Assignors[0]), &in)
	if err != nil {
		return err
	}
	for _, m := range in.Members {
		if had, stored := get(u.before.targets, m.ID); stored && had.Equal(targets[m.ID]) {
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

// assignorMembers lists the members in the order that assignors expect.
func (u *update) assignorMembers() []assignor.Member {
	members := make([]assignor.Member, 0, u.Size())
	var last *Member
	var topics []uuid.UUID
	add := func(m *Member) {
		// Most members have the same subscription, and share one list.
		if last == nil || m.regex() != last.regex() || !slices.Equal(m.Topics, last.Topics) {
			last, topics = m, u.s.assignorTopics(u.subscription(m))
		}
		members = append(members, assignor.Member{ID: m.ID, InstanceID: m.InstanceID, Topics: topics, Had: u.Target(m.ID)})
	}
	sender := u.next // has the names in the request's order, which its record loses
	joined := u.before.Member(sender.ID) == nil
	for id, m := range all(u.members) {
		if id != sender.ID {
			add(m)
		} else if !joined {
			add(&sender)
		}
	}
	replaced := 0
	if joined {
		add(&sender)
		replaced = u.before.Size() + 1 - u.Size()
	}
	return assignor.Members(members, joined, replaced)
}

// assignorTopics returns the ids of the topics that exist, in the order that assignors expect.
func (s *Step) assignorTopics(names []string) []uuid.UUID {
	ids := make([]uuid.UUID, 0, len(names))
	for _, name := range assignor.Names(slices.Clone(names)) {
		if t, ok := s.Image.Topic(name); ok {
			ids = append(ids, t.ID)
		}
	}
	return assignor.Topics(ids, len(names))
}

func (s *Step) countPartitions(id uuid.UUID) int32 {
	t, _ := s.Image.TopicByID(id)
	return int32(t.NumPartitions())
}

// homogeneous reports whether all members have the same names and no pattern, or the same pattern and no names.
func (g *Group) homogeneous() bool {
	namers := g.Size()
	for _, users := range all(g.patterns) {
		if users != g.Size() {
			return false
		}
		namers = 0
	}
	for _, n := range all(g.names) {
		if n.byName != 0 && n.byName != namers {
			return false
		}
	}
	return true
}

// electAssignor returns the assignor that most members prefer. A tie is broken in hash order.
func (g *Group) electAssignor(fallback string) string {
	winner, most := fallback, 0
	for _, name := range hashorder.Map(keys(g.assignors), 0, hashorder.String) {
		if votes, _ := get(g.assignors, name); votes > most {
			winner, most = name, votes
		}
	}
	return winner
}
