package groups

import (
	"slices"
	"sync"

	"weir/internal/ops/console/ui"
)

const (
	maxHistories = 32
	maxSamples   = 450 // 15 minutes
)

type groupLag struct {
	id     string
	points []ui.Point
}

// history holds the lag of the groups that were viewed last. Only the loads of a group's page add to it.
type history struct {
	mu     sync.Mutex
	groups []groupLag // the one viewed last comes last
}

// add returns the group's samples, including the new ones.
func (h *history) add(id string, samples ...ui.Point) []ui.Point {
	h.mu.Lock()
	defer h.mu.Unlock()
	var points []ui.Point
	if i := slices.IndexFunc(h.groups, func(s groupLag) bool { return s.id == id }); i >= 0 {
		points = h.groups[i].points
		h.groups = slices.Delete(h.groups, i, i+1)
	} else if len(h.groups) == maxHistories {
		h.groups = slices.Delete(h.groups, 0, 1)
	}
	points = slices.Concat(points, samples)
	points = points[max(0, len(points)-maxSamples):]
	for len(points) > 0 && points[len(points)-1].At.Sub(points[0].At) > maxSamples*refresh {
		points = points[1:]
	}
	h.groups = append(h.groups, groupLag{id: id, points: points})
	return points
}
