package metalog

import (
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/records"
)

// WriteSnapshotTo writes a snapshot into an empty file outside a metadata directory. The caller syncs it.
func WriteSnapshotTo(f vfs.File, c Content) error {
	w := &fileWriter{file: f, epoch: c.ID.Epoch, nowMs: c.TimestampMs, max: 8 << 20}
	return w.content(c)
}

// ReadSnapshotFile returns the metadata records of a snapshot at any path.
func ReadSnapshotFile(fsys vfs.FS, name string) ([]records.Versioned, error) {
	var out []records.Versioned
	_, err := readFile(fsys, name, 0, func(r records.Versioned) bool {
		out = append(out, r)
		return true
	})
	return out, err
}
