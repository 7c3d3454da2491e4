package classic

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// current returns the sender of a request if it is a member that knows the current generation.
func (g *Group) current(id string, instance *string, generation int32) (*Member, *kerr.Error) {
	m, err := g.members.identify(id, instance)
	if err == nil && generation != g.generation {
		return nil, kerr.IllegalGeneration
	}
	return m, err
}

// Sync handles SyncGroup.
func (g *Group) Sync(s *Step, q *kmsg.SyncGroupRequest, w *Waiting) {
	m, err := g.current(q.MemberID, q.InstanceID, q.Generation)
	switch {
	case err != nil:
		s.failSync(w, err)
	case contradicts(q.ProtocolType, g.protocolType) || contradicts(q.Protocol, g.protocol):
		s.failSync(w, kerr.InconsistentGroupProtocol)
	case g.phase == assigning:
		g.markSynced(s, m)
		if m.sync = w; m == g.members.leader {
			g.storeAssignments(s, q.GroupAssignment)
		}
	case g.phase == stable:
		g.markSynced(s, m)
		s.answer(w, g.syncResponse(m))
	default:
		s.failSync(w, kerr.RebalanceInProgress)
	}
}

func contradicts(claimed, actual *string) bool {
	return claimed != nil && (actual == nil || *claimed != *actual)
}

// markSynced frees a member from the sync deadline, which ends with the last one.
func (g *Group) markSynced(s *Step, m *Member) {
	g.members.setOwesSync(m, false)
	if g.members.unsynced == 0 && (g.phase == assigning || g.phase == stable) {
		s.Timers.Cancel(g.timer(phaseDeadline, ""))
	}
}

// storeAssignments writes the leader's assignments. They take effect when the record is committed.
func (g *Group) storeAssignments(s *Step, assignments []kmsg.SyncGroupRequestGroupAssignment) {
	byID := make(map[string][]byte, min(len(assignments), g.Size()))
	for _, a := range assignments {
		byID[a.MemberID] = a.MemberAssignment
	}
	record := g.Stored()
	for i := range record.Members {
		stored := &record.Members[i]
		stored.Assignment = bytes.Clone(byID[stored.MemberID])
	}
	s.Record = record
	s.Then = func(s *Step, failed *kerr.Error) {
		switch {
		case g.phase != assigning || g.generation != record.Generation:
		case failed != nil:
			g.releaseSyncs(s, failed)
			g.rejoin(s, "the assignment could not be stored: "+failed.Message)
		default:
			stored := record.Members // still the members, in order: any change to them would have ended assigning
			for m := range g.members.all() {
				m.Assignment, stored = stored[0].Assignment, stored[1:]
			}
			g.releaseSyncs(s, nil)
			g.enter(s, stable)
			g.note(s, "generation %d is stable", g.generation)
		}
	}
}

// releaseSyncs responds to all held syncs when assigning ends, with the assignments unless failed is set.
func (g *Group) releaseSyncs(s *Step, failed *kerr.Error) {
	for m := range g.members.all() {
		switch {
		case m.sync == nil:
			continue
		case failed != nil:
			s.failSync(m.sync, failed)
		default:
			s.answer(m.sync, g.syncResponse(m))
		}
		m.sync = nil
		g.renewSession(s, m)
	}
}

func (g *Group) syncResponse(m *Member) *kmsg.SyncGroupResponse {
	return &kmsg.SyncGroupResponse{ProtocolType: g.protocolType, Protocol: g.protocol, MemberAssignment: m.Assignment}
}

func (s *Step) failSync(w *Waiting, err *kerr.Error) {
	s.answer(w, &kmsg.SyncGroupResponse{ErrorCode: err.Code, MemberAssignment: []byte{}})
}

// Heartbeat handles Heartbeat and returns the error of its response, if any.
func (g *Group) Heartbeat(s *Step, q *kmsg.HeartbeatRequest) *kerr.Error {
	m, err := g.current(q.MemberID, q.InstanceID, q.Generation)
	if err != nil {
		return err
	}
	g.renewSession(s, m)
	if g.State() == PreparingRebalance {
		return kerr.RebalanceInProgress
	}
	return nil
}

// CheckCommit returns the error that rejects an offset commit, or nil.
func (g *Group) CheckCommit(id string, instance *string, generation int32, transactional bool) *kerr.Error {
	anonymous := id == "" && instance == nil
	if generation < 0 && (g.phase == empty || anonymous && transactional) {
		return nil
	}
	_, err := g.current(id, instance, generation)
	if err == nil && g.phase == assigning && !transactional {
		return kerr.RebalanceInProgress
	}
	return err
}

// Committed renews the session of the member, if any, whose OffsetCommit was accepted.
func (g *Group) Committed(s *Step, id string) {
	if m := g.members.byID[id]; m != nil {
		g.renewSession(s, m)
	}
}
