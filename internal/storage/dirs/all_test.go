package dirs

import (
	"errors"
	"time"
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

func (s *Set) MarkFlushed(epoch int64) {
	for _, d := range s.Dirs() {
		d.MarkFlushed(epoch)
	}
}

func (s *Set) UnmarkFlushed() {
	for _, d := range s.Dirs() {
		d.UnmarkFlushed()
	}
}
