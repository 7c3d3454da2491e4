package streams

import "github.com/twmb/franz-go/pkg/kerr"

// CheckCommit decides whether a request may commit offsets. If it comes with an old epoch, mayCommit must hold for each
// partition; otherwise mayCommit is nil.
func (g *Group) CheckCommit(
	id string, instance *string, epoch int32, transactional bool, version int16,
) (mayCommit func(topic string, partition int32) bool, err *kerr.Error) {
	m := g.member(id)
	switch {
	case epoch < 0 && g.Size() == 0, transactional && epoch == -1 && id == "" && instance == nil:
		return nil, nil
	case m == nil:
		return nil, kerr.UnknownMemberID
	case !transactional && version < 9:
		return nil, kerr.UnsupportedVersion
	case epoch == m.epoch:
		return nil, nil
	case epoch > m.epoch:
		return nil, kerr.StaleMemberEpoch
	}
	return func(topic string, partition int32) bool {
		subtopology, read := g.reader(topic)
		wanted := task{subtopology: subtopology, partition: partition, role: active}
		t, held := m.assigned.find(wanted)
		if !held {
			t, held = m.revoking.find(wanted)
		}
		return read && held && t.granted <= epoch
	}, nil
}

// CheckFetch decides whether a request may read the group's offsets.
func (g *Group) CheckFetch(id *string, epoch int32) *kerr.Error {
	switch {
	case id == nil && epoch < 0:
		return nil
	case id == nil || g.member(*id) == nil:
		return kerr.UnknownMemberID
	case epoch != g.member(*id).epoch:
		return kerr.StaleMemberEpoch
	}
	return nil
}
