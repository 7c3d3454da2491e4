package streams

import (
	"weir/internal/common/base/notice"
	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
)

// Load starts the timers of a group that this node has begun to coordinate.
func (g *Group) Load(s *Step) {
	d := draft{g, s}
	for id, m := range sorted.All(g.members) {
		d.setTimer(Session, id, s.Settings.Session)
		if m.phase == unrevoked {
			d.startRevocationTimer(m)
		}
	}
}

// Leave handles a valid StreamsGroupHeartbeat with a negative epoch.
func (g *Group) Leave(s *Step, q *request) (*response, *Error) {
	m, err := g.sender(q)
	if err != nil {
		return nil, err
	}
	d := draft{g, s}
	d.noteShutdown(q)
	if q.MemberEpoch == staticLeaveEpoch {
		d.suspend(m)
	} else {
		d.remove(m.id, "left")
	}
	return newResponse(q, q.MemberEpoch), nil
}

// Due handles an expired timer.
func (g *Group) Due(s *Step, t Timer) {
	d := draft{g, s}
	switch m := g.member(t.Member); {
	case t.Kind == InitialDelay && g.Size() > 0 && g.topology != nil:
		if layout := s.resolve(g.topology); layout.err == nil { // heartbeats report the error
			d.updateEpoch(layout, "")
			d.updateTargets(layout)
		}
	case m == nil:
		s.Soft.setProgress(t.Member, progress{}) // its join could not be stored
	case t.Kind == Session:
		d.report(notice.GroupMemberExpired, "member", m.id, "client_id", m.meta.ClientID, "host", m.meta.ClientHost)
		d.remove(m.id, "did not send a heartbeat in time")
	case t.Kind == Revocation && m.phase == unrevoked:
		d.report(notice.GroupMemberSlow, "cause", "it did not revoke its tasks in time", "member", m.id, "client_id", m.meta.ClientID, "host", m.meta.ClientHost)
		d.remove(m.id, "did not revoke its tasks in time")
	}
}

func (d *draft) deleteMember(id string) {
	for _, kind := range []Kind{KindCurrent, KindTargetMember, KindMember} {
		d.write(kind, id, nil)
	}
	d.s.Soft.setProgress(id, progress{})
}

func (d *draft) remove(id, why string) {
	d.deleteMember(id)
	d.raiseEpoch(*d.meta, "member "+id+" "+why)
	if d.Size() == 0 { // there is nothing to assign, and the next member need not wait for the assignment interval
		d.write(KindTarget, "", &records.StreamsGroupTargetAssignmentMetadataValue{AssignmentEpoch: d.meta.Epoch})
	}
	d.s.Timers.Cancel(Timer{Session, d.ID, id})
	d.s.Timers.Cancel(Timer{Revocation, d.ID, id})
}
