package console

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"weir/weirtest"
)

func TestConsoleSaysWhenRecordsAreDeleted(t *testing.T) {
	o := newOperator(t, weirtest.Topic("daily", 1, "retention.ms=86400000"))
	o.send("/topics/config?name=daily", nil).want(http.StatusOK, "segment.ms=6h")
	if strings.Contains(o.send("/topics/config?name=orders", nil).want(http.StatusOK).body, "outlast") {
		t.Error("a topic without retention has the notice")
	}
	preview := o.plan("/topics/configure", url.Values{"name": {"orders"}, "key": {"retention.ms"}, "value": {"1h"}})
	o.send(preview, nil).want(http.StatusOK, "segment.ms=15m")
}
