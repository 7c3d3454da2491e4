package recoverquorum

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"weir/internal/common/base/vfs"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/storage/journal"
)

// backupPath names the backup taken before a snapshot. It is a file because Apache Kafka refuses unknown folders in a log directory.
func (r *recovery) backupPath(snapshot kraft.Position) string {
	return filepath.Join(r.own.path, fmt.Sprintf(".weir-quorum-backup-%d-%d.tar", snapshot.Offset, snapshot.Epoch))
}

// writeBackup archives the metadata of dir.
func writeBackup(fsys vfs.FS, dir, path string) error {
	const mode = 0o600 // metadata can hold credentials
	return writeAtomically(fsys, path, mode, func(w io.Writer) error { return archive(fsys, dir, w) })
}

// writeAtomically gives a file its name only when it is complete and durable.
func writeAtomically(fsys vfs.FS, path string, mode fs.FileMode, write func(io.Writer) error) error {
	staged := vfs.StagedName(path)
	f, err := fsys.Open(staged, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	if err = write(io.NewOffsetWriter(f, 0)); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, fsys.Remove(staged))
	}
	if err := fsys.Rename(staged, path); err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(path))
}

// listMetadata returns the files that a backup of dir holds, relative to dir. The journals' tokens describe the other
// logs, which an undo leaves as they are.
func listMetadata(fsys vfs.FS, dir string) ([]string, error) {
	entries, err := fsys.ReadDir(filepath.Join(dir, metalog.PartitionDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // with --from, this node may never have run
		return nil, err
	}
	var names []string
	for _, e := range entries {
		if !e.IsDir() && !strings.HasSuffix(e.Name(), ".part") && !journal.IsToken(e.Name()) {
			names = append(names, filepath.Join(metalog.PartitionDir, e.Name()))
		}
	}
	exists, err := vfs.Exists(fsys, filepath.Join(dir, metalog.CommittedName))
	if exists {
		names = append(names, metalog.CommittedName)
	}
	return names, err
}

func archive(fsys vfs.FS, dir string, to io.Writer) error {
	names, err := listMetadata(fsys, dir)
	if err != nil {
		return err
	}
	w := tar.NewWriter(to)
	for _, name := range names {
		if err := addFile(fsys, w, dir, name); err != nil {
			return err
		}
	}
	return w.Close()
}

func addFile(fsys vfs.FS, w *tar.Writer, dir, name string) error {
	f, err := fsys.Open(filepath.Join(dir, name), os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	header, err := tar.FileInfoHeader(info, "")
	if err != nil {
		return err
	}
	header.Name = name
	if err := w.WriteHeader(header); err != nil {
		return err
	}
	_, err = io.Copy(w, io.NewSectionReader(f, 0, info.Size()))
	return err
}

// restoreBackup returns dir to the state in its backup. The snapshot overrides every other file and is removed last, so a crash
// leaves either the recovered state or the original one.
func restoreBackup(fsys vfs.FS, dir, backup string, snapshot kraft.Position) error {
	keep := map[string]bool{metalog.SnapshotName(snapshot): true}
	err := readBackup(fsys, backup, func(h *tar.Header, _ io.Reader) error {
		keep[h.Name] = true
		return nil
	})
	if err != nil {
		return err
	}
	names, err := listMetadata(fsys, dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if !keep[name] { // written by a start that did not lead
			if err := removeDurably(fsys, filepath.Join(dir, name)); err != nil {
				return err
			}
		}
	}
	err = readBackup(fsys, backup, func(h *tar.Header, content io.Reader) error {
		return writeAtomically(fsys, filepath.Join(dir, h.Name), h.FileInfo().Mode().Perm(), func(w io.Writer) error {
			_, err := io.Copy(w, content)
			return err
		})
	})
	if err != nil {
		return err
	}
	return removeDurably(fsys, filepath.Join(dir, metalog.SnapshotName(snapshot)))
}

func removeDurably(fsys vfs.FS, path string) error {
	if err := fsys.Remove(path); err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(path))
}

// readBackup calls visit for each file of a backup.
func readBackup(fsys vfs.FS, path string, visit func(*tar.Header, io.Reader) error) error {
	f, err := fsys.Open(path, os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	const trailerBytes = 1024 // the reader takes a file that is cut between two entries for a complete one
	section := io.NewSectionReader(f, 0, info.Size())
	for r := tar.NewReader(section); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) && info.Size() >= trailerBytes {
			return nil
		} else if err != nil {
			return fmt.Errorf("%s is damaged: %w", path, err)
		}
		if h.Name != metalog.CommittedName && filepath.Dir(h.Name) != metalog.PartitionDir {
			return fmt.Errorf("%s holds %q, which is not a metadata file", path, h.Name)
		}
		if start, err := section.Seek(0, io.SeekCurrent); err != nil || h.Size > info.Size()-start-trailerBytes {
			return errors.Join(fmt.Errorf("%s is damaged: it ends early", path), err)
		}
		if err := visit(h, r); err != nil {
			return err
		}
	}
}
