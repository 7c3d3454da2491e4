package doctor

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/node/measure/capacity"
)

func TestNoAdviceToGiveUpAnInternalTopicsRecords(t *testing.T) {
	const name = "__transaction_state"
	c := withRunaway(10, 0, func(f *capacity.Forecast) { f.Growing[0].Topic = name })
	c.Topics[0].Name = name
	text := fmt.Sprint(fullDisks(c))
	if !strings.Contains(text, "do not trim or delete the internal topic") || strings.Contains(text, "retention.") {
		t.Error(text)
	}
}

func TestAdviceSetsOnlyARetentionThatHelps(t *testing.T) {
	for name, x := range map[string]struct {
		freeMB       int64
		change       func(*Topic)
		want, unsaid string
	}{
		"a compacted topic": {10, func(t *Topic) { t.Cleanup.Delete = false }, "let compaction", "retention."},
		"a lower cap":       {10, func(t *Topic) { t.Cleanup.RetentionBytes = mb }, "or trim", "retention.bytes="},
		"a short retention": {10, func(t *Topic) { t.Cleanup.RetentionMs = 1000 }, "retention.ms=500", "86400000"},
		"room is left":      {400, func(*Topic) {}, "its present size", "retention.ms="},
	} {
		c := withRunaway(x.freeMB, 0)
		x.change(&c.Topics[0])
		text := fmt.Sprint(c.shrinkTopic("debug", shortDisk{Dir: c.Brokers[0].Dirs[0]}))
		if !strings.Contains(text, x.want) || strings.Contains(text, x.unsaid) {
			t.Errorf("%s: %s", name, text)
		}
	}
}
