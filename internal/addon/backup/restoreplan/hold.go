package restoreplan

import (
	"strconv"

	"weir/internal/addon/backup"
	"weir/internal/node/metadata/hold"
)

// The limits of a topic's retention.
const (
	KeyAge    = "retention.ms"
	KeySize   = "retention.bytes"
	Unlimited = "-1"
)

// RetentionKeys returns the configs that are Unlimited until --finish.
func RetentionKeys() []string { return []string{KeyAge, KeySize} }

// readHolds returns what earlier restores had left for --finish when a point was taken.
func readHolds(point *backup.Point) hold.Set {
	holds := hold.Set{}
	for _, t := range point.Topics {
		holds[t.ID] = hold.Decode(t.Hold)
	}
	ids := indexIDs(point)
	for _, g := range point.Groups {
		if !hold.IsLegacyGroup(g.ID) {
			continue
		}
		for _, o := range g.Offsets {
			holds.AddLegacy(ids[o.Topic], hold.Start{Group: g.ID, Partition: o.Partition, Offset: o.Offset}, o.Metadata)
		}
	}
	return holds
}

func (p *Plan) planHold(t Topic, earlier hold.Hold) hold.Hold {
	if t.Source.LacksConfigs {
		p.warnf("the point lacks the configs of topic %s, so set its retention yourself.", t.Name)
		return hold.Hold{}
	}
	// Tombstones are held for the readers that continue at an old position.
	mayHaveReaders := !t.IsBeside && !t.IsRegistry()
	h := hold.Hold{Tombstones: mayHaveReaders && isCompacted(t.Source)}
	if !deletesRecords(t.Source) {
		return h
	}
	h.Retention = &hold.Retention{Age: findLimit(t.Source, KeyAge), Size: findLimit(t.Source, KeySize)}
	if h.Retention.Age.Value < 0 && h.Retention.Size.Value < 0 {
		h.Retention = earlier.Retention // an earlier restore may be why it had no limit
	}
	return h
}

// findLimit takes an invalid value for no limit, as a broker does.
func findLimit(t *backup.Topic, key string) hold.Limit {
	value, err := strconv.ParseInt(findOldValue(t, key), 10, 64)
	if err != nil {
		value = -1
	}
	_, isOwn := t.Configs[key]
	return hold.Limit{Value: value, IsInherited: !isOwn}
}

// ListHeld returns the names of the topics that keep records until --finish.
func (p *Plan) ListHeld() []string {
	var names []string
	for _, t := range p.Topics {
		if t.Hold.KeepsRecords() {
			names = append(names, t.Name)
		}
	}
	return names
}
