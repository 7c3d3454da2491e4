package dirs

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/journal"
	"weir/internal/node/storage/segment"
)

const simMetadataLog = "/a/" + metadataLogDir

// faults is the state of the machine in TestJournalSimulation.
type faults struct {
	calm     int // the mean number of steps between faults
	fuse     int // the file operations up to the next fault; 0 if none is due
	fuseOn   func(op errfs.Op, name string) bool
	fuseSync bool // the fault is a failed sync

	dead        bool // the process has ended, so none of its operations takes effect
	syncFailed  bool
	refusedFile string // its pages were refused in the background, which its next sync reports

	volumes     map[string]*memfs.Volume // nil unless the disks are full
	copyOnWrite bool                     // a full disk does not even let the journal be overwritten
	wereFull    bool                     // so the last block of a journal may be one that was refused
}

func (s *simulation) isBroken() bool { return s.dead || s.syncFailed }

func isJournal(name string) bool { return strings.HasPrefix(filepath.Base(name), journal.FilePrefix) }

func (s *simulation) drawFault() {
	if s.fuse == 0 && s.oneIn(s.calm) {
		s.arm(s.dice.IntN(16))
	}
	if s.volumes != nil && s.oneIn(6) {
		s.freeSpace()
	}
}

func (s *simulation) arm(after int) {
	s.fuse, s.fuseSync = after+1, s.oneIn(5)
	switch {
	case s.fuseSync:
		s.fuse = after/3 + 1
		s.fuseOn = func(op errfs.Op, name string) bool {
			_, err := s.disk.Stat(name) // a file keeps the name by which it was opened
			return op == errfs.Sync && err == nil && (isJournal(name) || strings.HasSuffix(name, segment.ExtLog))
		}
	case s.oneIn(4):
		s.fuse = after/3 + 1
		s.fuseOn = func(op errfs.Op, _ string) bool { return op == errfs.Sync || op == errfs.SyncDir }
	default:
		s.fuseOn = func(op errfs.Op, _ string) bool { return op.Changes() }
	}
}

func (s *simulation) intercept(op errfs.Op, name string) error {
	if s.overlaps && op == errfs.Sync && !s.isBroken() {
		s.overlap(name)
	}
	if s.dead {
		return syscall.EIO
	}
	if s.verbose && op.Changes() {
		fmt.Fprintln(&s.log, "   ", op, name)
	}
	if op == errfs.Sync && name == s.refusedFile {
		s.refusedFile = ""
		return s.failSync(name)
	}
	if s.fuse > 0 && s.fuseOn(op, name) {
		s.fuse--
		if s.fuse == 0 {
			return s.strike(name)
		}
	}
	s.unmarked = s.unmarked || op == errfs.Remove && filepath.Base(name) == flushMarkFile
	if s.volumes != nil && s.copyOnWrite && op == errfs.Write && isJournal(name) {
		return syscall.ENOSPC
	}
	return nil
}

func (s *simulation) strike(name string) error {
	if s.fuseSync {
		return s.failSync(name)
	}
	s.observe()
	s.note("death")
	s.dead = true
	return syscall.EIO
}

// failSync leaves the unsynced pages readable, and lets later syncs succeed.
func (s *simulation) failSync(name string) error {
	s.note("failed sync", name)
	s.require(s.disk.FailWriteback(name))
	s.syncFailed = true
	return pick(s.dice, syscall.EIO, syscall.ENOSPC)
}

// tidyAway removes the journal's files, tokens or guards under the running node. No fault strikes until they are back.
func (s *simulation) tidyAway() {
	s.freeSpace()
	if s.refusedFile != "" {
		return
	}
	s.fuse = 0
	paths, _ := s.readJournals()
	for _, name := range s.ls(simMetadataLog) {
		if journal.IsToken(name) {
			paths = append(paths, filepath.Join(simMetadataLog, name))
		}
	}
	if len(paths) == 0 {
		return
	}
	for _, d := range s.set.Dirs() {
		s.require(d.journal.Load().Create())
		paths = append(paths, filepath.Join(d.Path, journal.GuardFolder))
	}
	path := pick(s.dice, paths...)
	s.note("tidied", path)
	s.require(s.disk.Remove(path))
	s.require(s.disk.SyncDir(filepath.Dir(path)))
	s.checkpointAll()
}

func (s *simulation) recoverFromFault() {
	if !s.dead { // callers that have not heard of the failure try again
		s.syncLogs(s.listLive())
		s.checkpoint()
		s.observe()
	}
	s.stopAfterFault()
	s.restart(excuses{})
}

