package cleaner

import (
	"errors"
	"math"
	"testing"

	"weir/internal/common/config"
	"weir/internal/node/storage"
	"weir/internal/node/storage/segment"
)

// fakeSegment has 100 bytes.
type fakeSegment struct {
	base, firstMs, largestMs int64
	err                      error
}

func (s fakeSegment) BaseOffset() int64                    { return s.base }
func (s fakeSegment) Size() int64                          { return 100 }
func (s fakeSegment) FirstTimestamp() (int64, bool, error) { return s.firstMs, true, s.err }

func (s fakeSegment) LargestTimestamp() (segment.TimestampOffset, error) {
	return segment.TimestampOffset{Timestamp: s.largestMs}, s.err
}

func lags(minMs, maxMs int64, ratio float64) *config.Topic {
	return &config.Topic{MinCompactionLagMs: minMs, MaxCompactionLagMs: maxMs, MinCleanableDirtyRatio: ratio}
}

// The closed segments begin at 0, 10, 20 and 30, which are also their timestamps. The active one begins at 40, and now is 100.
func TestBacklog(t *testing.T) {
	const never = math.MaxInt64
	plain := lags(0, never, 0.5)
	for name, c := range map[string]struct {
		topic          *config.Topic
		dirty, settled int64
		second         fakeSegment // replaces the one at offset 10
		want           backlog
		due            bool
	}{
		"never cleaned":                  {topic: plain, settled: 45, want: backlog{limit: 40, ready: 4}, due: true},
		"the log starts later":           {topic: plain, dirty: 15, settled: 45, want: backlog{limit: 40, done: 1, ready: 3, cleanBytes: 200}, due: true},
		"the ratio must be exceeded":     {topic: plain, dirty: 20, settled: 45, want: backlog{limit: 40, done: 2, ready: 2, cleanBytes: 200}},
		"a low ratio":                    {topic: lags(0, never, 0.2), dirty: 30, settled: 45, want: backlog{limit: 40, done: 3, ready: 1, cleanBytes: 300}, due: true},
		"all is clean":                   {topic: plain, dirty: 40, settled: 45, want: backlog{limit: 40, done: 4, cleanBytes: 400}},
		"checkpoint at the log end":      {topic: lags(0, 1, 0), dirty: 45, settled: 45, want: backlog{limit: 40, done: 4, cleanBytes: 400}},
		"checkpoint inside a segment":    {topic: plain, dirty: 25, settled: 45, want: backlog{limit: 40, done: 2, ready: 2, cleanBytes: 300}},
		"settled inside a segment":       {topic: plain, settled: 25, want: backlog{limit: 20, ready: 2}, due: true},
		"settled up to a segment's end":  {topic: plain, settled: 30, want: backlog{limit: 30, ready: 3}, due: true},
		"settled below the checkpoint":   {topic: plain, dirty: 20, settled: 12, want: backlog{limit: 20, done: 2, cleanBytes: 200}},
		"the checkpoint's segment waits": {topic: plain, dirty: 25, settled: 28, want: backlog{limit: 20, done: 2, cleanBytes: 300}},

		"too young":          {topic: lags(85, never, 0.5), settled: 45, want: backlog{limit: 20, ready: 2}, due: true},
		"exactly old enough": {topic: lags(80, never, 0.5), settled: 45, want: backlog{limit: 30, ready: 3}, due: true},
		"all too young":      {topic: lags(1000, never, 0.5), settled: 45},
		"a young segment holds back old ones": {
			topic: lags(5, never, 0), settled: 45, second: fakeSegment{base: 10, largestMs: 99}, want: backlog{limit: 10, ready: 1}, due: true,
		},
		"a young segment that is done": {
			topic: lags(5, never, 0), dirty: 20, settled: 45, second: fakeSegment{base: 10, largestMs: 99},
			want: backlog{limit: 40, done: 2, ready: 2, cleanBytes: 200}, due: true,
		},
		"a future timestamp without a minimum lag": {
			topic: plain, settled: 45, second: fakeSegment{base: 10, largestMs: 999}, want: backlog{limit: 40, ready: 4}, due: true,
		},
		"no timestamp is read without a lag": {
			topic: plain, settled: 45, second: fakeSegment{base: 10, err: errors.New("unreadable")}, want: backlog{limit: 40, ready: 4}, due: true,
		},

		"overdue":                      {topic: lags(0, 70, 0.9), dirty: 20, settled: 45, want: backlog{limit: 40, done: 2, ready: 2, cleanBytes: 200, overdueMs: 10}, due: true},
		"not overdue yet":              {topic: lags(0, 80, 0.9), dirty: 20, settled: 45, want: backlog{limit: 40, done: 2, ready: 2, cleanBytes: 200}},
		"timestamp 0 is never overdue": {topic: lags(0, 70, 1), settled: 45, want: backlog{limit: 40, ready: 4, overdueMs: 20}, due: true},
		"overdue but nothing is ready": {topic: lags(0, 70, 0), dirty: 20, settled: 22, want: backlog{limit: 20, done: 2, cleanBytes: 200, overdueMs: 10}},
		"a waiting segment is overdue": {
			topic: lags(0, 90, 1), settled: 12, second: fakeSegment{base: 10, firstMs: 5}, want: backlog{limit: 10, ready: 1, overdueMs: 5}, due: true,
		},
	} {
		closed := []fakeSegment{{}, {10, 10, 10, nil}, {20, 20, 20, nil}, {30, 30, 30, nil}}
		if c.second.base != 0 {
			closed[1] = c.second
		}
		s := survey{topic: c.topic, nowMs: 100, wallMs: 100, dirty: c.dirty, settled: c.settled, active: 40}
		got, err := findBacklog(s, closed)
		c.want.dirty, c.want.readyBytes = c.dirty, int64(100*c.want.ready)
		if err != nil || got != c.want || got.worthRun(c.topic) != c.due {
			t.Errorf("%s: %+v, due %v, %v; want %+v, due %v", name, got, got.worthRun(c.topic), err, c.want, c.due)
		}
	}
}

func TestNoBacklogWithoutClosedSegments(t *testing.T) {
	topic := lags(0, 1, 0)
	if got, err := findBacklog(survey{topic: topic, nowMs: 100, settled: 5}, []fakeSegment{}); err != nil || got != (backlog{}) || got.dirtyRatio() != 0 {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestUnreadableTimestampIsAnError(t *testing.T) {
	unreadable := errors.New("unreadable")
	for _, topic := range []*config.Topic{lags(1, math.MaxInt64, 0), lags(0, 1, 0)} {
		if _, err := findBacklog(survey{topic: topic, settled: 10, active: 10}, []fakeSegment{{err: unreadable}}); err != unreadable {
			t.Errorf("lags %d and %d: %v", topic.MinCompactionLagMs, topic.MaxCompactionLagMs, err)
		}
	}
}

func TestCheckpointWithinLog(t *testing.T) {
	for checkpoint, want := range map[int64]bool{9: false, 10: true, 45: true, 46: false} {
		if got := withinLog(checkpoint, storage.Offsets{LogStart: 10, LogEnd: 45}); got != want {
			t.Errorf("checkpoint %d: %v", checkpoint, got)
		}
	}
}
