package checkpoint

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/uuid"
)

// PartitionMetadata is the file partition.metadata of a partition's directory:
//
//	version: 0
//	topic_id: 5fecXuo1R1WmZeHmANZy6Q
type PartitionMetadata struct {
	Version int // 0
	TopicID uuid.UUID
}

// ReadPartitionMetadata reads a partition.metadata. The topic id is never zero.
func ReadPartitionMetadata(fsys vfs.FS, path string) (PartitionMetadata, error) {
	lines, err := readLines(fsys, path)
	if err != nil {
		return PartitionMetadata{}, err
	}
	value := func(i int, key string) (string, error) {
		if i >= len(lines) {
			return "", &Error{path, i + 1, fmt.Errorf("the line %q is missing", key+": …")}
		}
		k, v, ok := strings.Cut(lines[i], ":")
		if !ok || k != key {
			return "", &Error{path, i + 1, fmt.Errorf("the line %q was expected, not %s", key+": …", excerpt(lines[i]))}
		}
		return strings.TrimSpace(v), nil
	}
	version, err := value(0, "version")
	if err != nil {
		return PartitionMetadata{}, err
	}
	if version != "0" {
		return PartitionMetadata{}, &Error{path, 1, fmt.Errorf("version %s, only 0 is known", excerpt(version))}
	}
	text, err := value(1, "topic_id")
	if err != nil {
		return PartitionMetadata{}, err
	}
	id, err := uuid.Parse(text)
	if err != nil {
		return PartitionMetadata{}, &Error{path, 2, err}
	}
	if id.IsZero() {
		return PartitionMetadata{}, &Error{path, 2, errors.New("the topic id is zero")}
	}
	return PartitionMetadata{TopicID: id}, nil
}

// WritePartitionMetadata replaces a partition.metadata.
func WritePartitionMetadata(fsys vfs.FS, path string, m PartitionMetadata) error {
	if err := m.stage(fsys, path, true); err != nil {
		return err
	}
	if err := vfs.CommitStaged(fsys, path); err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(path))
}

// StagePartitionMetadata prepares a partition.metadata beside its place, see vfs.WriteStaged.
func StagePartitionMetadata(fsys vfs.FS, path string, m PartitionMetadata) error {
	return m.stage(fsys, path, false)
}

// stage writes over the staged file without emptying it first. That file may hold the only copy of the topic id, which a
// kill must not destroy.
func (m PartitionMetadata) stage(fsys vfs.FS, path string, sync bool) (err error) {
	f, err := fsys.Open(vfs.StagedName(path), os.O_WRONLY|os.O_CREATE, vfs.FileMode)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	data := m.encode()
	if _, err := f.WriteAt(data, 0); err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil && info.Size() > int64(len(data)) { // a needless truncation can wait for the disk
		err = f.Truncate(int64(len(data)))
	}
	if err == nil && sync {
		err = f.Sync()
	}
	return err
}

func (m PartitionMetadata) encode() []byte {
	return fmt.Appendf(nil, "version: %d\ntopic_id: %s", m.Version, m.TopicID)
}
