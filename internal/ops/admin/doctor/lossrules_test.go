package doctor

import (
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/notice"
)

func TestOneLossIsOneFinding(t *testing.T) {
	c := healthy()
	other := c.Topics[0]
	other.Name = "u"
	c.Topics = append(c.Topics, other)
	c.addNotice(notice.RecordsLost, "t", 1, time.Minute)
	c.addNotice(notice.RecordsLost, "u", 1, time.Second)
	c.addNotice(notice.TailUnverified, "t", 1, time.Minute)
	if found := Check(c); len(found) != 1 || found[0].Title != "records are lost in t, u" || found[0].Severity != Risk {
		t.Errorf("%+v", found)
	}
}

func TestRemovedPrefixHidesNoOtherLoss(t *testing.T) {
	c := healthy()
	advisesTrim := func() bool { return strings.Contains(Check(c)[0].Cures[0].What, "weir topic trim") }
	c.addNotice(notice.RecordsLost, "t", 1, time.Second)
	removal := c.Notices[notice.RecordsLost]["t"]
	removal.Details = map[string]string{"local_start": "7"}
	c.Notices[notice.RecordsLost]["t"] = removal
	if !advisesTrim() {
		t.Errorf("after a removal: %+v", Check(c))
	}
	c.addNotice(notice.RecordsLost, "u", 1, time.Minute)
	if advisesTrim() {
		t.Errorf("beside another loss: %+v", Check(c))
	}
}
