package dirs

import (
	"fmt"
	"testing"
	"time"

	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

func TestSegmentRemovedAfterACrashIsToldFromOneDeleted(t *testing.T) {
	p := tp("t", 0)
	remove := func(n *node, base int64) {
		for _, ext := range []string{"log", "index", "timeindex"} {
			noError(n.t, n.disk.RemoveAll(fmt.Sprintf("/a/t-0/%020d.%s", base, ext)))
		}
	}
	retain := func(n *node, l *storage.Log) {
		cfg := *l.Config()
		cfg.CleanupDelete, cfg.RetentionBytes = true, l.Size()/2
		l.SetConfig(&cfg)
		l.SetHighWatermark(l.LogEnd())
		if deleted, err := l.Retain(n.clock.Now()); deleted != 1 {
			n.t.Fatalf("retention deleted %d segments: %v", deleted, err)
		}
	}
	for name, c := range map[string]struct {
		change  func(*node, *storage.Log)
		missing bool
	}{
		"oldest removed": {func(n *node, _ *storage.Log) { remove(n, 0) }, true},
		"middle removed": {func(n *node, _ *storage.Log) { remove(n, 2) }, true},
		"compacted one removed": {func(n *node, l *storage.Log) {
			noError(n.t, n.set.SetCleaned(p, l, 4), n.set.WriteLogStarts())
			remove(n, 2)
		}, true},
		"retention begun": {retain, false},
		"retention finished": {func(n *node, l *storage.Log) {
			retain(n, l)
			noError(n.t, l.RunDeletes(n.clock.Now().Add(time.Hour)))
		}, false},
		"Kafka's retention": {func(n *node, _ *storage.Log) {
			remove(n, 0)
			n.write("/a/t-0/"+checkpoint.LeaderEpochFile, "0\n1\n0 2\n")
		}, false},
		"Kafka's compaction": {func(n *node, _ *storage.Log) {
			remove(n, 2)
			n.write("/a/"+checkpoint.CleanerOffsetFile, "0\n1\nt 0 4\n")
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.start()
			n.threeSegments()
			noError(t, n.set.WriteRecoveryPoints(), n.set.WriteLogStarts())
			l, _ := n.set.Log(p)
			c.change(n, l)
			for start := range 2 {
				noError(t, n.set.Crash())
				l, _ = n.start().Log(p)
				if err := l.Audit(0).Damage; (err != nil) != c.missing {
					t.Fatalf("start %d: missing segments: %v\n%s", start, err, &n.log)
				}
			}
		})
	}
}
