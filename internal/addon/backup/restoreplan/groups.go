package restoreplan

import (
	"fmt"
	"slices"

	"weir/internal/addon/backup"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/hold"
)

// position identifies an offset.
type position struct {
	group, topic string
	partition    int32
}

// planGroups takes the offsets in the planned topics. Of two for one position, the first counts.
func (p *Plan) planGroups(groups []backup.Group) {
	p.Groups = nil
	bySource := map[string]Topic{}
	for _, t := range p.Topics {
		bySource[t.Source.Name] = t
	}
	indexes := map[string]int{}
	planned := map[position]bool{}
	for _, g := range groups {
		for _, o := range g.Offsets {
			t, isChosen := bySource[o.Topic]
			at := position{g.ID, o.Topic, o.Partition}
			if !isChosen || hold.IsLegacyGroup(g.ID) || planned[at] {
				continue
			}
			planned[at] = true
			if _, isListed := indexes[g.ID]; !isListed {
				indexes[g.ID] = len(p.Groups)
				p.Groups = append(p.Groups, backup.Group{ID: g.ID, Share: g.Share})
			}
			o.Topic = t.Name
			o.Offset = clampOffset(o.Offset, t.Source.Logs[o.Partition])
			selected := &p.Groups[indexes[g.ID]]
			selected.Offsets = append(selected.Offsets, o)
		}
	}
}

// listGroups returns a point's offsets in the planned topics, and then those that share groups still awaited from an
// earlier restore. They have the names of the sources.
func (p *Plan) listGroups(point *backup.Point) []backup.Group {
	partitions := map[uuid.UUID]int{}
	for _, t := range p.Topics {
		partitions[t.Source.ID] = len(t.Source.Logs)
	}
	ids := indexIDs(point)
	isUnplanned := func(o backup.Offset) bool { return int(o.Partition) >= partitions[ids[o.Topic]] }
	groups := slices.Clone(point.Groups)
	for i, g := range groups {
		groups[i].Offsets = slices.DeleteFunc(slices.Clone(g.Offsets), isUnplanned)
	}
	earlier := readHolds(point)
	for _, t := range p.Topics {
		for _, s := range earlier[t.Source.ID].Starts {
			if int(s.Partition) < len(t.Source.Logs) {
				o := backup.Offset{Topic: t.Source.Name, Partition: s.Partition, Offset: s.Offset}
				groups = append(groups, backup.Group{ID: s.Group, Share: true, Offsets: []backup.Offset{o}})
			}
		}
	}
	return groups
}

// clampOffset keeps a position within its log. Outside it, a consumer might reset to the end.
func clampOffset(offset int64, l backup.Log) int64 { return min(max(offset, l.Start), l.End) }

// ExcludeGroups leaves some groups without their positions.
func (p *Plan) ExcludeGroups(ids []string) error {
	for _, id := range ids {
		hasID := func(g backup.Group) bool { return g.ID == id }
		if !slices.ContainsFunc(p.Point.Groups, hasID) && !slices.ContainsFunc(p.Groups, hasID) {
			return fmt.Errorf("point %d has no group %.300q", p.Point.Number, id)
		}
		p.Groups = slices.DeleteFunc(p.Groups, hasID)
	}
	return nil
}

// ListUnusedKeys returns the configs that note the groups' positions in a copy beside the original, given its id.
func (p *Plan) ListUnusedKeys(t Topic, id uuid.UUID) []string {
	if !t.IsBeside {
		return nil
	}
	var keys []string
	for _, g := range p.Groups {
		positions := hold.Positions{Topic: id, Group: g.ID, Offsets: map[int32]int64{}}
		var ends int64
		for _, o := range g.Offsets {
			if o.Topic == t.Name {
				positions.Offsets[o.Partition] = o.Offset
				ends += t.Source.Logs[o.Partition].RestoredEnd()
			}
		}
		keys = append(keys, positions.Key(ends))
	}
	return keys
}

// rewindGroups moves the groups back to their positions in an earlier point, or to the start if they had none there.
// What they wrote after that point may be cut off, so they must read its input again.
func (p *Plan) rewindGroups(earlier, last *backup.Point) {
	old, later := p.listGroups(earlier), p.listGroups(last)
	before := map[position]backup.Offset{}
	for _, g := range slices.Backward(old) {
		for _, o := range g.Offsets {
			before[position{g.ID, o.Topic, o.Partition}] = o
		}
	}
	for _, g := range later {
		for i, o := range g.Offsets {
			if was := before[position{g.ID, o.Topic, o.Partition}]; earlier.Number > 0 && was.Offset < o.Offset {
				g.Offsets[i].Offset = was.Offset
				g.Offsets[i].Metadata = was.Metadata
			}
		}
	}
	p.planGroups(slices.Concat(later, old))
}

func indexIDs(point *backup.Point) map[string]uuid.UUID {
	ids := map[string]uuid.UUID{}
	for _, t := range point.Topics {
		ids[t.Name] = t.ID
	}
	return ids
}
