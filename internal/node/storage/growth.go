package storage

import (
	"errors"
	"fmt"
	"time"

	"weir/internal/node/storage/producer"
)

// GrowthError refuses the records of a topic that is filling a nearly full disk. It wraps ErrNoSpace.
type GrowthError struct {
	Topic       string
	Grown, Room int64 // bytes
}

func (e *GrowthError) Error() string {
	return fmt.Sprintf("the broker's disk is nearly full, and topic %s is filling it: "+
		"it has grown by %d bytes, and %d are left; its writes resume when there is room", e.Topic, e.Grown, e.Room)
}

func (e *GrowthError) Unwrap() error { return ErrNoSpace }

// checkTopicGrowth refuses a leader's records if their topic is filling a nearly full disk. A follower takes whatever
// its leader has stored, and transaction markers always pass.
func (l *Log) checkTopicGrowth(batches []byte, a Append) error {
	r := l.gate.FindRestriction(l.topic)
	refuses := r.LeadersRefuse && !r.Spared[l.partition] && (a.Assign || a.FromSource)
	if !refuses || holdsOnlyMarkers(batches) {
		return nil
	}
	return &DiskError{Dir: l.Dir(), Op: "append", Err: &GrowthError{Topic: l.topic, Grown: r.Grown, Room: r.Room}}
}

// explainGap replaces the error for a gap in the sequence numbers if the topic's growth is restricted. The batches that
// were in flight after a refused one have such a gap, and their producer should see the real cause.
func (l *Log) explainGap(refusal error, batches []byte, a Append) error {
	mayBeRetry := errors.As(refusal, new(*producer.ForgottenError))
	if mayBeRetry || !errors.Is(refusal, producer.ErrOutOfOrderSequence) {
		return refusal
	}
	if err := l.checkTopicGrowth(batches, a); err != nil {
		return err
	}
	return refusal
}

// CompactsEarly reports whether the log is filling a nearly full disk, so that compaction should not wait for its
// thresholds. A refused topic would never reach them. A ratio of 1 is a way to turn compaction off.
func (l *Log) CompactsEarly() bool {
	return l.gate.FindRestriction(l.topic).CompactsEarly && l.cfg.Load().MinCleanableDirtyRatio < 1
}

// CheckEarlyOutput returns ErrNoSpace if an early run's output has grown too large for the room that other topics need.
func (c *Compaction) CheckEarlyOutput(outputBytes int64) error {
	if r := c.l.gate.FindRestriction(c.l.topic); r.CompactsEarly && outputBytes > r.Room {
		return &DiskError{Dir: c.dir, Op: "compact", Err: ErrNoSpace}
	}
	return nil
}

// MeasureOlder returns about how many of the oldest bytes have timestamps before a time. It reads only indexes.
func (l *Log) MeasureOlder(than time.Time) (int64, error) {
	return onView(&l.view, func(v *view) (older int64, err error) {
		for i, s := range v.segments {
			largestMs, err := l.local.largestTimestamp(s)
			if err != nil {
				return 0, err
			}
			if largestMs < than.UnixMilli() {
				older += v.end(i)
				continue
			}
			part, err := s.MeasureOlder(than.UnixMilli())
			if err != nil {
				return 0, l.health.readError(s, s.BaseOffset(), err)
			}
			return older + part, nil
		}
		return older, nil
	})
}
