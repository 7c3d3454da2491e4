package dirs

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/topicset"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/journal"
)

const flushMarkFile = ".weir-flushed"

// maxMarkedStarts bounds the mark of a node that is restarted many times without joining the cluster.
const maxMarkedStarts = 32

// flushMark is what lets a crash count as an ordinary stop. It says that the directory has on disk every record of some
// topics that the broker has acknowledged. The settings at the next start cannot show that, because they may have
// changed since.
//
// Invariants:
//
//   - A topic leaves the mark before its logs stop syncing, and enters only after they have synced their records.
//   - The mark is removed before anything erases the evidence of a loss, such as a checkpoint above a log's end.
//   - It counts only if it names the broker's last registration. So it says nothing after a run of another program,
//     or in a copy of the directory from an earlier run.
//   - A copy of the files may be a backup from any moment of the same run, so the start removes the mark from it.
//     That works only if meta.properties is a new file. The election has further defences.
//
// For example, a broker joins in epoch 7, and loses power. Its next process adds its incarnation to starts, registers
// in epoch 9, and loses power again before it has stored that epoch. The third process finds the incarnation of
// registration 9 in the mark, and so knows that nobody else has used the logs.
type flushMark struct {
	epoch    int64       // the broker epoch in which it was stored
	born     int64       // the birth time of the directory's meta.properties, or 0 if that is unknown
	stopping bool        // the process of that epoch has asked for a controlled shutdown
	closed   bool        // every log was synced since, and the journal removed
	starts   []uuid.UUID // the later incarnations, the newest first
	topics   topicset.Set
}

// encode returns one line, such as "epoch=7 born=1798761600000000000 stopping start=ID start=ID topics=except:a,b".
func (m flushMark) encode() []byte {
	line := fmt.Appendf(nil, "epoch=%d born=%d", m.epoch, m.born)
	if m.stopping {
		line = append(line, " stopping"...)
	}
	if m.closed {
		line = append(line, " closed"...)
	}
	for _, id := range m.starts {
		line = fmt.Appendf(line, " start=%s", id)
	}
	return fmt.Appendf(line, " topics=%s\n", m.topics)
}

// decodeFlushMark returns a mark without topics for any other text. One that is cut short may lack exceptions.
func decodeFlushMark(text string) flushMark {
	line, isWhole := strings.CutSuffix(text, "\n")
	if !isWhole || !strings.HasPrefix(line, "epoch=") {
		return flushMark{}
	}
	var m flushMark
	for field := range strings.SplitSeq(line, " ") {
		var err error
		switch key, value, _ := strings.Cut(field, "="); key {
		case "epoch":
			m.epoch, err = strconv.ParseInt(value, 10, 64)
		case "born":
			m.born, err = strconv.ParseInt(value, 10, 64)
		case "stopping":
			m.stopping = true
		case "closed":
			m.closed = true
		case "start":
			var id uuid.UUID
			id, err = uuid.Parse(value)
			m.starts = append(m.starts, id)
		case "topics":
			m.topics = topicset.Parse(value)
		default:
			return flushMark{}
		}
		if err != nil {
			return flushMark{}
		}
	}
	return m
}

// Registration is the broker's last one, as the metadata has it.
type Registration struct {
	Epoch                int64
	Incarnation          uuid.UUID
	InControlledShutdown bool
	Dirs                 []uuid.UUID
	// Used has the directories of its replicas. Those may have failed since, or may not have been reported.
	Used []uuid.UUID
}

// mayHaveUsed reports whether a blank directory may have been emptied or replaced, and not just added.
func (r Registration) mayHaveUsed(id uuid.UUID) bool {
	return slices.Contains(r.Dirs, id) || slices.Contains(r.Used, id) || slices.Contains(r.Used, uuid.DirUnassigned)
}

// matches reports whether the mark comes from the last registered process, or from one that it has taken over from.
func (m flushMark) matches(last Registration) bool {
	if m.epoch != last.Epoch {
		return slices.Contains(m.starts, last.Incarnation)
	}
	// Files that know nothing of the shutdown are a snapshot from before it.
	return m.stopping || !last.InControlledShutdown
}

// FlushedTopics returns the topics of which the broker's directories have every record that it has acknowledged. Call
// it after Find. Loading the logs can take topics away, so the result is final only with AllLoaded.
func (s *Set) FlushedTopics(last Registration) topicset.Set {
	s.mu.Lock()
	loads := s.loads
	var unchecked []string
	for _, f := range s.failures {
		if !storage.Transient(f.Err) { // a log that lacks only space keeps its records in the journal
			unchecked = append(unchecked, f.Partition.Topic)
		}
	}
	s.mu.Unlock()
	isAbsent := func(id uuid.UUID) bool {
		return !slices.ContainsFunc(loads, func(l *loading) bool { return l.dir.ID == id })
	}
	if len(last.Dirs) == 0 || slices.ContainsFunc(last.Dirs, isAbsent) {
		return topicset.Set{}
	}
	topics := topicset.AllExcept(unchecked...)
	for _, l := range loads {
		if l.isBlank() && !last.mayHaveUsed(l.dir.ID) {
			continue
		}
		mark := l.dir.readFlushMark()
		if !l.dir.Online() || !mark.matches(last) {
			return topicset.Set{}
		}
		topics = topics.Intersect(mark.topics)
	}
	return topics
}

