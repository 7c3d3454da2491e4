package doctor

import (
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/notice"
)

func TestSkippedRecordsAreNamedWithTheirCommand(t *testing.T) {
	c := healthy()
	c.readOnce(100)
	c.addNotices(1, []notice.Notice{{Kind: notice.GroupSkipped, Subject: "g", Count: 1, Details: map[string]string{
		"topic": "t", "partitions": "0", "other_partitions": "0", "from": "5", "log_start": "20", "to": "90",
	}}})
	expectNoFinding(t, c) // no consumer has lost its position

	c.addNotice(notice.OffsetOutOfRange, "t", 1, time.Hour)
	expectOnly(t, c, Risk, "offsets 5 to 19 of t-0 were deleted")
	expectOnly(t, c, Risk, "also skipped offsets 20 to at most 89")
	expectOnly(t, c, Risk, "weir group seek g start --topic t:0 --yes")

	c.setLog(Log{Start: 90})
	found := Check(c)
	if len(found) != 1 || !strings.Contains(found[0].Why, "deleted since") || len(found[0].Cures) != 1 {
		t.Errorf("nothing can be recovered: %+v", found)
	}

	c.setLog(Log{})
	c.readOnce(20)
	expectNoFinding(t, c)
}
