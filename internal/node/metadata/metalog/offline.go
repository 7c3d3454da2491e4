package metalog

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/segment"
)

// Stored is what the metadata directory of a stopped node holds, committed or not.
type Stored struct {
	Image       *image.Image   // without an unfinished metadata transaction
	End         kraft.Position // zero when there are no records
	TimestampMs int64          // of the last record
	Snapshot    kraft.Position // the newest one
	Version     int16          // kraft.version
	Voters      kraft.VoterSet // of a static quorum, the ids in quorum-state
	Epoch       int32          // the highest that the node has seen
	Committed   kraft.Position // the last known to be committed; after End if the log has lost records
	TornTail    error          // why the bytes after End were ignored; nil when there are none
}

// Inspect reads a metadata directory whose directory id is id. It writes nothing. Damage other than a torn tail is an error.
func Inspect(fsys vfs.FS, dir string, id uuid.UUID) (*Stored, error) {
	l := &Log{o: Options{FS: fsys, Dir: dir, Self: kraft.Replica{Dir: id}}, dir: filepath.Join(dir, PartitionDir)}
	r := &inspection{Log: l, s: Stored{Image: image.New()}}
	entries, err := fsys.ReadDir(l.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return &r.s, nil
	} else if err != nil {
		return nil, err
	}
	if r.hint, err = l.readHint(); err != nil {
		return nil, err
	}
	var hasSnapshot bool
	for _, e := range entries { // sorted by name
		if id, ok := parseFileName(e.Name()); ok {
			r.s.Snapshot, hasSnapshot = id, true
		}
	}
	if hasSnapshot {
		if err := r.loadSnapshot(); err != nil {
			return nil, err
		}
	}
	var segments []string
	for _, e := range entries {
		if base, ok := segment.ParseLogName(e.Name()); ok {
			if base <= r.s.Snapshot.Offset { // the snapshot covers the earlier ones
				segments = segments[:0]
			}
			segments = append(segments, filepath.Join(l.dir, e.Name()))
		}
	}
	for i, path := range segments {
		if err := r.loadSegment(path, i == len(segments)-1); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	if err := r.loadQuorum(); err != nil {
		return nil, err
	}
	r.s.Image, r.s.Committed = r.s.Image.Visible(), r.hint.End
	return &r.s, nil
}

// inspection is a running Inspect. Its Log is not open: it only names and reads files.
type inspection struct {
	*Log
	s       Stored
	members kraft.Members
}

func (r *inspection) loadSnapshot() error {
	id := r.s.Snapshot
	head, err := readHead(r.o.FS, r.path(id))
	if err != nil {
		return err
	}
	r.s.End, r.s.TimestampMs, r.members.Log = id, head.timestampMs, head.control
	if id.Offset > 0 { // otherwise it holds no state
		r.s.Image, err = r.imageOf(r.path(id), id)
	}
	return err
}

func (r *inspection) loadSegment(path string, last bool) error {
	f, err := r.o.FS.Open(path, os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	start, err := skipCovered(f, r.s.Snapshot.Offset)
	if err != nil {
		return err
	}
	size := int(start)
	for b, err := range batches(fileFrom(f, start)) {
		if err != nil {
			return r.judgeTail(path, size, last, err)
		}
		size += b.Len()
		if r.s.End == r.s.Snapshot && (b.NextOffset() <= r.s.End.Offset || b.LeaderEpoch() < r.s.End.Epoch) {
			continue // the snapshot covers or has replaced it
		}
		if err := r.loadBatch(b); err != nil {
			return fmt.Errorf("offset %d: %w", r.s.End.Offset, err)
		}
	}
	return nil
}

// judgeTail returns cause unless the unreadable bytes from position on can be a write that a crash interrupted.
func (r *inspection) judgeTail(path string, position int, last bool, cause error) error {
	var ioErr *fs.PathError
	if !last || errors.As(cause, &ioErr) || r.hint.Durable && r.s.End.Offset < r.hint.End.Offset {
		return cause
	}
	if r.hint.End.Offset == 0 { // nothing says what was synced, so an intact batch further on is taken as evidence of damage
		raw, err := vfs.ReadFile(r.o.FS, path)
		if err != nil {
			return err
		}
		for i := position + 1; i < len(raw); i++ {
			b, _, err := batch.Next(raw[i:])
			if err == nil && b.BaseOffset() > r.s.End.Offset && b.BaseOffset() < r.s.End.Offset+int64(len(raw)) && b.CheckCRC() {
				return cause
			}
		}
	}
	r.s.TornTail = fmt.Errorf("%s: %w", path, cause)
	return nil
}

func (r *inspection) loadBatch(b batch.Batch) error {
	// The CRC covers neither offset nor epoch. An epoch begins with a control batch.
	if at := r.s.End; b.BaseOffset() != at.Offset || b.LeaderEpoch() < at.Epoch || b.LeaderEpoch() > at.Epoch && !b.IsControl() {
		return fmt.Errorf("a batch with offset %d and epoch %d cannot follow epoch %d", b.BaseOffset(), b.LeaderEpoch(), at.Epoch)
	}
	if b.IsControl() {
		cs, err := membership(b)
		if err != nil {
			return err
		}
		r.members.Log = append(r.members.Log, cs...)
	} else {
		recs, err := parse(b, &r.buf)
		if err != nil {
			return err
		}
		if r.s.Image, err = applyAll(r.s.Image, recs, endOf(b)); err != nil {
			return err
		}
	}
	r.s.End, r.s.TimestampMs = endOf(b), b.MaxTimestamp()
	return nil
}

func (r *inspection) loadQuorum() error {
	state, _, err := checkpoint.ReadQuorumState(r.o.FS, r.statePath())
	if errors.Is(err, fs.ErrNotExist) {
		state = records.NewQuorumStateData()
	} else if err != nil {
		return err
	}
	var static []kraft.Voter
	for _, v := range state.CurrentVoters {
		static = append(static, kraft.Voter{Replica: kraft.Replica{ID: v.VoterID}})
	}
	if r.members.Static, err = kraft.NewVoterSet(static); err != nil {
		return fmt.Errorf("%s: %w", r.statePath(), err)
	}
	r.s.Voters, r.s.Version = r.members.At(r.s.End.Offset + 1)
	r.s.Epoch = max(state.LeaderEpoch, r.s.End.Epoch, r.hint.End.Epoch)
	return nil
}

// SnapshotName returns the path of a snapshot below the metadata directory.
func SnapshotName(id kraft.Position) string { return filepath.Join(PartitionDir, fileName(id)) }

// InstallSnapshot atomically adds a snapshot to the metadata directory of a stopped node. If its epoch is newer than the log's,
// the next start, of Apache Kafka too, replaces the log with it.
func InstallSnapshot(fsys vfs.FS, dir string, c Content, nowMs int64) error {
	part := filepath.Join(dir, PartitionDir)
	if err := fsys.MkdirAll(part, vfs.DirMode); err != nil {
		return err
	}
	if err := fsys.SyncDir(dir); err != nil {
		return err
	}
	return writeFile(fsys, filepath.Join(dir, SnapshotName(c.ID)), c, nowMs, 8<<20)
}
