package metalog

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"weir/internal/node/metadata/kraft"
	"weir/internal/node/storage"
	"weir/internal/node/storage/segment"
)

// Nobody needs the records below an intact snapshot: a replica that asks for them gets the snapshot instead. So damage there is
// repaired by a trim. Any other damage stops the node.

// repairClosed looks for damage below the newest snapshot before the store is opened, whose recovery would cut the log there.
// What it cannot repair, it leaves to the checks that follow.
func (l *Log) repairClosed(h committedHint) error {
	id := l.latest()
	if id == nil {
		return nil
	}
	base, damage := l.findDamage(*id)
	if damage == nil || isIOError(damage) {
		return damage
	}
	needed := id.Offset
	if h.Durable {
		needed = max(needed, h.End.Offset)
	}
	t, err := l.prepareTrim(*id, needed)
	if isIOError(err) {
		return fmt.Errorf("repairing %s (%w): %w", l.segmentPath(base), damage, err)
	} else if err != nil {
		l.o.Logger.Error("the metadata log is damaged, and its newest snapshot does not make up for it",
			"file", l.segmentPath(base), "damage", damage, "err", err)
		return nil
	}
	t.damaged = base
	if err := l.commitTrim(t); err != nil {
		return err
	}
	l.reportRepair(t, damage)
	return nil
}

// findDamage returns the first segment that is damaged below the snapshot, and how.
func (l *Log) findDamage(id kraft.Position) (int64, error) {
	bases, err := l.segmentBases()
	if err != nil {
		return 0, err
	}
	var at kraft.Position
	for i, base := range bases {
		if base >= id.Offset {
			break
		}
		covered, limit := i+1 < len(bases) && bases[i+1] <= id.Offset, id.Offset
		if covered {
			limit = math.MaxInt64
		}
		at, err = l.walkSegment(base, 0, kraft.Position{Offset: base, Epoch: at.Epoch}, limit)
		switch {
		case err != nil:
			return base, err
		case covered && at.Offset != bases[i+1]:
			return base, fmt.Errorf("it ends at offset %d, and the next segment begins at %d", at.Offset, bases[i+1])
		case at.Offset == id.Offset && at.Epoch != id.Epoch:
			return base, fmt.Errorf("offset %d has epoch %d, in the snapshot %d", at.Offset-1, at.Epoch, id.Epoch)
		}
	}
	return 0, nil
}

func (l *Log) reportRepair(t trim, damage error) {
	l.o.Logger.Warn("the metadata log was damaged below an intact snapshot and now starts there; no metadata is lost",
		"snapshot", fileName(t.id), "kept", l.segmentPath(t.damaged)+damagedSuffix, "damage", damage)
}

// pendingRepair is damage that a read of the running log has met.
type pendingRepair struct {
	damage  *storage.CorruptError
	retries []func()
	at      time.Time // not before: the last attempt found no room
}

// handleReadError stops the log, unless err is damage that Poll may be able to repair. Then retry, which may be nil, runs after
// the repair. mu is held, also for retry.
func (l *Log) handleReadError(err error, retry func()) {
	var damage *storage.CorruptError
	if !errors.As(err, &damage) || l.latest() == nil {
		l.stopWith(err)
		return
	}
	if l.pending.damage == nil {
		l.pending.damage = damage
	}
	if retry != nil {
		l.pending.retries = append(l.pending.retries, retry)
	}
}

// repair deals with what handleReadError has noted.
func (l *Log) repair() (bool, error) {
	l.mu.Lock()
	defer l.release()
	p := l.pending
	if p.damage == nil || l.err != nil || l.o.Clock.Now().Before(p.at) {
		return false, l.err
	}
	if l.stall != nil { // the files may be behind the core
		l.pending.at = l.stall.at
		return false, nil
	}
	t, err := l.prepareOpenTrim(*l.latest())
	switch {
	case noRoom(err):
		l.noSpace(err)
		l.pending.at = l.o.Clock.Now().Add(spaceInterval)
		return false, nil
	case err != nil:
		return false, fmt.Errorf("%w; the newest snapshot does not make up for it: %w", p.damage, err)
	}
	t.damaged = t.below[len(t.below)-1]
	if base, _, _, ok := segment.ParseName(p.damage.File); ok && slices.Contains(t.below, base) {
		t.damaged = base
	}
	if err := l.trimOpen(t); err != nil {
		return false, err
	}
	l.reportRepair(t, p.damage)
	l.pending = pendingRepair{}
	for _, retry := range p.retries {
		retry()
	}
	return true, l.err
}
