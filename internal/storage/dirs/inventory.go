package dirs

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"strings"

	"weir/internal/base/vfs"
	"weir/internal/storage"
	"weir/internal/storage/checkpoint"
)

// inventory is the second line of storage.InventoryFile; the first is its CRC-32. It counts only beside a clean shutdown
// marker of the same broker epoch, because Apache Kafka may have used the directory since.
type inventory struct {
	BrokerEpoch int64
	Logs        map[string]*storage.Inventory // by directory name
}

func checksum(b []byte) string { return fmt.Sprintf("%08x", crc32.ChecksumIEEE(b)) }

// writeInventory replaces the hint. A full disk costs only the hint.
func (s *Set) writeInventory(d *Dir, logs []*storage.Log, brokerEpoch int64) error {
	inv := inventory{BrokerEpoch: brokerEpoch, Logs: map[string]*storage.Inventory{}}
	for _, l := range logs {
		inv.Logs[filepath.Base(l.Dir())] = new(l.Inventory())
	}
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

// readInventory returns nil unless the hint is intact and belongs to the clean shutdown marker.
func (l *loading) readInventory() map[string]*storage.Inventory {
	fsys, path := l.set.o.FS, filepath.Join(l.dir.Path, storage.InventoryFile)
	marker, err := checkpoint.ReadCleanShutdown(fsys, filepath.Join(l.dir.Path, checkpoint.CleanShutdownFile))
	if err != nil || marker.BrokerEpoch < 0 {
		return nil
	}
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
	if inv.BrokerEpoch != marker.BrokerEpoch {
		return nil
	}
	return inv.Logs
}
