package streams

import (
	"slices"

	"weir/internal/common/base/sorted"
)

// reconcile takes a member one step towards its target: first it gives up what lies outside, then it is granted what is free.
func (d *draft) reconcile(id string, owned report) {
	old := d.member(id)
	if old.phase == stable && old.epoch == d.assignmentEpoch || old.phase == unrevoked && owned.mayOwn(old.revoking.has) {
		return
	}
	m, target := *old, d.target(id)
	kept, lost := old.assigned.split(target)
	if len(lost) > 0 && owned.mayOwn(lost.has) {
		if old.phase == unrevoked {
			m.epoch++ // the target has changed again during a revocation
		}
		m.phase, m.assigned, m.revoking = unrevoked, kept, lost
		d.startRevocationTimer(&m)
	} else {
		m.phase, m.epoch, m.revoking = stable, d.assignmentEpoch, nil
		_, wanted := target.split(kept)
		for _, t := range wanted {
			if d.blocked(t, old) {
				m.phase = unreleased
				continue
			}
			if t.role == active {
				t.granted = m.epoch
			}
			kept = append(kept, t)
		}
		m.assigned = newTasks(kept)
	}
	if m.phase != old.phase || m.epoch != old.epoch || !slices.Equal(m.assigned, old.assigned) {
		m.previousEpoch = old.epoch
		d.write(KindCurrent, id, m.currentValue())
	}
}

// blocked reports whether another member holds a copy of t that m's must not run beside.
func (g *Group) blocked(t task, m *member) bool {
	for h := range sorted.From(g.holdings, holding{subtopology: t.subtopology, partition: t.partition}) {
		if h.subtopology != t.subtopology || h.partition != t.partition {
			break
		}
		if h.member != m.id && (h.role == active && t.role == active || g.member(h.member).meta.ProcessID == m.meta.ProcessID) {
			return true
		}
	}
	return false
}
