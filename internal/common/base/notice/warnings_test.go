package notice

import (
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestOnlyLastingWarningsBecomeNotices(t *testing.T) {
	now := time.Unix(1e9, 0)
	b := NewBoard(func() time.Time { return now })
	logger := b.Attach(slog.New(slog.NewTextHandler(new(strings.Builder), nil))).With("part", "x")
	for minute := range 30 {
		logger.Warn("lasting", "topic", "private")
		logger.Info("harmless")
		logger.Warn(GroupFull.Message())
		if minute%15 < 5 {
			logger.Error("passing")
		}
		now = now.Add(time.Minute)
	}
	got := b.Notices()
	if len(got) != 1 || got[0].Kind != WarningRepeats || got[0].Subject != "lasting" || len(got[0].Details) > 0 {
		t.Errorf("%+v", got)
	}
}
