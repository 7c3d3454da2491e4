package doctor

import (
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/notice"
)

func TestRecalledLossIsOnlyAdvice(t *testing.T) {
	c := healthy()
	c.addNotice(notice.TailUnverified, "t", 0, time.Minute)
	expectOnly(t, c, Advice, "without its last records")
	c.addNotice(notice.ReplicasSkipped, "t", 1, time.Minute)
	found := Check(c)
	if len(found) != 1 || !strings.Contains(found[0].Title, "unclean election") {
		t.Errorf("beside the first leader's report: %+v", found)
	}
}
