package salvage

import (
	"errors"
	"fmt"
	"path/filepath"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage"
)

// KeepDropped durably copies the records from an offset on, which an operator has asked to drop, whatever the store's limit. It
// fails unless the copy is whole. With partial it keeps what it can, as Keep does. The copy gets the cause, and counts no
// committed records, because they are not lost by a fault.
func (s *Store) KeepDropped(log *storage.Log, from int64, cause string, partial bool) (Copy, error) {
	dir, o := filepath.Dir(log.Dir()), log.Prefix().Tiers()
	if max(from, o.LogStart) < o.LocalStart && !partial {
		return Copy{}, fmt.Errorf("those below offset %d are only in tiered storage", o.LocalStart)
	}
	from = max(from, o.LocalStart)
	// This also loads the notes before another is written.
	if c, err := s.FindDropped(log, cause); err != nil || c.From <= from && c.KeptEnd >= o.LogEnd && c.Bytes > 0 {
		return c, err // made before a crash
	}
	c := Copy{Topic: log.Topic(), Partition: log.Partition(), From: from, End: o.LogEnd, KeptEnd: from, Time: s.Now().Round(0), Cause: cause}
	c.Path = strayPath(dir, c)
	free, _, err := s.FS.Free(dir)
	if err != nil {
		return c, err
	}
	room := int64(free / 2)
	if !partial {
		if err := checkRoom(log, from, room); err != nil {
			return c, err
		}
	}
	if err = s.write(&c, log, room); err == nil && !partial {
		err = checkWhole(&c, log)
	}
	if err != nil {
		cleanup := s.FS.RemoveAll(c.Path)
		if partial && vfs.OutOfSpace(err) {
			c.KeptEnd, c.Bytes, err = from, 0, nil
		}
		return c, errors.Join(err, cleanup)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byDir[dir] = append(s.byDir[dir], c)
	return c, nil
}

// checkRoom spares a copy that cannot be finished.
func checkRoom(log *storage.Log, from, room int64) error {
	at, err := log.Read(from, 1, log.LogEnd(), true)
	if err != nil || at.Size == 0 {
		return err
	}
	at.Release()
	need := -at.Position
	for _, s := range log.Local().Segments() {
		if s.BaseOffset() >= at.SegmentBase {
			need += s.Size()
		}
	}
	if need > room {
		return fmt.Errorf("their copy takes %d bytes, and may use only half of the %d that are free in %s", need, 2*room, filepath.Dir(log.Dir()))
	}
	return nil
}

// checkWhole returns why a copy ends early. Offsets without records at the end of the log are not missing from it.
func checkWhole(c *Copy, log *storage.Log) error {
	if c.KeptEnd >= c.End {
		return nil
	}
	raw, _, _, err := readBatches(log, c.KeptEnd, 1)
	if err == nil && len(raw) > 0 {
		err = fmt.Errorf("their copy has room only for the offsets below %d", c.KeptEnd)
	}
	return err
}

// FindDropped returns the longest copy that KeepDropped has made of a log for this cause, and that still exists.
func (s *Store) FindDropped(log *storage.Log, cause string) (found Copy, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	dir := filepath.Dir(log.Dir())
	err = s.load(dir)
	for _, c := range s.byDir[dir] {
		if c.Cause == cause && c.Partition == log.Partition() && c.End-c.From > found.End-found.From {
			if _, gone := s.FS.Stat(s.notePath(c.Path)); gone == nil {
				found = c
			}
		}
	}
	return found, err
}
