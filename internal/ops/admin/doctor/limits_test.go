package doctor

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/limit"
	"weir/internal/ops/admin"
)

func TestLimitsAreReportedUntilTheyCalmDown(t *testing.T) {
	now := time.Unix(1000, 0)
	set := limit.NewSet(func() time.Time { return now }, slog.New(slog.DiscardHandler))
	l := set.Register(limit.Spec{Name: "client_connections", Max: 400, Setting: "ulimit -n"})
	examine := func() []Finding {
		c := new(Cluster)
		c.Brokers = []admin.Broker{{ID: 1, Limits: set.Pressures()}}
		return reachedLimits(c)
	}
	l.Add("192.0.2.7", 400)
	l.Report("192.0.2.8")
	if f := examine(); len(f) != 1 || f[0].Severity != Risk || !strings.Contains(f[0].Why, "192.0.2.7 (400)") {
		t.Errorf("while it is full: %+v", f)
	}
	if why := examine()[0].Why; strings.Contains(why, "192.0.2.8") {
		t.Errorf("the client that was kept out is named beside the holder: %s", why)
	}
	if fix := examine()[0].Cures[1]; !strings.Contains(fix.What, "ulimit -n") || !strings.Contains(fix.Cost, "restart") {
		t.Errorf("the setting, or that it needs a restart, is missing: %+v", fix)
	}
	l.Release("192.0.2.7", 400)
	if f := examine(); len(f) != 1 || f[0].Severity != Advice || !strings.Contains(f[0].Why, "192.0.2.8") {
		t.Errorf("just after: %+v", f)
	}
	now = now.Add(10 * time.Minute)
	if f := examine(); len(f) != 0 {
		t.Errorf("later: %+v", f)
	}
}
