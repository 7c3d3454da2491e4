package replication

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage/checkpoint"
)

func brokerSetting(name, key, value string) records.Metadata {
	r := records.NewConfigRecord()
	r.ResourceType, r.ResourceName, r.Name, r.Value = image.ResourceBroker, name, key, &value
	return &r
}

func TestThrottles(t *testing.T) {
	e := newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1, 2), part(t1, 1, 1, 0, dirA, 1, 2), brokerSetting("1", "leader.replication.throttled.rate", "1000"))
	e.replay(topicSetting("a", leaderThrottled, "1:1, 0:2"), topicSetting("a", followerThrottled, "*"))
	shrink := func(p int32) {
		r := records.NewPartitionChangeRecord()
		r.TopicID, r.PartitionID, r.ISR = t1, p, []int32{1}
		e.replay(&r)
	}
	if e.get(t1, 1).ThrottledFor(2) {
		t.Fatal("a follower in sync is throttled")
	}
	shrink(0)
	shrink(1)
	if e.get(t1, 0).ThrottledFor(2) || !e.get(t1, 1).ThrottledFor(2) {
		t.Fatal("the list names partition 1 on this broker, and partition 0 on another")
	}
	if !e.get(t1, 0).ThrottledFollower() {
		t.Fatal("* is all")
	}
	l := e.LeaderThrottle()
	l.Record(9_000)
	if l.Exceeded() { // over the ten seconds that count at least
		t.Fatal("exceeded by 900 bytes per second")
	}
	l.Record(9_000)
	if !l.Exceeded() {
		t.Fatal("not exceeded by 1800 bytes per second")
	}
	e.clock.Advance(19 * time.Second)
	if l.Exceeded() {
		t.Fatal("still exceeded when nothing has passed for long")
	}
	if l.Record(1 << 40); !l.Exceeded() {
		t.Fatal("not exceeded")
	}
	e.replay(brokerSetting("1", "leader.replication.throttled.rate", "9223372036854775807"), topicSetting("a", leaderThrottled, ""))
	if l.Exceeded() || e.get(t1, 1).ThrottledFor(2) {
		t.Fatal("throttled without a limit")
	}

	for _, level := range []string{"", "1"} {
		e.replay(brokerSetting(level, "follower.replication.throttled.rate", "1000"))
		f := e.throttles.follower
		if f.Record(1 << 20); !f.Exceeded() {
			t.Fatalf("follower.replication.throttled.rate of %q: not exceeded", level)
		}
		e.replay(unset(brokerSetting(level, "follower.replication.throttled.rate", "")))
		if f.Exceeded() {
			t.Fatalf("follower.replication.throttled.rate of %q: exceeded when it is gone", level)
		}
	}
}

func TestFollowerThrottleHoldsOnlyReplicasOutsideTheISR(t *testing.T) {
	for name, c := range map[string]struct {
		isr, elr, adding []int32
		drainKey         string
		want             int64
	}{
		"in the ISR":        {isr: []int32{2, self}, want: 1},
		"in the ELR":        {isr: []int32{2}, elr: []int32{self}},
		"catching up":       {isr: []int32{2}},
		"drained":           {isr: []int32{2}, drainKey: image.DrainKey(self), want: 1},
		"rejoining":         {isr: []int32{2}, drainKey: image.RejoiningKey(self), want: 1},
		"drained and added": {isr: []int32{2}, adding: []int32{self}, drainKey: image.DrainKey(self)},
	} {
		follow(t, func(t *testing.T, e *env, l *fakeLeader) {
			e.replay(topic("a", t1), topicSetting("a", followerThrottled, "*"))
			e.replay(brokerSetting("1", "follower.replication.throttled.rate", "1"))
			e.throttles.follower.Record(1 << 30)
			l.lead(3)
			l.produce(t, "first of the epoch")
			state := part(t1, 0, 2, 3, dirA, 2, self).(*records.PartitionRecord)
			state.ISR = c.isr
			state.EligibleLeaderReplicas = c.elr
			state.AddingReplicas = c.adding
			if c.drainKey != "" {
				e.replay(brokerSetting("", c.drainKey, "manual"))
			}
			e.replay(state)
			synctest.Wait()
			if got := e.get(t1, 0).Log().LogEnd(); got != c.want {
				t.Errorf("%s: the follower has copied %d records, want %d", name, got, c.want)
			}
		})
	}
}

const logDirsRate = "replica.alter.log.dirs.io.max.bytes.per.second"

// stalledMove begins to move partition 0 of topic a to /b, and returns when its throttle holds it. resume lifts that and waits
// for the end of the move.
func stalledMove(t *testing.T, e *env) (resume func()) {
	t.Helper()
	e.replay(brokerSetting("1", logDirsRate, "1"))
	for n := range int64(30) {
		if err := numbered(e.get(t1, 0), n, strings.Repeat("x", moveChunk/10)); err != nil {
			t.Fatal(err)
		}
	}
	if err := e.Move("a", 0, "/b"); err != nil {
		t.Fatal(err)
	}
	p, done := checkpoint.TopicPartition{Topic: "a"}, make(chan error, 1)
	go func() { done <- e.move(t.Context(), p) }()
	synctest.Wait()
	if future, _ := e.o.Dirs.FutureLog(p); future == nil || future.LogEnd() > 10 {
		t.Fatal("more than one chunk was copied at a byte a second")
	}
	return func() {
		e.replay(unset(brokerSetting("1", logDirsRate, "")))
		e.clock.Advance(throttledPause)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
}

func TestThrottledMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, p := newEnv(t), checkpoint.TopicPartition{Topic: "a"}
		e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1))
		compaction, err := e.get(t1, 0).Log().BeginCompaction()
		if err != nil {
			t.Fatal(err)
		}
		resume := stalledMove(t, e)
		if compaction.Check() == nil || !e.Moving(p) {
			t.Error("the log may be compacted while it is copied")
		}
		resume()
		if _, at := e.o.Dirs.Log(p); at.ID != dirB || e.Moving(p) {
			t.Fatalf("without the throttle the log is in %s", at.Path)
		}
	})
}

// A topic is deleted, created again and moved while the move of its predecessor waits.
func TestMoveDoesNotFillItsSuccessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEnv(t)
		e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1))
		resume := stalledMove(t, e)
		e.replay(&records.RemoveTopicRecord{TopicID: t1})
		e.replay(topic("a", t2), part(t2, 0, 1, 0, dirA, 1))
		if err := e.Move("a", 0, "/b"); err != nil {
			t.Fatal(err)
		}
		resume()
		if log, _ := e.o.Dirs.Log(checkpoint.TopicPartition{Topic: "a"}); log != e.get(t2, 0).Log() || log.LogEnd() != 0 {
			t.Fatalf("the new topic's log is %s, with %d records", log.Dir(), log.LogEnd())
		}
	})
}

// unset makes a setting the end of one.
func unset(r records.Metadata) records.Metadata {
	r.(*records.ConfigRecord).Value = nil
	return r
}
