package metalog

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/kraft"
)

// BootstrapName is the file that holds the records of a cluster's first start, up to Apache Kafka 4.3.
// From 4.4 on they are in the snapshot of offset 0 (KIP-1170), which is never loaded as state.
const BootstrapName = "bootstrap.checkpoint"

// WriteBootstrap writes bootstrap.checkpoint of a log directory. An existing file is replaced.
func WriteBootstrap(fsys vfs.FS, dir string, recs []records.Versioned, nowMs int64) error {
	return writeFile(fsys, filepath.Join(dir, BootstrapName), Content{Records: slices.Values(recs)}, nowMs, 8<<20)
}

// WriteFirstSnapshot writes the snapshot of offset 0. Both the first voters and the bootstrap records may be nil.
func WriteFirstSnapshot(fsys vfs.FS, dir string, voters *kraft.VoterSet, recs []records.Versioned, nowMs int64) error {
	c := Content{TimestampMs: nowMs, Voters: voters, Records: slices.Values(recs)}
	if voters != nil {
		c.Version = 1
	}
	return InstallSnapshot(fsys, dir, c, nowMs)
}

// ReadBootstrap returns the bootstrap records of a metadata directory, nil when it has none. The snapshot's take precedence.
func ReadBootstrap(fsys vfs.FS, dir string) ([]records.Versioned, error) {
	if recs, err := ReadFirstSnapshot(fsys, dir); err != nil || len(recs) > 0 {
		return recs, err
	}
	return readRecords(fsys, filepath.Join(dir, BootstrapName))
}

// ReadFirstSnapshot returns the bootstrap records in the snapshot of offset 0, nil when there are none.
func ReadFirstSnapshot(fsys vfs.FS, dir string) ([]records.Versioned, error) {
	return readRecords(fsys, filepath.Join(dir, SnapshotName(kraft.Position{})))
}

func readRecords(fsys vfs.FS, name string) ([]records.Versioned, error) {
	out, err := ReadSnapshotFile(fsys, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return out, err
}

// FirstLevels returns the levels in the snapshot of offset 0, if that was the newest snapshot when the log was opened.
func (l *Log) FirstLevels() Levels { return l.firstLevels }
