package doctor

import (
	"strings"
	"testing"

	"weir/internal/admin"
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
		c.Brokers[0].Dirs[0].Free, c.Brokers[0].Dirs[0].LargestTopic = 0, "t"
		found := Check(c)
		if len(found) != 1 {
			t.Fatalf("%+v: %+v", cleanup, found)
		}
		if _, got, _ := strings.Cut(found[0].Cures[0].Command, "retention.ms="); got != want {
			t.Errorf("%+v: proposes %q, want %q", cleanup, got, want)
		}
	}
}
