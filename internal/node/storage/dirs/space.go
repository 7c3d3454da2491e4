package dirs

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/space"
	"weir/internal/common/config"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/journal"
	"weir/internal/node/storage/segment"
)

// ReserveFile holds the disk space that the logs of a directory need in order to free more.
const ReserveFile = ".weir-log-reserve"

// DefaultReserveBytes is enough to replace a checkpoint of 50,000 partitions.
const DefaultReserveBytes = 2 << 20

// How far a file may empty the reserve, in percent. Each use leaves a part to those that free space more directly.
const (
	forUpkeep   = 50
	forUploads  = 75
	forDeletion = 100
)

// reserveSpace gives each log directory its reserve and its gate, before recovery writes anything.
func (s *Set) reserveSpace() {
	for _, d := range s.Dirs() {
		reserve, size := space.NewReserve(s.o.FS, filepath.Join(d.Path, ReserveFile)), s.o.ReserveBytes
		if free, total, err := s.o.FS.Free(d.Path); err == nil && total > 0 { // loading the logs reports a failed disk
			d.RecordSpace(free, total)
			size = min(size, int64(total/100))
		}
		err := reserve.Resize(size)
		d.reportReserve(errors.Join(err, reserve.Sync()))
		d.gate = &space.Gate{FS: s.o.FS, Dir: d.Path, Reserve: reserve, Refused: s.o.Full}
	}
	s.o.FS = space.Lend(s.o.FS, s.findClaims)
}

// refillReserve also makes the gate notice what others have written.
func (d *Dir) refillReserve() {
	if d.gate == nil {
		return
	}
	d.gate.Expire()
	err := d.gate.Reserve.Restore()
	d.reportReserve(errors.Join(err, d.gate.Reserve.Sync()))
}

// reportReserve warns once of a reserve that fails. The logs can do without it, and notice a failed disk themselves.
func (d *Dir) reportReserve(err error) {
	if reported := d.reserveFailed.Swap(err != nil); err != nil && !reported {
		d.log.Warn("cannot reserve disk space", "dir", d.Path, "err", err)
	}
}

// BorrowFrom lets deletions use another reserve after their directory's own, which is empty if the disk was full before it was made.
func (s *Set) BorrowFrom(backup *space.Reserve) {
	for _, d := range s.Dirs() {
		if d.gate != nil {
			d.gate.Reserve.BorrowFrom(backup)
		}
	}
}

// UsesReserve reports whether the directory has run out of space. Unlike statfs, it also shows an exhausted quota.
func (d *Dir) UsesReserve() bool { return d.gate != nil && d.gate.Reserve.InUse() }

// Restrict replaces the restrictions of the topics that are filling the directory.
func (d *Dir) Restrict(byTopic map[string]space.Restriction) { d.gate.Restrict(byTopic) }

// ReleasePreallocated reports whether the volume may now show more free space. It may take as long as a sync.
func (d *Dir) ReleasePreallocated() bool {
	released, err := d.gate.ReleasePreallocated()
	if err != nil {
		d.log.Warn("cannot release preallocated disk space", "dir", d.Path, "err", err)
	}
	return released
}

// takeSpaceForLog refuses a new partition of a client's topic on a nearly full disk.
func (d *Dir) takeSpaceForLog(p checkpoint.TopicPartition) error {
	const emptyLogBytes = 8 << 10 // a block for its folder, and one for its topic id
	if config.HoldsState(p.Topic) {
		return nil
	}
	if err := d.gate.TakeSpace(emptyLogBytes); err != nil {
		return &storage.DiskError{Dir: filepath.Join(d.Path, p.String()), Op: "create", Err: fmt.Errorf("%w (%w)", storage.ErrNoSpace, err)}
	}
	return nil
}

// findClaims is the space.Policy of the log directories.
func (s *Set) findClaims(path string) (name, content space.Claim) {
	parent, file := filepath.Dir(path), filepath.Base(path)
	d := s.byPath(parent)
	if d != nil {
		name.Percent, content.Percent = rankTopLevel(file)
	} else {
		d = s.byPath(filepath.Dir(parent))
		name.Percent, content.Percent = rankInLog(filepath.Base(parent), file)
	}
	if d == nil || d.gate == nil {
		return space.Claim{}, space.Claim{}
	}
	name.Reserve, content.Reserve = d.gate.Reserve, d.gate.Reserve
	return name, content
}

// findReplayClaims lets a replay take space for records, which an append may not, because they are acknowledged.
func (d *Dir) findReplayClaims(path string) (name, content space.Claim) {
	if _, isSegment := segment.ParseLogName(filepath.Base(path)); isSegment && d.gate != nil {
		content = space.Claim{Reserve: d.gate.Reserve, Percent: forUploads}
	}
	return name, content
}

// rankTopLevel returns the claims of a hint, a checkpoint or the folder of a log.
func rankTopLevel(file string) (name, content int64) {
	switch {
	case strings.HasPrefix(file, journal.FilePrefix): // the logs can do without more of it
		return forUpkeep, 0
	case strings.HasSuffix(strings.TrimSuffix(file, vfs.StagedName("")), "-checkpoint"):
		return forDeletion, forDeletion
	}
	if _, _, kind, err := storage.ParseDirName(file); err == nil && kind != storage.Current && kind != storage.Future {
		return forDeletion, 0
	}
	return forUpkeep, forUpkeep
}

// rankInLog returns the claims of a file in the folder of a log.
func rankInLog(folder, file string) (name, content int64) {
	_, ext, suffix, ofSegment := segment.ParseName(file)
	switch {
	case strings.HasSuffix(file, vfs.StagedName(segment.ExtSnapshot)): // an upload and a local deletion need it
		return forUploads, forUploads
	case (suffix == segment.SuffixCleaned || suffix == segment.SuffixSwap) && belongsToCoordinator(folder): // nothing else shrinks it
		return forUpkeep, forUpkeep
	case suffix != "", strings.HasSuffix(folder, "-future"):
		return 0, 0
	case strings.HasSuffix(folder, "-stray"), strings.HasSuffix(file, ".stray"):
		return forUpkeep, 0
	case !ofSegment:
		return forUpkeep, forUpkeep
	case ext == segment.ExtSnapshot:
		return forUploads, 0
	case listsRemoteSegments(folder):
		return forDeletion, forUploads
	case ext == segment.ExtLog: // an empty segment replaces the last one that is deleted
		return forDeletion, 0
	}
	return forDeletion, forUpkeep
}

func listsRemoteSegments(folder string) bool {
	topic, _, _, err := storage.ParseDirName(folder)
	return err == nil && config.HoldsState(topic) && !config.IsStateTopic(topic)
}

func belongsToCoordinator(folder string) bool {
	topic, _, _, err := storage.ParseDirName(folder)
	return err == nil && config.IsStateTopic(topic)
}
