package brokers

import (
	"strings"
	"testing"

	g "maragu.dev/gomponents"

	"weir/internal/node/measure/capacity"
	"weir/internal/node/measure/traffic"
	clientload "weir/internal/ops/admin/load"
)

func TestForecastOfADisk(t *testing.T) {
	report := func(fullInMs int64) clientload.Forecast {
		growing := []capacity.Growth{{Topic: "debug", Grown: 50}}
		f := capacity.Forecast{FullInMs: fullInMs, PeriodMs: 60_000, Growing: growing}
		dirs := []capacity.Dir{{Path: "/data", Total: 1000, Forecast: f}}
		return clientload.Forecast{Report: capacity.Report{Dirs: dirs}}
	}
	use := &clientload.TopicUse{}
	use.Writes.Users = []traffic.User{{Client: traffic.Client{User: "shop", ID: "<shipper>"}}}
	const cause = "debug grew by 50 B (written by &lt;shipper&gt; of user shop)"
	for _, x := range []struct {
		forecast   clientload.Forecast
		free       int64
		cell       string
		namesCause bool
	}{
		{report(2_400_000), 500, "about 40 min", true},
		{report(0), 500, "not expected", false},
		{report(0), 1, "Full now", true},
		{clientload.Forecast{Err: clientload.ErrNoReport}, 100, "not measured", false},
	} {
		gr := growth{
			broker: 1, forecasts: clientload.Forecasts{1: x.forecast},
			uses: map[string]*clientload.TopicUse{"debug": use},
		}
		d := dir{Dir: "/data", TotalBytes: 1000, UsableBytes: x.free}
		page := g.Group{gr.renderFullIn(d), gr.renderNotices([]dir{d}), renderForecastBadge(x.forecast)}.String()
		if !strings.Contains(page, x.cell) || strings.Contains(page, cause) != x.namesCause ||
			strings.Contains(page, "Full in about") != strings.HasPrefix(x.cell, "about") {
			t.Errorf("want %q: %s", x.cell, page)
		}
	}
}
