package replication

import (
	"testing"

	"weir/internal/base/vfs"
	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
)

func flushInterval(value string) *records.ConfigRecord {
	return &records.ConfigRecord{ResourceType: image.ResourceBroker, Name: "log.flush.interval.messages", Value: &value}
}

func TestFlushMarkFollowsTheSettings(t *testing.T) {
	e := newEnv(t)
	expect := func(when string, atOnce, afterTick bool) {
		t.Helper()
		for _, want := range []bool{atOnce, afterTick} {
			marked, err := vfs.Exists(e.fs, "/a/.weir-flushed")
			if err != nil || marked != want || marked && e.get(t1, 0).Log().AwaitsFlush() {
				t.Fatalf("%s: marked %t, want %t with all records synced: %v", when, marked, want, err)
			}
			e.Tick(e.clock.Now())
		}
	}
	e.replay(topic("t", t1), part(t1, 0, self, 0, dirA, self))
	e.produce(e.get(t1, 0), "not flushed")
	expect("by default", false, false)
	e.replay(flushInterval("1"))
	expect("turned on", false, true)
	e.replay(topicSetting("t", "retention.ms", "100000"))
	expect("another setting", true, true)
	e.replay(topicSetting("t", "flush.messages", "100"))
	expect("a topic is an exception", false, false)
	e.replay(topicSetting("t", "flush.messages", "1"))
	expect("the exception has ended", false, true)
	e.replay(flushInterval("100"))
	expect("turned off", false, false)
}
