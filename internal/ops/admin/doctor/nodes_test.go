package doctor

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/ops/admin"
)

func TestFullDiskIsNeverGivenALongerOrUselessRetention(t *testing.T) {
	for cleanup, want := range map[admin.Cleanup]string{
		{Delete: true, RetentionMs: -1}:          "86400000",
		{Delete: true, RetentionMs: 604_800_000}: "86400000",
		{Delete: true, RetentionMs: 3_600_000}:   "1800000",
		{Compact: true, RetentionMs: -1}:         "",
	} {
		c := healthy()
		c.Topics[0].Cleanup = cleanup
		c.Brokers[0].Dirs[0].Free = 0
		c.grow("t")
		found := Check(c)
		if len(found) != 1 {
			t.Fatalf("%+v: %+v", cleanup, found)
		}
		_, rest, _ := strings.Cut(strings.Join(listCommands(found[0]), " "), "retention.ms=")
		if got := strings.TrimSuffix(rest, " "+c.ConnectFlags); got != want {
			t.Errorf("%+v: proposes %q, want %q", cleanup, got, want)
		}
	}
}

func TestFullDiskNamesTheGrowingTopicAndTheRemediesThatApply(t *testing.T) {
	for _, x := range []struct {
		topic        string
		cleanup      admin.Cleanup
		trim, remove bool
	}{
		{"orders", admin.Cleanup{Delete: true}, true, true},
		{"prices", admin.Cleanup{Compact: true}, false, true},
		{"__consumer_offsets", admin.Cleanup{Compact: true}, false, false},
		{"__remote_log_metadata", admin.Cleanup{Delete: true}, false, false},
	} {
		c := healthy()
		c.Topics[0].Name, c.Topics[0].Cleanup = x.topic, x.cleanup
		c.Brokers[0].Dirs[0].Free = 0
		c.grow(x.topic)
		got := fmt.Sprint(fullDisks(c)[0].Cures)
		if !strings.Contains(got, x.topic) || strings.Contains(got, "topic trim") != x.trim || strings.Contains(got, "topic delete") != x.remove {
			t.Errorf("%s: %s", x.topic, got)
		}
	}
}
