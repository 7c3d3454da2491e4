package dirs

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"weir/internal/base/topicset"
	"weir/internal/base/vfs"
	"weir/internal/protocol/uuid"
	"weir/internal/storage/checkpoint"
)

// flushMarkFile holds a broker epoch and a set of topics. While it exists, every record of them that the broker has
// acknowledged in that epoch or before is on disk. The settings at the next start cannot show that, because they may
// have changed since.
const flushMarkFile = ".weir-flushed"

// flushMarkHead precedes the topics. It must never be a bare number, which release 0.8 would trust.
func flushMarkHead(brokerEpoch int64) string { return fmt.Sprintf("epoch=%d topics=", brokerEpoch) }

// consumedMark is the text of a mark that counts only for this run; see consumeFlushMark.
type consumedMark struct {
	mu   sync.Mutex // held while the file is removed
	text string
}

// MarkFlushed stores the mark, for all topics that are within the limits. Their logs must flush every record, and must
// have synced their earlier ones. If it reports false, an earlier mark may remain.
func (d *Dir) MarkFlushed(brokerEpoch int64, limits ...topicset.Set) bool {
	topics := topicset.AllExcept()
	for _, limit := range limits {
		topics = topics.Intersect(limit)
	}
	text := []byte(flushMarkHead(brokerEpoch) + topics.String() + "\n")
	if err := d.writeFlushMark(text); err != nil {
		d.log.Warn("cannot note that every record is flushed; after a power cut, partitions may wait for all replicas",
			"dir", d.Path, "err", err)
		return false
	}
	if err := d.o.FS.SyncDir(d.Path); err != nil {
		d.set.Fail(d, err)
		return false
	}
	return true
}

// UnmarkFlushed removes the mark.
func (d *Dir) UnmarkFlushed() {
	if err := d.removeFlushMark(); err != nil {
		d.set.Fail(d, err)
	}
}

func (d *Dir) removeFlushMark() error {
	d.consumed.mu.Lock()
	defer d.consumed.mu.Unlock()
	d.consumed.text = ""
	return d.removeFlushMarkFile()
}

// removeFlushMarkOf follows a loss in a topic. It spares only a mark that is readable, and leaves that topic out.
func (d *Dir) removeFlushMarkOf(topic string) error {
	d.consumed.mu.Lock()
	marked := parseFlushedTopics(d.readFlushMarkLocked())
	d.consumed.mu.Unlock()
	if !marked.IsEmpty() && !marked.Has(topic) {
		return nil
	}
	return d.removeFlushMark()
}

// consumeFlushMark moves the mark into memory, because a log's folder is missing. This run can still tell whether
// that log matters. The next one could not, because this one overwrites the checkpoints that show the loss.
func (d *Dir) consumeFlushMark() error {
	d.consumed.mu.Lock()
	defer d.consumed.mu.Unlock()
	d.consumed.text = d.readFlushMarkLocked()
	return d.removeFlushMarkFile()
}

// readFlushMarkLocked returns "" if there is no mark.
func (d *Dir) readFlushMarkLocked() string {
	text, err := vfs.ReadHint(d.o.FS, filepath.Join(d.Path, flushMarkFile))
	if errors.Is(err, fs.ErrNotExist) {
		return d.consumed.text
	}
	if err != nil {
		d.log.Warn("cannot tell whether the last run flushed every record", "dir", d.Path, "err", err)
		return ""
	}
	return string(text)
}

func (d *Dir) removeFlushMarkFile() error {
	path := filepath.Join(d.Path, flushMarkFile)
	if _, err := d.o.FS.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := vfs.RemoveHint(d.o.FS, path); err != nil {
		return err
	}
	return d.o.FS.SyncDir(d.Path)
}

// WasFlushed reports whether FlushedTopics has any.
func (s *Set) WasFlushed(brokerEpoch int64, ids []uuid.UUID) bool {
	return !s.FlushedTopics(brokerEpoch, ids).IsEmpty()
}

// FlushedTopics returns the topics that some directories all have in the mark of a broker epoch, after a power cut.
// After a clean stop or a kill there are none, because Verdict then has better evidence. Call it after Find.
func (s *Set) FlushedTopics(brokerEpoch int64, ids []uuid.UUID) topicset.Set {
	s.mu.Lock()
	loads := s.loads
	s.mu.Unlock()
	if len(ids) == 0 {
		return topicset.Set{}
	}
	topics := topicset.AllExcept()
	for _, id := range ids {
		i := slices.IndexFunc(loads, func(l *loading) bool { return l.dir.ID == id })
		if i < 0 {
			return topicset.Set{}
		}
		topics = topics.Intersect(loads[i].readFlushedTopics(brokerEpoch))
	}
	return topics
}

func (l *loading) readFlushedTopics(brokerEpoch int64) topicset.Set {
	if l.hadMarker || l.sameSession {
		return topicset.Set{}
	}
	l.dir.consumed.mu.Lock()
	defer l.dir.consumed.mu.Unlock()
	text := l.dir.readFlushMarkLocked()
	if !strings.HasPrefix(text, flushMarkHead(brokerEpoch)) {
		return topicset.Set{}
	}
	return parseFlushedTopics(text)
}

// parseFlushedTopics returns none for a mark that is cut short, because it may lack exceptions.
func parseFlushedTopics(mark string) topicset.Set {
	_, rest, _ := strings.Cut(mark, " topics=")
	topics, isWhole := strings.CutSuffix(rest, "\n")
	if !isWhole {
		return topicset.Set{}
	}
	return topicset.Parse(topics)
}

// lacksFolder reports whether the last run had records of a partition that has no folder here now.
func (l *loading) lacksFolder() bool {
	present := map[checkpoint.TopicPartition]bool{}
	for _, f := range l.found {
		present[f.p] = true
	}
	for _, offsets := range []checkpoint.Offsets{l.recovery, l.highs} {
		for p, offset := range offsets {
			if offset > 0 && !present[p] {
				return true
			}
		}
	}
	return false
}
