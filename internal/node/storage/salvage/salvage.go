// Package salvage keeps copies of records that a follower is about to truncate, in case they were acknowledged.
//
// A copy is a folder TOPIC-PARTITION.ID-stray in the replica's log directory. Apache Kafka refuses to start on folders with other
// names, and neither system serves a stray log. It holds segment files and a note, by which it differs from other stray logs.
// A second Store keeps the evidence of repairs in the same way (evidence.go).
package salvage

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc64"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
	"weir/internal/node/storage/segment"
)

const (
	// Retention is how long a copy is kept.
	Retention = 7 * 24 * time.Hour

	noteFile  = ".weir-truncated"
	fileBytes = 16 << 20 // of one file of a copy, which passes through memory
)

// Copy describes one truncation.
type Copy struct {
	Topic     string    `json:"topic"`
	Partition int32     `json:"partition"`
	From      int64     `json:"from"`      // the first offset removed
	End       int64     `json:"end"`       // the log end before
	KeptEnd   int64     `json:"keptEnd"`   // where the copy ends: below End when it did not fit
	Committed int64     `json:"committed"` // how many records were below the replica's high watermark, which may have been stale
	Bytes     int64     `json:"bytes"`
	Time      time.Time `json:"time"`
	Path      string    `json:"path"`
	Refetched bool      `json:"refetched,omitempty"` // the follower fetched the records again

	// Cause is set for evidence, and for records that an operator has had dropped.
	Cause string `json:"cause,omitempty"`

	// Only of evidence.
	WholeLog bool `json:"wholeLog,omitempty"` // it may be the last copy of some records, so it does not expire
}

// Store holds the copies of one broker. It is safe for concurrent use.
type Store struct {
	FS     vfs.FS
	Now    func() time.Time // the time with which a copy is stamped
	Logger *slog.Logger
	Limit  int64 // bytes of records in each log directory
	// Evidence makes it the store of damaged bytes, which has notes of another name.
	Evidence bool

	mu    sync.Mutex
	byDir map[string][]Copy // read from disk on first use
}

// Keep durably copies the records of log from offset from on, as far as the limit and half of the free disk space allow. A full disk or
// unreadable records shorten the copy, since the replica could otherwise never follow again. After an error the caller must not truncate.
func (s *Store) Keep(log *storage.Log, topic string, partition int32, from int64, refetch bool) (Copy, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	dir, o := filepath.Dir(log.Dir()), log.Offsets()
	from = max(from, log.LocalStart())
	c := Copy{Topic: topic, Partition: partition, From: from, End: o.LogEnd, KeptEnd: from, Time: s.Now().Round(0), Refetched: refetch}
	c.Committed = max(0, o.HighWatermark-from)
	c.Path = strayPath(dir, c, log.TopicID(), log.Epochs())
	room, err := s.room(dir, refetch)
	if err != nil {
		return c, err
	}
	if err := s.write(&c, log, room); err != nil {
		cleanup := s.FS.RemoveAll(c.Path)
		if !vfs.OutOfSpace(err) {
			return c, errors.Join(err, cleanup)
		}
		s.Logger.Error("no disk space for a copy of truncated records", "dir", c.Path, "err", errors.Join(err, cleanup))
		c.KeptEnd, c.Bytes = from, 0
		return c, nil
	}
	s.byDir[dir] = append(s.byDir[dir], c)
	return c, nil
}

func (s *Store) room(dir string, refetch bool) (int64, error) {
	if err := s.load(dir); err != nil {
		return 0, err
	}
	room := s.Limit
	if refetch { // the leader has these records too, so they leave room for records that exist nowhere else
		room /= 2
	}
	for _, c := range s.byDir[dir] {
		room -= c.Bytes
	}
	free, _, err := s.FS.Free(dir)
	return min(room, int64(free/2)), err
}

func (s *Store) write(c *Copy, log *storage.Log, room int64) error {
	if err := s.FS.MkdirAll(c.Path, vfs.DirMode); err != nil {
		return err
	}
	var bases []int64
	for c.KeptEnd < c.End {
		raw, base, next, err := readBatches(log, c.KeptEnd, min(room-c.Bytes, fileBytes))
		if errors.As(err, new(*storage.CorruptError)) {
			s.Logger.Error("damaged records cannot be copied before truncation", "dir", log.Dir(), "err", err)
			break
		}
		if err != nil {
			return err
		}
		if next <= c.KeptEnd || c.Bytes+int64(len(raw)) > room {
			break
		}
		if err := vfs.WriteFileAtomic(s.FS, segment.Path(c.Path, base, segment.ExtLog, ""), raw); err != nil {
			return err
		}
		c.KeptEnd, c.Bytes = next, c.Bytes+int64(len(raw))
		bases = append(bases, base)
	}
	if err := s.writeNote(c); err != nil {
		return err
	}
	s.addIndexes(c.Path, bases)
	return nil
}

