package space

import (
	"errors"

	"weir/internal/common/base/vfs"
)

// Restriction is how a nearly full directory treats a topic that is filling it. The zero value restricts nothing.
type Restriction struct {
	// CompactsEarly lets compaction ignore its thresholds, as long as its output fits into Room.
	CompactsEarly bool
	LeadersRefuse bool
	// Spared are the partitions that leaders do not refuse, because other brokers have room to take them over.
	Spared map[int32]bool

	Grown, Room int64 // bytes
}

// Restrict replaces the restrictions, which are keyed by topic. The caller must not change the map afterwards.
func (g *Gate) Restrict(byTopic map[string]Restriction) {
	if g != nil {
		g.restrictions.Store(&byTopic)
	}
}

// ReleasePreallocated reports whether the volume may now show more free space; see vfs.ReleasePreallocated.
func (g *Gate) ReleasePreallocated() (bool, error) {
	if g == nil {
		return false, nil
	}
	g.Reserve.mu.Lock()
	defer g.Reserve.mu.Unlock()
	f, err := g.Reserve.openLocked()
	if err != nil {
		return false, err
	}
	released, err := vfs.ReleasePreallocated(f)
	return released, errors.Join(err, f.Close())
}

// FindRestriction takes no lock.
func (g *Gate) FindRestriction(topic string) Restriction {
	if g == nil {
		return Restriction{}
	}
	if byTopic := g.restrictions.Load(); byTopic != nil {
		return (*byTopic)[topic]
	}
	return Restriction{}
}
