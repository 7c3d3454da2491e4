package broker

import (
	"testing"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/clockguard"
	"weir/internal/node/metadata/image"
)

func TestRetentionWaitsWhileTheClockHasJumped(t *testing.T) {
	n := newNode(t, begin)
	wall := &clock.Skewed{Clock: n.clock}
	n.Broker.clock = wall
	n.openClockGuard()
	n.clockGuard.ObserveBatch(clockguard.NoAuthor, begin.UnixMilli())
	r := n.topic("t", nil)
	for range 2 {
		n.put(r, message{size: 2000})
		n.roll(r)
	}
	n.put(r, message{size: 2000})
	wantStart := func(want int64) {
		t.Helper()
		n.replicas.Retain(n.replicas.DeletionTime())
		if got := r.Log().LogStart(); got != want {
			t.Fatalf("the log starts at %d, want %d", got, want)
		}
	}
	wall.StepWall(30 * 24 * time.Hour)
	wantStart(0)
	n.replay(setting(image.ResourceTopic, "t", "retention.bytes", new("4000")))
	wantStart(1)
	n.replay(setting(image.ResourceBroker, "", "weir.clock.max.skew.ms", new("9223372036854775807")))
	wantStart(3)
}

func TestLoweredRetentionEmptiesATopicAfterASleep(t *testing.T) {
	n := newNode(t, begin)
	wall := &clock.Skewed{Clock: n.clock}
	wall.StepWall(-14 * time.Hour)
	n.Broker.clock = wall
	n.openClockGuard()
	n.clockGuard.ObserveBatch(clockguard.NoAuthor, wall.Now().UnixMilli())
	wall.StepWall(14 * time.Hour)
	r := n.topic("t", nil)
	for range 2 {
		n.put(r, message{size: 2000})
		n.replicas.Retain(n.replicas.DeletionTime())
		n.clock.Advance(time.Minute)
	}
	n.replay(setting(image.ResourceTopic, "t", "retention.ms", new("1000")))
	n.replicas.Retain(n.replicas.DeletionTime())
	if state, start := n.clockGuard.Verdict().State, r.Log().LogStart(); state != clockguard.Stepped || start != 2 {
		t.Fatalf("the clock is %s and the log starts at %d, want stepped and 2", state, start)
	}
}