// addIndexes creates an empty offset index for each segment of a finished copy. Apache Kafka opens stray logs when it
// starts, and logs an error for a segment without one. It then builds the index, so these need no sync and may fail.
func (s *Store) addIndexes(dir string, bases []int64) {
	for _, base := range bases {
		f, err := s.FS.Open(segment.Path(dir, base, segment.ExtIndex, ""), os.O_WRONLY|os.O_CREATE, vfs.FileMode)
		if err == nil {
			err = f.Close()
		}
		if err != nil {
			s.Logger.Warn("cannot create an index file; the copied records are intact", "dir", dir, "err", err)
			return
		}
	}
}

func (s *Store) notePath(dir string) string {
	if s.Evidence {
		return filepath.Join(dir, evidenceNoteFile)
	}
	return filepath.Join(dir, noteFile)
}

func (s *Store) writeNote(c *Copy) error {
	note, err := json.Marshal(c)
	if err != nil {
		return err
	}
	if err := vfs.WriteFileAtomic(s.FS, s.notePath(c.Path), note); err != nil {
		return err
	}
	return s.FS.SyncDir(filepath.Dir(c.Path))
}

// readBatches returns whole batches from offset from on, at least one, with their first offset and the one after their last.
func readBatches(log *storage.Log, from, maxBytes int64) (raw []byte, base, next int64, err error) {
	res, err := log.Read(from, int(maxBytes), log.LogEnd(), true)
	for _, r := range res.Regions {
		if err == nil {
			raw, err = r.AppendTo(raw)
		}
		r.Release()
	}
	for whole := 0; ; {
		e, _, incomplete := batch.NextEntry(raw[whole:])
		if incomplete != nil {
			return raw[:whole], res.FirstBatchOffset, next, err
		}
		whole, next = whole+e.Len(), e.LastOffset()+1
	}
}

func (s *Store) load(dir string) error {
	if _, loaded := s.byDir[dir]; loaded {
		return nil
	}
	entries, err := s.FS.ReadDir(dir)
	if err != nil {
		return err
	}
	var copies []Copy
	for _, e := range entries {
		if _, _, kind, err := storage.ParseDirName(e.Name()); err != nil || kind != storage.Stray {
			continue
		}
		path := filepath.Join(dir, e.Name())
		c, err := readNote(s.FS, s.notePath(path))
		if err == nil {
			c.Path = path
			copies = append(copies, c)
		} else if !errors.Is(err, fs.ErrNotExist) {
			s.Logger.Warn("unreadable note of truncated records; the folder stays until it is removed by hand", "dir", path, "err", err)
		}
	}
	if s.byDir == nil {
		s.byDir = map[string][]Copy{}
	}
	s.byDir[dir] = copies
	return nil
}

func readNote(fsys vfs.FS, path string) (Copy, error) {
	var c Copy
	note, err := vfs.ReadFile(fsys, path)
	if err == nil {
		err = json.Unmarshal(note, &c)
	}
	if err == nil && c.Time.IsZero() {
		err = errors.New("the note has no time")
	}
	return c, err
}

// FindExpiry returns when Expire will delete the stray folder at path. It reports false for a folder that stays, which
// includes one whose note is unreadable.
func FindExpiry(fsys vfs.FS, path string) (time.Time, bool) {
	for _, name := range []string{noteFile, evidenceNoteFile} {
		c, err := readNote(fsys, filepath.Join(path, name))
		if err == nil && !c.WholeLog {
			return c.Time.Add(Retention), true
		}
	}
	return time.Time{}, false
}

// List returns the copies in a log directory, without those that an operator has removed.
func (s *Store) List(dir string) ([]Copy, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.load(dir); err != nil {
		return nil, err
	}
	s.byDir[dir] = slices.DeleteFunc(s.byDir[dir], func(c Copy) bool {
		_, err := s.FS.Stat(s.notePath(c.Path))
		return errors.Is(err, fs.ErrNotExist)
	})
	return slices.Clone(s.byDir[dir]), nil
}

// Expire deletes the copies in a log directory that are older than Retention.
func (s *Store) Expire(dir string, now time.Time) error {
	copies, err := s.List(dir)
	for _, c := range copies {
		if !c.WholeLog && now.Sub(c.Time) > Retention {
			s.Logger.Info("deleting an expired copy of truncated or damaged records", "dir", c.Path)
			err = errors.Join(err, s.FS.RemoveAll(c.Path))
		}
	}
	_, refresh := s.List(dir)
	return errors.Join(err, refresh)
}

// strayPath names a copy's folder after the copy and whatever else sets it apart, so that a simulation can repeat a run.
func strayPath(dir string, c Copy, distinct ...any) string {
	seed := crc64.Checksum(fmt.Append(nil, append([]any{c}, distinct...)...), crc64.MakeTable(crc64.ISO))
	return filepath.Join(dir, storage.RenamedDirName(c.Topic, c.Partition, storage.Stray, rng.New(seed)))
}