func (s *simulation) stopAfterFault() {
	if s.syncFailed && !s.dead {
		for _, d := range s.set.Dirs() {
			s.set.Fail(d, syscall.EIO)
		}
	}
	if s.oneIn(2) {
		s.cutPower()
		return
	}
	evict := s.syncFailed && s.oneIn(3)
	s.kill()
	if evict {
		s.note("evict")
		s.require(s.disk.Evict("/"))
	}
}

func (s *simulation) kill() {
	s.note("kill")
	s.dead, s.fuse = true, 0
	s.set.Crash() // its errors are those of a dead process
	for _, p := range s.parts {
		p.log = nil
	}
}

func (s *simulation) cutPower() {
	s.kill()
	s.note("power cut")
	if s.oneIn(4) {
		s.disk = s.disk.Crash(nil)
		return
	}
	s.disk = s.disk.Crash(s.dice)
}

func (s *simulation) findVolume(name string) *memfs.Volume {
	return s.volumes[name[:min(2, len(name))]]
}

func (s *simulation) fillDisks() {
	s.volumes, s.copyOnWrite = map[string]*memfs.Volume{}, s.oneIn(3)
	s.wereFull = true
	s.note("full disks", s.copyOnWrite)
	for _, dir := range []string{"/a", "/b"} {
		v := &memfs.Volume{Dirs: []string{dir}, Capacity: volumeBytes}
		v.Foreign = s.disk.Room(v) - s.dice.Int64N(1000)
		s.volumes[dir] = v
	}
}

func (s *simulation) freeSpace() {
	s.note("free space")
	s.volumes = nil
}

// refuseWriteback lets the disk refuse pages that the journal has yet to copy.
func (s *simulation) refuseWriteback() {
	p := s.pickLive()
	if p == nil || p.promoted || s.volumes != nil || !s.appendTo(p, true) {
		return
	}
	s.note("refused writeback", p.name)
	s.fuse = 0
	base := p.log.ClosedSegments()
	files, err := s.disk.ReadDir(p.log.Dir())
	s.require(err)
	for _, f := range files {
		if offset, ok := segment.ParseLogName(f.Name()); ok && !slices.Contains(base, offset) {
			s.refusedFile = filepath.Join(p.log.Dir(), f.Name())
		}
	}
	s.require(s.disk.FailWriteback(s.refusedFile))
	if s.oneIn(2) {
		s.require(s.disk.Evict(s.refusedFile))
	}
	s.syncFailed = true
	s.syncLogs([]*modelPartition{p})
}

// readJournals returns the content of the files by their paths.
func (s *simulation) readJournals() (paths []string, content map[string][]byte) {
	content = map[string][]byte{}
	for _, dir := range []string{"/a", "/b"} {
		for i := range 2 {
			path := filepath.Join(dir, fmt.Sprint(journal.FilePrefix, i))
			raw, err := vfs.ReadFile(s.disk, path)
			if !errors.Is(err, fs.ErrNotExist) {
				s.require(err)
				paths, content[path] = append(paths, path), raw
			}
		}
	}
	return paths, content
}

func (s *simulation) storeFile(path string, content []byte) {
	s.require(vfs.WriteFileAtomic(s.disk, path, content))
	s.require(s.disk.SyncVolume("/"))
}

// damageJournal removes a file or flips a bit. It spares the last round, in which damage is the same as a torn write.
func (s *simulation) damageJournal() {
	const generationAt, saltAt, headerLen, roundStartAt = 8, 16, 44, 16
	s.burst()
	if s.isBroken() {
		return
	}
	s.cutPower()
	paths, content := s.readJournals()
	if len(paths) < 4 {
		s.fail("a running node has only the journal files %v", paths)
	}
	path := pick(s.dice, paths[:pick(s.dice, 2, 4)]...)
	raw, sibling := content[path], paths[slices.Index(paths, path)^1]
	length := headerLen
	if last := bytes.LastIndex(raw, raw[saltAt:saltAt+8]); last >= headerLen && !isZero(raw[generationAt:saltAt]) {
		length = int(binary.BigEndian.Uint32(raw[last+roundStartAt:]))
		if bytes.Compare(raw[generationAt:saltAt], content[sibling][generationAt:saltAt]) < 0 {
			length = last + roundStartAt
		}
	}
	pos := pick(s.dice, s.dice.IntN(length), length-1)
	if s.oneIn(4) {
		removed := pick(s.dice, []string{path}, []string{path, sibling})
		s.note("damage", "removed", removed)
		for _, path := range removed {
			s.require(s.disk.Remove(path))
		}
		s.require(s.disk.SyncVolume("/"))
	} else {
		s.note("damage", path, pos)
		s.require(s.disk.FlipBit(path, int64(pos), uint(s.dice.IntN(8))))
	}
	s.mustVouch = false
	s.restart(excuses{lossIn: filepath.Dir(path), distrusted: !s.wereFull})
}

