package observe

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/notice"
	"weir/internal/node/storage"
)

func TestOnlyLastingStallsAreLoggedOnce(t *testing.T) {
	var out strings.Builder
	board := notice.NewBoard(time.Now)
	s := StallReporter{Logger: board.Attach(slog.New(slog.NewTextHandler(&out, nil)))}
	at := func(offset int64) storage.Stall {
		return storage.Stall{Kind: notice.RetentionBlocked, Reason: "stuck", Offset: offset}
	}
	for pass := range int64(4) {
		s.report(map[topicPartition]storage.Stall{{"a", 0}: at(7), {"a", 1}: at(0), {"moving", 0}: at(pass)})
	}
	if got := out.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "topic=a partitions=2 partition=0 offset=7 cause=stuck") {
		t.Error(got)
	}
	if got := board.Notices(); len(got) != 1 {
		t.Errorf("while it lasts: %v", got)
	}
	if s.report(nil); board.Notices() != nil {
		t.Errorf("after its end: %v", board.Notices())
	}
}
