package dirs

import (
	"errors"
	"time"

	"weir/internal/common/base/topicset"
	"weir/internal/common/protocol/uuid"
)

// A broker maintains each directory from goroutines of its own. These helpers maintain all of them in turn.

func (s *Set) writeAll(write func(*Dir) error) (err error) {
	for _, d := range s.Dirs() {
		err = errors.Join(err, write(d))
	}
	return err
}

func (s *Set) WriteRecoveryPoints() error { return s.writeAll((*Dir).WriteRecoveryPoints) }
func (s *Set) WriteLogStarts() error      { return s.writeAll((*Dir).WriteLogStarts) }
func (s *Set) WriteHighWatermarks() error { return s.writeAll((*Dir).WriteHighWatermarks) }

func (s *Set) Tick(now time.Time) {
	for _, d := range s.Dirs() {
		d.Tick(now)
	}
}

func (s *Set) SyncNames() {
	for _, d := range s.Dirs() {
		d.SyncNames()
	}
}

// isTrusted reports whether a broker whose last epoch was 7 keeps its place, by its clean stop or by its marks.
func (s *Set) isTrusted() bool {
	return s.Verdict().PreviousEpoch == 7 || s.WasFlushed(7, []uuid.UUID{idOfA, idOfB})
}

// WasFlushed reports whether some directories have a mark of a broker epoch, for any topic.
func (s *Set) WasFlushed(epoch int64, ids []uuid.UUID) bool {
	return !s.FlushedTopics(Registration{Epoch: epoch, Dirs: ids}).IsEmpty()
}

func (s *Set) MarkFlushed(epoch int64) {
	for _, d := range s.Dirs() {
		d.MarkFlushed(epoch, topicset.AllExcept())
	}
}

func (s *Set) UnmarkFlushed() {
	for _, d := range s.Dirs() {
		d.UnmarkFlushed()
	}
}