// replaceFolder puts another log in the place of one that the journal knows, as an operator might.
func (s *simulation) replaceFolder() {
	p := s.pickSettled()
	if p == nil || p.committed > 0 || p.log.LocalStart() > 0 || len(p.records) == 0 {
		return
	}
	s.syncNames()
	if s.isBroken() {
		return
	}
	// A replay cannot tell whose a missing segment is, unless the topic id differs.
	folder, id, hasRolled := p.log.Dir(), p.id, len(p.log.ClosedSegments()) > 0
	s.cutPower()
	s.note("replaced folder", folder)
	p.forget()
	var raw []byte
	if hasRolled || s.oneIn(2) {
		id = uuid.Random(s.dice)
	} else {
		raw = s.buildBatch(0, p.epoch, 4000+s.serial)
		p.records = []modelRecord{{raw: raw}}
	}
	p.id, p.acked = id, int64(len(p.records))
	s.require(errors.Join(s.disk.RemoveAll(folder), s.disk.MkdirAll(folder, 0o755)))
	identity := checkpoint.PartitionMetadata{TopicID: id}
	s.require(checkpoint.WritePartitionMetadata(s.disk, filepath.Join(folder, checkpoint.PartitionFile), identity))
	s.storeFile(segment.Path(folder, 0, segment.ExtLog, ""), raw)
	s.mustVouch = false
	s.restart(excuses{})
}

func isZero(b []byte) bool { return bytes.Count(b, []byte{0}) == len(b) }

func (s *simulation) removeTokens() {
	for _, name := range s.ls(simMetadataLog) {
		if journal.IsToken(name) {
			s.require(s.disk.Remove(filepath.Join(simMetadataLog, name)))
		}
	}
	s.require(s.disk.SyncDir(simMetadataLog))
}

// tidyAfterCrash does what an operator may do, and what Apache Kafka does before it meets the guard.
func (s *simulation) tidyAfterCrash() {
	pick(s.dice, s.kill, s.cutPower)()
	s.note("tidied after a crash")
	s.removeTokens()
	s.restart(excuses{})
}

// obeyRefusal does what the message says, if a start refuses. It must refuse unless the journals are empty.
func (s *simulation) obeyRefusal() {
	const generationAt, saltAt = 8, 16
	paths, content := s.readJournals()
	isLive := func(path string) bool { return !isZero(content[path][generationAt:saltAt]) }
	o := s.options()
	o.FS = s.disk
	err := Check(o)
	if isRefused := errors.As(err, new(*journal.MissingTokenError)); isRefused != slices.ContainsFunc(paths, isLive) {
		s.fail("after another program has run, the start returns %v", err)
	}
	if err != nil {
		s.note("doubted")
	}
	for _, path := range paths {
		s.require(s.disk.Remove(path))
	}
	s.require(s.disk.SyncVolume("/"))
}

// runOtherProgram lets a broker work on the logs that ignores the journal and the mark, and removes the token. It is
// either release 0.8, or Apache Kafka after the operator has removed the guards.
func (s *simulation) runOtherProgram() {
	e := excuses{otherProgram: true}
	if s.oneIn(2) {
		s.kill()
	} else {
		s.cutPower()
		e.lossIn = "/"
	}
	s.note("other program")
	paths, content := s.readJournals()
	for _, path := range paths {
		s.require(s.disk.Remove(path))
	}
	s.mustVouch = false
	s.restart(e)
	for range 6 {
		pick(s.dice, s.truncate, s.truncate, s.append, s.compact, s.recreate)()
	}
	s.syncNames()
	s.kill()
	for _, path := range paths {
		s.storeFile(path, content[path])
	}
	s.removeTokens()
	isKafka := s.oneIn(2)
	for _, dir := range []string{"/a", "/b"} {
		if isKafka {
			s.require(s.disk.RemoveAll(filepath.Join(dir, journal.GuardFolder)))
		} else {
			s.storeFile(filepath.Join(dir, ".weir-extents"), nil)
		}
	}
	s.require(s.disk.SyncVolume("/"))
	s.cutPower()
	s.obeyRefusal()
	s.mustVouch = false
	s.restart(excuses{distrusted: true})
}
