package salvage

import (
	"errors"
	"fmt"
	"path/filepath"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage"
)

const (
	evidenceNoteFile = ".weir-damaged"
	// maxEvidence bounds the folders that a failing disk leaves in its log directory.
	maxEvidence = 100
)

// KeepDamaged durably copies the bytes that a patch is about to overwrite, and returns the folder.
func (s *Store) KeepDamaged(topic string, partition int32, d *storage.Damage, p *storage.Patch) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	dir := filepath.Dir(d.Dir)
	room, err := s.room(dir, false)
	if err != nil {
		return "", err
	}
	c := Copy{Topic: topic, Partition: partition, From: p.From, End: p.End, KeptEnd: p.End, Bytes: int64(len(p.Damaged))}
	if c.Bytes > room || len(s.byDir[dir]) >= maxEvidence {
		return "", fmt.Errorf("%s has no room for more evidence", dir)
	}
	c.Time, c.Cause = s.Now().Round(0), d.Error()
	c.Path = strayPath(dir, c, len(s.byDir[dir]))
	err = s.FS.MkdirAll(c.Path, vfs.DirMode)
	if err == nil {
		err = vfs.WriteFileAtomic(s.FS, filepath.Join(c.Path, fmt.Sprintf("%s.%d.damaged", d.File, p.Pos)), p.Damaged)
	}
	if err == nil {
		err = s.writeNote(&c)
	}
	if err != nil {
		return "", errors.Join(err, s.FS.RemoveAll(c.Path))
	}
	s.byDir[dir] = append(s.byDir[dir], c)
	return c.Path, nil
}

// NoteLog records why the log in the stray folder at path was set aside.
func (s *Store) NoteLog(path, topic string, partition int32, cause error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	dir := filepath.Dir(path)
	if err := s.load(dir); err != nil {
		return err
	}
	c := Copy{Topic: topic, Partition: partition, Time: s.Now(), Path: path, Cause: cause.Error(), WholeLog: true}
	if err := s.writeNote(&c); err != nil {
		return err
	}
	s.byDir[dir] = append(s.byDir[dir], c)
	return nil
}
