package replication

import (
	"slices"
	"testing"

	"weir/internal/metadata/image"
	"weir/internal/metadata/policy"
)

func TestReplicasFollowAFormerSettingUntilItEnds(t *testing.T) {
	for _, x := range []struct {
		owner, setting string
		holds          [2]bool // for the two topics
	}{
		{"topic." + t1.String(), "retention.ms", [2]bool{true, false}},
		{"broker.1", "log.retention.ms", [2]bool{true, true}},
		{"broker.2", "log.retention.ms", [2]bool{}},
		{"cluster", "log.retention.ms", [2]bool{true, true}},
	} {
		e := newEnv(t)
		e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1), topic("b", t2), part(t2, 0, 1, 0, dirA, 1))
		key := policy.Former{Owner: x.owner, Setting: x.setting, UntilMs: 1}.Key()
		store := func(value *string) [2]bool {
			e.replay(image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, key, value).Record)
			return [2]bool{e.get(t1, 0).Log().Config().RetentionMs < 0, e.get(t2, 0).Log().Config().RetentionMs < 0}
		}
		if got := store(new("-1")); got != x.holds {
			t.Errorf("%s: the topics keep their records: %v", key, got)
		}
		if got := store(nil); got != [2]bool{} {
			t.Errorf("after the end of %s, the topics keep their records: %v", key, got)
		}
	}
}

func TestTopicsAreShortOfSpaceOnlyWhileTheirDiskIs(t *testing.T) {
	e := newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1), topic("b", t2), part(t2, 0, 1, 0, dirB, 1))
	for _, want := range [][]string{nil, {"a"}, nil} {
		if e.o.FS = e.fs; want != nil {
			e.o.FS = noRoom{e.fs}
		}
		e.diskA().reclaim(start)
		if got := e.ListShortTopics(); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
