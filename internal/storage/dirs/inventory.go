package dirs

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"math/bits"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/base/vfs"
	"weir/internal/storage"
	"weir/internal/storage/checkpoint"
)

// inventory is the second line of storage.InventoryFile; the first is its CRC-32. Apache Kafka may have used the
// directory since it was written, so each part has its own test of whether it still applies.
type inventory struct {
	// After a clean shutdown. Logs counts only beside a marker of the same broker epoch.
	BrokerEpoch int64
	Logs        map[string]*storage.Inventory // by directory name
	// While the node runs: a copy of the log start checkpoint, in which a wrong digit deletes records on every replica.
	LogStarts string
	// While the node runs: the segments of each log, by partition name.
	Listings map[string]storage.Listing
	// Always, by partition name. Outdated entries can only lower a high watermark, as an older checkpoint would.
	Committed map[string]committedEpochs
}

func checksum(b []byte) string { return fmt.Sprintf("%08x", crc32.ChecksumIEEE(b)) }

// writeInventory describes the logs of a directory that is being closed.
func (s *Set) writeInventory(d *Dir, logs []*storage.Log, brokerEpoch int64) error {
	s.writeMu.Lock()
	inv := inventory{BrokerEpoch: brokerEpoch, Logs: map[string]*storage.Inventory{}, Committed: d.saved.Committed}
	s.writeMu.Unlock()
	for _, l := range logs {
		inv.Logs[filepath.Base(l.Dir())] = new(l.Inventory())
	}
	return s.saveInventory(d, inv)
}

// copyLogStarts follows each write of the log start checkpoint; writeMu is held.
func (s *Set) copyLogStarts(d *Dir, starts checkpoint.Offsets) error {
	inv := d.saved
	inv.LogStarts, inv.Listings = string(checkpoint.EncodeOffsets(starts)), s.listSegments(d)
	return s.updateInventory(d, inv)
}

// updateInventory saves the inventory of the running node if it has changed; writeMu is held.
func (s *Set) updateInventory(d *Dir, inv inventory) error {
	same := func(a, b storage.Listing) bool { return a.Cleaned == b.Cleaned && slices.Equal(a.Segments, b.Segments) }
	if inv.LogStarts == d.saved.LogStarts && maps.EqualFunc(inv.Listings, d.saved.Listings, same) &&
		maps.EqualFunc(inv.Committed, d.saved.Committed, slices.Equal) {
		return nil
	}
	err := s.saveInventory(d, inv)
	if err == nil {
		d.saved = inv
	}
	return err
}

// saveInventory replaces the hint. A full disk costs only the hint.
func (s *Set) saveInventory(d *Dir, inv inventory) error {
	body, err := json.Marshal(inv)
	if err != nil {
		return err
	}
	path := filepath.Join(d.Path, storage.InventoryFile)
	if err = vfs.WriteFileAtomic(s.o.FS, path, fmt.Appendf(nil, "%s\n%s", checksum(body), body)); storage.Transient(err) {
		s.log.Warn("cannot write the inventory of logs; the next start checks less", "file", path, "err", err)
		if err = s.o.FS.Remove(path); errors.Is(err, fs.ErrNotExist) {
			return nil
		}
	}
	return err
}

// useInventory reads the hint, before the clean shutdown marker is consumed.
func (l *loading) useInventory() error {
	fsys, path := l.set.o.FS, filepath.Join(l.dir.Path, storage.InventoryFile)
	raw, err := vfs.ReadFile(fsys, path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var inv inventory
	sum, body, _ := strings.Cut(string(raw), "\n")
	if err != nil || sum != checksum([]byte(body)) || json.Unmarshal([]byte(body), &inv) != nil {
		l.set.log.Warn("ignoring an unreadable inventory of logs", "file", path, "err", err)
		return nil
	}
	l.committed = inv.Committed
	switch marker, err := checkpoint.ReadCleanShutdown(fsys, filepath.Join(l.dir.Path, checkpoint.CleanShutdownFile)); {
	case err == nil && marker.BrokerEpoch >= 0 && marker.BrokerEpoch == inv.BrokerEpoch:
		l.inventory = inv.Logs
	case err == nil && marker.BrokerEpoch != inv.BrokerEpoch:
		l.committed = nil // a later run wrote the checkpoint
	case errors.Is(err, fs.ErrNotExist):
		l.listings = inv.Listings
		if inv.LogStarts != "" {
			l.restoreLogStarts(inv.LogStarts)
		}
	}
	// Opening the logs finishes interrupted deletions, after which the listings would be wrong.
	l.set.writeMu.Lock()
	defer l.set.writeMu.Unlock()
	l.dir.saved = inventory{LogStarts: inv.LogStarts, Listings: inv.Listings, Committed: inv.Committed}
	return l.set.updateInventory(l.dir, inventory{LogStarts: inv.LogStarts, Committed: l.committed})
}

// restoreLogStarts puts the copy back if the checkpoint is missing, is a part of it or differs from it by one bit.
// Any other difference is taken for a later write.
func (l *loading) restoreLogStarts(copied string) {
	s, path := l.set, filepath.Join(l.dir.Path, checkpoint.LogStartFile)
	raw, err := vfs.ReadFile(s.o.FS, path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) || len(raw) > len(copied) {
		return // readOffsets reports the error
	}
	flipped := 0
	for i, b := range raw {
		flipped += bits.OnesCount8(b ^ copied[i])
	}
	if cut := len(raw) < len(copied); cut && flipped == 0 || !cut && flipped == 1 {
		s.log.Warn("restoring a damaged checkpoint from its copy", "file", path)
		if err := vfs.WriteFileAtomic(s.o.FS, path, []byte(copied)); err != nil {
			s.log.Error("cannot restore a damaged checkpoint", "file", path, "err", err)
		}
	}
}
