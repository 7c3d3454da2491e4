package storage

import (
	"math"
	"testing"
	"time"

	"weir/internal/common/base/notice"
	"weir/internal/common/config"
)

func TestOnlyEarlyDeletionsAreReported(t *testing.T) {
	const week = 7 * 24 * time.Hour
	for name, c := range map[string]struct {
		stamped, waited time.Duration // before and after the write
		bytes           int64
		want            notice.Kind
	}{
		"old on arrival":       {2 * week, week + time.Minute, -1, ""},
		"kept for its time":    {0, week + time.Minute, -1, ""},
		"young, but too large": {0, time.Minute, 0, notice.RetentionBytesDeleted},
		"too large for a day":  {0, 24 * time.Hour, 0, ""},
	} {
		e := newEnv(t, func(cfg *config.Topic) { cfg.RetentionMs, cfg.RetentionBytes = week.Milliseconds(), c.bytes })
		board := notice.NewBoard(e.clock.Now)
		e.log.logger = board.Attach(e.log.logger)
		e.append(spec{ts: start.Add(-c.stamped).UnixMilli()})
		e.log.SetHighWatermark(1)
		e.clock.Advance(c.waited)
		if n, err := e.log.Retain(e.clock.Now()); n != 1 || err != nil {
			t.Fatalf("%s: %d segments, %v", name, n, err)
		}
		var got notice.Kind
		for _, n := range board.Notices() {
			got += n.Kind
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// Apache Kafka does not say when records have arrived, so its followers have new files.
func TestDeletionOfCopiedRecordsIsNotReported(t *testing.T) {
	const week = 7 * 24 * time.Hour
	leader := newEnv(t, nil)
	leader.append(spec{ts: start.Add(-week - time.Minute).UnixMilli()})
	leader.log.SetHighWatermark(1)
	old, err := leader.fetch(0)
	if err != nil {
		t.Fatal(err)
	}
	for _, leads := range []bool{false, true} {
		e := newEnv(t, func(cfg *config.Topic) {
			cfg.RetentionBytes, cfg.SegmentMs = 0, time.Hour.Milliseconds()
		})
		board := notice.NewBoard(e.clock.Now)
		e.log.logger = board.Attach(e.log.logger)
		if _, err := e.log.Append(old, Append{LeaderEpoch: math.MaxInt32}); err != nil {
			t.Fatal(err)
		}
		e.log.SetHighWatermark(e.log.LogEnd())
		if leads {
			e.append(spec{ts: start.UnixMilli()})
		}
		if n, err := e.log.Retain(e.clock.Now()); n != 1 || err != nil || board.Notices() != nil {
			t.Errorf("leads: %t: %d segments, %v, %v", leads, n, err, board.Notices())
		}
	}
}
