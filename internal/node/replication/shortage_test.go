package replication

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
)

// newTimedEnv has the default timers of retention. Topic a has one record, which is an hour old.
func newTimedEnv(t *testing.T, replicas ...int32) *env {
	e := newEnv(t)
	e.o.Intervals = Intervals{InitialDelay: 30 * time.Second, Retention: 5 * time.Minute}
	p := part(t1, 0, 1, 0, dirA, replicas...).(*records.PartitionRecord)
	p.ISR = []int32{self}
	e.replay(topic("a", t1), p)
	e.produce(e.get(t1, 0), "x")
	e.clock.Advance(time.Hour)
	return e
}

// runFor does the upkeep of some time, and sends the requests for other brokers' sizes.
func (e *env) runFor(d time.Duration) {
	for range d / upkeepEvery {
		e.clock.Advance(upkeepEvery)
		e.Tick(e.clock.Now())
		e.leaderSizes.refresh(e.t.Context())
	}
}

func TestShorterRetentionFreesAShortDiskWithinSeconds(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(*env)
		deletes bool
	}{
		"short of space":  {func(*env) {}, true},
		"with room":       {func(e *env) { e.o.FS = e.fs }, false},
		"doubtful clock":  {func(e *env) { e.o.DeletionTime = func() time.Time { return start } }, false},
		"after the start": {func(e *env) { e.began = e.clock.Now() }, false},
	} {
		t.Run(name, func(t *testing.T) {
			e := newTimedEnv(t, 1)
			e.o.FS = noRoom{e.fs}
			c.prepare(e)
			e.runFor(2 * time.Second)
			e.replay(topicSetting("a", "retention.ms", "60000"))
			e.runFor(2 * time.Second)
			isDeleted := e.get(t1, 0).Log().Size() == 0 && e.count("/a/a-0", ".log.deleted") == 0
			if isDeleted != c.deletes {
				t.Errorf("deleted: got %t, want %t", isDeleted, c.deletes)
			}
		})
	}
}

// spacedFollower holds partition 0 of topic a on a volume of 1 GiB.
type spacedFollower struct {
	sizedLeader
	free int64
}

func (f spacedFollower) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	res, err := sizedLeader{sizes: []int64{900}}.Do(ctx, req)
	dir := &res.(*kmsg.DescribeLogDirsResponse).Dirs[0]
	dir.TotalBytes, dir.UsableBytes = 1<<30, f.free
	return res, err
}

func TestLeaderAppliesShorterRetentionForAShortFollower(t *testing.T) {
	for free, deletes := range map[int64]bool{100: true, 1 << 29: false, -1: false} {
		e := newTimedEnv(t, 1, 2)
		requests := 0
		e.o.Connect = func(int32, string) Peer {
			requests++
			return spacedFollower{free: free}
		}
		e.replay(topicSetting("a", "max.message.bytes", "999"))
		e.runFor(2 * time.Second)
		if requests != 0 {
			t.Errorf("%d requests before retention has changed", requests)
		}

		e.replay(topicSetting("a", "retention.ms", "60000"))
		e.runFor(2 * time.Second)
		if isDeleted := e.get(t1, 0).Log().LogStart() > 0; isDeleted != deletes {
			t.Errorf("with %d bytes free, deleted: got %t, want %t", free, isDeleted, deletes)
		}

		e.clock.Advance(e.o.Intervals.Retention)
		e.runFor(2 * time.Second)
		if requests != 1 {
			t.Errorf("got %d requests, want 1", requests)
		}
	}
}
