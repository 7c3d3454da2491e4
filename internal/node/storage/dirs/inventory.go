package dirs

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// inventory is the second line of storage.InventoryFile; the first is its CRC-32. Apache Kafka may have used the
// directory since it was written, so each part has its own test of whether it still applies.
type inventory struct {
	// After a clean shutdown. Logs counts only beside a marker of the same broker epoch.
	BrokerEpoch int64
	Logs        map[string]*storage.Inventory // by directory name
	// Unmarked means that the shutdown wrote no marker, so its absence does not show that Apache Kafka has run since.
	Unmarked bool `json:",omitempty"`
	// Always: a copy of the log start checkpoint, in which a wrong digit deletes records on every replica.
	LogStarts      string
	LogStartsStamp writeStamp `json:",omitzero"`
	// While the node runs: the segments of each log, by partition name.
	Listings map[string]storage.Listing
	// Always, by partition name. Outdated entries can only lower a high watermark, as an older checkpoint would.
	Committed map[string]committedEpochs
	// Always, by partition name: the cleaner's checkpoints that Weir has set. Outdated entries can only lower those of the file.
	Learned map[string]int64 `json:",omitempty"`
}

func checksum(b []byte) string { return fmt.Sprintf("%08x", crc32.ChecksumIEEE(b)) }

// writeInventory describes the logs of a directory that is being closed.
func (d *Dir) writeInventory(logs []*storage.Log, brokerEpoch int64, unmarked bool) error {
	d.writeMu.Lock()
	inv := inventory{
		BrokerEpoch: brokerEpoch,
		Logs:        map[string]*storage.Inventory{},
		Committed:   d.saved.Committed,
		Learned:     d.listLearned(),
	}
	if len(d.onDisk[checkpoint.LogStartFile]) > 0 {
		inv.LogStarts, inv.LogStartsStamp, inv.Unmarked = d.saved.LogStarts, d.saved.LogStartsStamp, unmarked
	}
	d.writeMu.Unlock()
	for _, l := range logs {
		inv.Logs[filepath.Base(l.Dir())] = new(l.Inventory())
	}
	return d.saveInventory(inv)
}

// updateInventory saves the inventory of the running node if it has changed; writeMu is held.
func (d *Dir) updateInventory(inv inventory) error {
	same := func(a, b storage.Listing) bool { return a.Cleaned == b.Cleaned && slices.Equal(a.Segments, b.Segments) }
	if inv.LogStarts == d.saved.LogStarts && inv.LogStartsStamp == d.saved.LogStartsStamp && maps.Equal(inv.Learned, d.saved.Learned) &&
		maps.EqualFunc(inv.Listings, d.saved.Listings, same) && maps.EqualFunc(inv.Committed, d.saved.Committed, slices.Equal) {
		return nil
	}
	err := d.saveInventory(inv)
	if err == nil {
		d.saved = inv
	}
	return err
}

// noteRunning leaves the inventory of a running node, by which the next start knows that Weir has had the logs.
func (l *loading) noteRunning() error {
	if l.ranUnderWeir {
		return nil
	}
	l.dir.writeMu.Lock()
	defer l.dir.writeMu.Unlock()
	return l.dir.saveInventory(l.dir.saved)
}

// saveInventory replaces the hint. A file that cannot be written costs only the hint.
func (d *Dir) saveInventory(inv inventory) error {
	body, err := json.Marshal(inv)
	if err != nil {
		return err
	}
	path := filepath.Join(d.Path, storage.InventoryFile)
	err = vfs.WriteHint(d.o.FS, path, fmt.Appendf(nil, "%s\n%s", checksum(body), body))
	if err == nil {
		err = d.o.FS.SyncDir(d.Path)
		if !storage.Transient(err) {
			return err
		}
	}
	d.log.Warn("cannot write the inventory of logs; the next start checks less", "file", path, "err", err)
	if removeErr := d.removeInventory(); removeErr != nil || vfs.OutOfDescriptors(err) {
		return removeErr
	}
	return d.o.FS.SyncDir(d.Path) // a power cut must not bring back a listing of deleted segments
}

func (d *Dir) removeInventory() error {
	path := filepath.Join(d.Path, storage.InventoryFile)
	if err := vfs.IgnoreMissing(d.o.FS.Remove(vfs.StagedName(path))); err != nil { // nothing reads that file
		d.log.Warn("cannot remove an unfinished inventory of logs", "err", err)
	}
	return vfs.RemoveHint(d.o.FS, path)
}

// useInventory reads the hint, before the clean shutdown marker is consumed.
func (l *loading) useInventory() error {
	fsys, path := l.set.o.FS, filepath.Join(l.dir.Path, storage.InventoryFile)
	raw, err := vfs.ReadHint(fsys, path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var inv inventory
	sum, body, _ := strings.Cut(string(raw), "\n")
	if err != nil || sum != checksum([]byte(body)) || json.Unmarshal([]byte(body), &inv) != nil {
		l.set.log.Warn("ignoring an unreadable inventory of logs", "file", path, "err", err)
		return nil
	}
	l.committed, l.ranUnderWeir = inv.Committed, inv.Logs == nil
	onDisk, expectsMarker := inv, inv.Logs != nil && !inv.Unmarked
	switch marker, err := checkpoint.ReadCleanShutdown(fsys, filepath.Join(l.dir.Path, checkpoint.CleanShutdownFile)); {
	case err == nil && marker.BrokerEpoch >= 0 && marker.BrokerEpoch == inv.BrokerEpoch:
		l.inventory = inv.Logs
	case err == nil && marker.BrokerEpoch != inv.BrokerEpoch:
		l.committed = nil // a later run wrote the checkpoint
	case errors.Is(err, fs.ErrNotExist) && !expectsMarker:
		l.listings = inv.Listings
		if inv.LogStarts != "" {
			l.restoreLogStarts(&inv)
			if l.startsCopy, err = checkpoint.DecodeOffsets([]byte(inv.LogStarts)); err != nil {
				l.set.log.Warn("ignoring an unreadable copy of the log start checkpoint", "file", path, "err", err)
			}
		}
	}
	if expectsMarker {
		onDisk.LogStarts = ""                                     // so that the copy is written again, as that of a running node
		if l.inventory == nil && !l.hasLogStarts(inv.LogStarts) { // Apache Kafka may have run since the shutdown
			inv.LogStarts, inv.LogStartsStamp = "", writeStamp{}
		}
	}
	// Opening the logs finishes interrupted deletions, after which the listings would be wrong.
	l.dir.writeMu.Lock()
	defer l.dir.writeMu.Unlock()
	onDisk.BrokerEpoch, onDisk.Logs = 0, nil
	l.dir.saved = onDisk
	return l.dir.updateInventory(inventory{
		LogStarts:      inv.LogStarts,
		LogStartsStamp: inv.LogStartsStamp,
		Committed:      l.committed,
		Learned:        inv.Learned,
	})
}

// hasLogStarts reports whether the log start checkpoint has this text. An error is reported when the file is parsed.
func (l *loading) hasLogStarts(text string) bool {
	raw, err := vfs.ReadFile(l.set.o.FS, filepath.Join(l.dir.Path, checkpoint.LogStartFile))
	return err == nil && string(raw) == text
}
