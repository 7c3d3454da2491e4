package groups

import "weir/internal/coordinator/group"

// reconcileOffsets lowers the offsets that point into the lost tail of a log.
func (g *Groups) reconcileOffsets() {
	g.rt.SubmitActive("reconcile offsets", func(m *member, v groupView) (groupResult, error) {
		return g.decide(m, v, func(s group.Step) group.Result {
			r, again := s.Reconcile(g.reconciler.End)
			if again {
				g.reconciler.Retry()
			}
			return r
		})
	}, g.reconciler.Retry)
}
