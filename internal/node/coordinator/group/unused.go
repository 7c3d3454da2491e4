package group

import (
	"weir/internal/node/metadata/hold"
	"weir/internal/node/metadata/image"
)

// FindUnused returns the restored copies that a group does not read, and in which it still has the offsets that it was
// given.
func (s *State) FindUnused(img *image.Image, id string) map[string]bool {
	if img == nil || !img.HasHolds() {
		return nil
	}
	offsets := map[string]map[int32]int64{}
	for tp, o := range s.Offsets(id) {
		if offsets[tp.Topic] == nil {
			offsets[tp.Topic] = map[int32]int64{}
		}
		offsets[tp.Topic][tp.Partition] = o.Offset
	}
	unused := map[string]bool{}
	for name := range offsets {
		t, exists := img.Topic(name)
		if !exists {
			continue
		}
		positions := hold.Positions{Topic: t.ID, Group: id, Offsets: offsets[name]}
		keys := img.HoldKeys(positions.Prefix())
		if len(keys) == 0 || s.knownPartitions(id, t) > 0 {
			continue
		}
		if _, isNoted := positions.FindEnds(keys); isNoted {
			unused[name] = true
		}
	}
	return unused
}
