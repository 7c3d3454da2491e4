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

	"weir/internal/base/vfs"
	"weir/internal/metadata/kraft"
	"weir/internal/metadata/metalog"
)

// backupPath names the backup taken before a snapshot. It is a file because Apache Kafka refuses unknown folders in a log directory.
func (r *recovery) backupPath(snapshot kraft.Position) string {
	return filepath.Join(r.own.path, fmt.Sprintf(".weir-quorum-backup-%d-%d.tar", snapshot.Offset, snapshot.Epoch))
}

// writeBackup archives the metadata of dir. The archive gets its name only when it is complete and durable.
func writeBackup(fsys vfs.FS, dir, path string) error {
	staged := vfs.StagedName(path)
	f, err := fsys.Open(staged, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600) // metadata can hold credentials
	if err != nil {
		return err
	}
	if err = archive(fsys, dir, io.NewOffsetWriter(f, 0)); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, fsys.Remove(staged))
	}
	if err := fsys.Rename(staged, path); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

func archive(fsys vfs.FS, dir string, to io.Writer) error {
	entries, err := fsys.ReadDir(filepath.Join(dir, metalog.PartitionDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // with --from, this node may never have run
		return err
	}
	var names []string
	for _, e := range entries {
		if !e.IsDir() && !strings.HasSuffix(e.Name(), ".part") {
			names = append(names, filepath.Join(metalog.PartitionDir, e.Name()))
		}
	}
	if exists, err := vfs.Exists(fsys, filepath.Join(dir, metalog.CommittedName)); err != nil {
		return err
	} else if exists {
		names = append(names, metalog.CommittedName)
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
