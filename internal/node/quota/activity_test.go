package quota

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestActivityHasTheUnitOfTheLimit(t *testing.T) {
	q := perClientID("ana", "app", 1000)
	for name, use := range map[string]func(l *Ledger){
		"produce":     func(l *Ledger) { l.Record(q, 0, 50) },
		"fetch":       func(l *Ledger) { l.Admit(q, 0, 50, false); l.Admit(q, 0, 900, true) },
		"share fetch": func(l *Ledger) { l.Spend(q, 0, 50) },
		"request":     func(l *Ledger) { l.RecordWork(q, 0, 500*time.Millisecond) },
		"mutation": func(l *Ledger) {
			allowance := l.Allow(q, 0, true)
			allowance.Take(50)
			l.Settle(q, 0, allowance)
		},
	} {
		l := NewLedger(defaultWindow())
		use(l)
		if got := listActivity(l, 0); !slices.Equal(got, []Activity{{Client: Client{ID: "app"}, Rate: 5}}) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestThrottleTimeIsARecentAverage(t *testing.T) {
	l, q := NewLedger(defaultWindow()), perClientID("ana", "app", 1000)
	for _, step := range []struct {
		nowMs      int64
		throttleMs int32
		want       float64
	}{{0, 100, 100}, {1000, 300, 200}, {30_000, 800, 400}, {60_000, 200, 500}, {200_000, 7, 7}} {
		l.Record(q, step.nowMs, 1)
		l.RecordThrottle(q, step.nowMs, step.throttleMs)
		if got := listActivity(l, step.nowMs); len(got) != 1 || got[0].ThrottleMs != step.want {
			t.Errorf("%+v: got %+v", step, got)
		}
	}
}

func TestWaitingClientStaysListed(t *testing.T) {
	l, q := NewLedger(defaultWindow()), perClientID("ana", "app", 1000)
	l.RecordThrottle(q, 0, l.Record(q, 0, 100_000))
	want := []Activity{{Client: Client{ID: "app"}, ThrottleMs: 90_000}}
	if got := listActivity(l, 89_000); !slices.Equal(got, want) || l.Len() != 0 {
		t.Errorf("while it waits: %+v, and %d groups count towards the limit", got, l.Len())
	}
	if got := listActivity(l, 150_000); len(got) != 1 || got[0].ThrottleMs != 0 {
		t.Errorf("a minute later: %+v", got)
	}
}

func TestIdleClientsStayListedForAnHour(t *testing.T) {
	l := NewLedger(defaultWindow())
	for i := range MaxShown + 10 {
		l.Record(perClientID("ana", strconv.Itoa(i), 1000), 0, 1)
	}
	if got := listActivity(l, historyMs); len(got) != MaxShown || got[0].Rate != 0 {
		t.Errorf("%d idle clients", len(got))
	}
	if got := listActivity(l, historyMs+60_000); len(got) != 0 {
		t.Errorf("%d clients after an hour", len(got))
	}
}

func TestNamedAndThrottledClientsDoNotHideEachOther(t *testing.T) {
	named, throttled := Activity{named: true}, Activity{ThrottleMs: 1}
	for many, one := range map[Activity]Activity{named: throttled, throttled: named} {
		shown := SelectShown(append(slices.Repeat([]Activity{many}, 2*MaxShown), one))
		if len(shown) != MaxShown || !slices.Contains(shown, one) {
			t.Errorf("%+v is not among %d", one, len(shown))
		}
	}
}

func TestInventedClientsDoNotHideAConfiguredOne(t *testing.T) {
	var limits Limits
	limits.Set(Level{ID: Default}, Client{}, 1)
	limits.Set(Level{ID: Named}, Client{ID: "billing"}, 1)
	l := NewLedger(defaultWindow())
	throttle := func(id string, size float64) {
		q, _ := limits.Find(Client{User: "ana", ID: id})
		l.RecordThrottle(q, 0, l.Record(q, 0, size))
	}
	for i := range MaxGroups + 10 {
		throttle(strconv.Itoa(i), 1000)
	}
	throttle("billing", 11)
	all := SelectShown(listActivity(l, 0))
	if all[0].ID != "billing" || all[0].ThrottleMs != 1000 || len(l.histories) > MaxGroups+1 {
		t.Errorf("%+v is the first of %d throttled groups", all[0], len(l.histories))
	}
	if got := listActivity(l, historyMs/2); len(got) != 1 {
		t.Errorf("%d groups remain after their throttle times", len(got))
	}
}

func TestLongNameStaysReadable(t *testing.T) {
	if got := shorten("CN=billing," + strings.Repeat("é", 200)); !strings.HasPrefix(got, "CN=billing,é") {
		t.Errorf("%q", got)
	}
}

func listActivity(l *Ledger, nowMs int64) (all []Activity) {
	l.VisitActivity(nowMs, func(a Activity) { all = append(all, a) })
	return all
}
