package adopt

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"weir/internal/addon/zookeeper/convert"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/metalog"
)

// offsetsSuffix turns the name of an export into that of the old consumers' offsets.
const offsetsSuffix = ".offsets.csv"

const partSuffix = ".part"

// ReadExport reads a file that WriteExport wrote.
func ReadExport(fsys vfs.FS, path string) (*convert.Export, error) {
	e, _, err := ReadExportFile(fsys, path)
	return e, err
}

// ReadExportFile also returns where and when the export was made.
func ReadExportFile(fsys vfs.FS, path string) (*convert.Export, Origin, error) {
	recs, err := metalog.ReadSnapshotFile(fsys, path)
	if errors.As(err, new(*fs.PathError)) {
		return nil, Origin{}, err
	} else if err != nil {
		return nil, Origin{}, fmt.Errorf("%s is incomplete, damaged or not a file that --export wrote (%w)", path, err)
	}
	origin, recs := cutOrigin(recs)
	e, err := convert.FromRecords(recs)
	if err != nil {
		return nil, Origin{}, fmt.Errorf("%s: %w", path, err)
	}
	return e, origin, nil
}

// WriteExport writes an export in Kafka's snapshot format. It succeeds if the file holds the same export, and replaces no other.
func WriteExport(fsys vfs.FS, path string, e *convert.Export) error {
	return writeExport(fsys, path, e, "")
}

func writeExport(fsys vfs.FS, path string, e *convert.Export, connect string) error {
	switch old, err := ReadExport(fsys, path); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return fmt.Errorf("the file is not replaced: %w", err)
	case e.Digest() != old.Digest():
		return fmt.Errorf("%s holds a different export, with which nodes may have been converted; undo those, then choose another name", path)
	default:
		return fsys.SyncDir(filepath.Dir(path))
	}
	return writePrivate(fsys, path, func(f vfs.File) error {
		created, err := fsys.Stat(path + partSuffix) // the time will be compared with those of other files
		if err != nil {
			return err
		}
		recs := slices.AppendSeq([]records.Versioned{Origin{Connect: connect, Time: created.ModTime()}.record()}, e.Records)
		return metalog.WriteSnapshotTo(f, metalog.Content{TimestampMs: e.TimestampMs, Records: slices.Values(recs)})
	})
}

// writeOffsets writes the rows that --reset-offsets --from-file reads. Like WriteExport it replaces no other file.
func writeOffsets(fsys vfs.FS, path string, offsets []convert.Offset) error {
	var rows [][]string
	for _, o := range offsets {
		rows = append(rows, []string{o.Group, o.Topic, strconv.Itoa(int(o.Partition)), strconv.FormatInt(o.Offset, 10)})
	}
	var text bytes.Buffer
	if err := csv.NewWriter(&text).WriteAll(rows); err != nil {
		return err
	}
	switch old, err := vfs.ReadFile(fsys, path); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	case !bytes.Equal(old, text.Bytes()):
		return fmt.Errorf("%s holds other offsets; move it away", path)
	}
	return writePrivate(fsys, path, func(f vfs.File) error {
		_, err := f.WriteAt(text.Bytes(), 0)
		return err
	})
}

// writePrivate atomically creates a file that only its owner can read: an export holds SCRAM credentials.
func writePrivate(fsys vfs.FS, path string, write func(vfs.File) error) error {
	part := path + partSuffix
	if err := fsys.Remove(part); err != nil && !errors.Is(err, fs.ErrNotExist) { // a leftover may have another mode
		return err
	}
	f, err := fsys.Open(part, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if err = write(f); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, fsys.Remove(part))
	}
	if err := fsys.Rename(part, path); err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(path))
}

// adviseExport returns the end of a sentence that asks for an export with other choices.
func adviseExport(c convert.Choices) string {
	text := "undo any conversions, then check, and export to a new file, with:"
	if c.WithoutACLs {
		text += " --without-acls"
	}
	if epochs := c.FormatLeaderEpochs(); len(epochs) > 0 {
		text += " --leader-epoch " + strings.Join(epochs, ",")
	}
	return text
}
