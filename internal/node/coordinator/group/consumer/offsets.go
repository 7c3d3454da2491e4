package consumer

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/uuid"
)

// PartitionCheck decides whether an offset of a partition may be committed.
type PartitionCheck func(topic uuid.UUID, partition int32) *kerr.Error

// Any is the PartitionCheck that accepts every partition.
func Any(uuid.UUID, int32) *kerr.Error { return nil }

// CheckCommit decides whether a request may commit offsets, and returns the check for each of its partitions.
func (g *Group) CheckCommit(id string, instance *string, epoch int32, transactional bool, version int16) (PartitionCheck, *kerr.Error) {
	switch m := g.Member(id); {
	case epoch < 0 && g.Size() == 0, transactional && epoch == -1 && id == "" && instance == nil:
		return Any, nil
	case m == nil:
		return nil, kerr.UnknownMemberID
	case !transactional && version < 9 && m.Classic == nil:
		return nil, kerr.UnsupportedVersion
	case epoch == m.Epoch:
		return Any, nil
	case epoch > m.Epoch:
		return nil, m.staleError()
	default:
		return func(topic uuid.UUID, p int32) *kerr.Error {
			for _, held := range []Owned{m.Assigned, m.Revoking} {
				if granted, ok := held[topic][p]; ok && granted <= epoch {
					return nil
				}
			}
			return m.staleError()
		}, nil
	}
}

// CheckFetch decides whether a request may read the group's offsets.
func (g *Group) CheckFetch(id *string, epoch int32) *kerr.Error {
	if id == nil {
		if epoch < 0 {
			return nil
		}
		return kerr.UnknownServerError
	}
	switch m := g.Member(*id); {
	case m == nil:
		return kerr.UnknownMemberID
	case epoch != m.Epoch:
		return m.staleError()
	}
	return nil
}

// staleError returns the error for a wrong epoch in the member's protocol.
func (m *Member) staleError() *kerr.Error {
	if m.Classic != nil {
		return kerr.IllegalGeneration
	}
	return kerr.StaleMemberEpoch
}