// NoteStart adds this process to the marks. Call it after Find, and before the broker registers.
func (s *Set) NoteStart(incarnation uuid.UUID) {
	g := s.dirGroup()
	for _, d := range s.Dirs() {
		g.Go(func() error {
			d.reviseFlushMark(func(m *flushMark) {
				m.starts = slices.Insert(m.starts[:min(len(m.starts), maxMarkedStarts-1)], 0, incarnation)
			})
			return nil
		})
	}
	_ = g.Wait() // the directories have judged their errors
}

// NoteStopping tells the mark that the broker is about to ask for a controlled shutdown.
func (d *Dir) NoteStopping() {
	d.stopping.Store(true)
	d.reviseFlushMark(func(m *flushMark) { m.stopping = true })
}

// reviseFlushMark changes the mark, if there is one. After a failure the old one remains, which is still true.
func (d *Dir) reviseFlushMark(revise func(*flushMark)) {
	d.markMu.Lock()
	mark := d.readFlushMarkHeld()
	if mark.topics.IsEmpty() {
		d.markMu.Unlock()
		return
	}
	revise(&mark)
	_, err := d.writeFlushMarkHeld(mark)
	d.markMu.Unlock()
	if err != nil {
		d.set.Fail(d, err)
	}
}

// MarkFlushed stores the mark of this run. The logs of the topics must sync every record, and must have synced those
// that they have acknowledged. If it reports false, an earlier mark may remain.
func (d *Dir) MarkFlushed(brokerEpoch int64, topics topicset.Set) bool {
	// A start does not believe a mark that stands without a journal.
	if err := d.journal.Load().Create(); err != nil {
		d.warnOfUnmarked(err)
		return false
	}
	born, err := d.findBirthTime()
	if err != nil {
		d.warnOfUnmarked(err)
		return false
	}
	d.markMu.Lock()
	mark := flushMark{epoch: brokerEpoch, born: born, stopping: d.stopping.Load(), topics: topics}
	stored, err := d.writeFlushMarkHeld(mark)
	d.markMu.Unlock()
	if err != nil {
		d.set.Fail(d, err)
	}
	return stored
}

// writeFlushMarkHeld returns an error only if the directory cannot be synced, which concerns its other files too.
func (d *Dir) writeFlushMarkHeld(mark flushMark) (stored bool, err error) {
	if err := vfs.WriteHint(d.o.FS, filepath.Join(d.Path, flushMarkFile), mark.encode()); err != nil {
		d.warnOfUnmarked(err)
		return false, nil
	}
	err = d.o.FS.SyncDir(d.Path)
	return err == nil, err
}

func (d *Dir) warnOfUnmarked(err error) {
	d.log.Warn("cannot note that every record is on disk; after a crash, partitions may wait for all replicas",
		"dir", d.Path, "err", err)
}

// UnmarkFlushed removes the mark.
func (d *Dir) UnmarkFlushed() {
	if err := d.removeFlushMark(); err != nil {
		d.set.Fail(d, err)
	}
}

func (d *Dir) removeFlushMark() error {
	d.markMu.Lock()
	defer d.markMu.Unlock()
	path := filepath.Join(d.Path, flushMarkFile)
	if _, err := d.o.FS.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := vfs.RemoveHint(d.o.FS, path); err != nil {
		return err
	}
	return d.o.FS.SyncDir(d.Path)
}

// findBirthTime uses meta.properties, because the directory itself is often a mount point that outlasts a restore.
func (d *Dir) findBirthTime() (int64, error) {
	return d.o.FS.BirthTime(filepath.Join(d.Path, checkpoint.MetaFile))
}

// removeCopiedFlushMark removes a mark that was stored in other files than these.
func (l *loading) removeCopiedFlushMark() error {
	d := l.dir
	mark := d.readFlushMark()
	if mark.born == 0 {
		return nil
	}
	born, err := d.findBirthTime()
	if err != nil || born == 0 || born == mark.born {
		return err
	}
	if !l.hadMarker {
		d.log.Warn("the log directory was copied without a clean stop, and an old copy lacks acknowledged records; "+
			"its replicas give way to the others, so start all brokers", "dir", d.Path)
	}
	return d.removeFlushMark()
}

// noteIncompleteJournal removes the mark, unless that is closed and so needs no journal.
func (l *loading) noteIncompleteJournal() error {
	d := l.dir
	mark := d.readFlushMark()
	if mark.closed {
		return nil
	}
	if !mark.topics.IsEmpty() && !l.hadMarker {
		d.log.Warn("the journal is missing or incomplete, so this node may lack its last acknowledged records",
			"dir", d.Path, "files", journal.FilePrefix+"*")
	}
	return d.removeFlushMark()
}

// removeFlushMarkOf follows a loss in a topic. It spares only a mark that is readable, and leaves that topic out.
func (d *Dir) removeFlushMarkOf(topic string) error {
	marked := d.readFlushMark().topics
	if !marked.IsEmpty() && !marked.Has(topic) {
		return nil
	}
	return d.removeFlushMark()
}

// readFlushMark returns a mark without topics if there is none.
func (d *Dir) readFlushMark() flushMark {
	d.markMu.Lock()
	defer d.markMu.Unlock()
	return d.readFlushMarkHeld()
}

func (d *Dir) readFlushMarkHeld() flushMark {
	text, err := vfs.ReadHint(d.o.FS, filepath.Join(d.Path, flushMarkFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		d.log.Warn("cannot tell whether the last run synced every record", "dir", d.Path, "err", err)
	}
	return decodeFlushMark(string(text))
}
