package quota

import (
	"net/netip"
	"strings"
	"testing"
)

func TestPrecedenceAndSharing(t *testing.T) {
	alice := Client{User: "alice", ID: "app"}
	levels := []struct {
		level Level
		group Client
	}{
		{Level{Named, Named}, alice},
		{Level{Named, Default}, alice},
		{Level{Named, Absent}, Client{User: "alice"}},
		{Level{Default, Named}, alice},
		{Level{Default, Default}, alice},
		{Level{Default, Absent}, Client{User: "alice"}},
		{Level{Absent, Named}, Client{ID: "app"}},
		{Level{Absent, Default}, Client{ID: "app"}},
	}
	var l Limits
	if _, ok := l.Find(alice); ok {
		t.Fatal("a quota without limits")
	}
	for i := len(levels) - 1; i >= 0; i-- {
		l.Set(levels[i].level, alice, float64(i+1))
		if q, ok := l.Find(alice); !ok || q.Limit != float64(i+1) || q.group.Client != levels[i].group {
			t.Errorf("level %d: got %+v", i+1, q)
		}
	}
	for c, want := range map[Client]float64{
		{"alice", "other"}: 2, {"alice", ""}: 3, {"bob", "app"}: 4, {"bob", "other"}: 5, {"bob", ""}: 6, {"", "app"}: 7, {"", ""}: 0,
	} {
		if q, _ := l.Find(c); q.Limit != want {
			t.Errorf("%+v has limit %v, want %v", c, q.Limit, want)
		}
	}
}

func TestLongNamesStayDistinct(t *testing.T) {
	var l Limits
	l.Set(Level{ID: Default}, Client{}, 1)
	long := strings.Repeat("x", 30_000)
	a, _ := l.Find(Client{ID: long + "a"})
	b, _ := l.Find(Client{ID: long + "b"})
	if a.group == b.group || len(a.group.ID) > 128 {
		t.Errorf("groups %q and %q", a.group.ID, b.group.ID)
	}
}

func TestAddresses(t *testing.T) {
	var a Addresses
	named, other := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::1")
	a.Set(named, 5)
	if limit, ok := a.Find(netip.MustParseAddr("::ffff:192.0.2.1")); !ok || limit != 5 {
		t.Errorf("mapped address: %v, %v", limit, ok)
	}
	if _, ok := a.Find(other); ok {
		t.Error("another address is limited without a default")
	}
	a.SetDefault(2)
	for addr, want := range map[netip.Addr]float64{named: 5, other: 2} {
		if limit, ok := a.Find(addr); !ok || limit != want {
			t.Errorf("%v: %v, %v", addr, limit, ok)
		}
	}
}
