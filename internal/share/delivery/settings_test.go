package delivery

import (
	"testing"
	"time"

	"weir/internal/config"
)

func TestGroupSettings(t *testing.T) {
	s, _, err := config.Load("s.properties", []byte("group.share.delivery.count.limit=7"), nil)
	if err != nil {
		t.Fatal(err)
	}
	e := config.NewEffective(s, nil, nil)
	want := groupSettings{LockDuration: 30 * time.Second, Heartbeat: 5 * time.Second, DeliveryLimit: 7, MaxLocks: 2000, RenewEnabled: true}
	want.ReadCommitted = true
	if got := groupSettingsOf(e.Group(map[string]string{"share.auto.offset.reset": "sometime"})); got != want {
		t.Errorf("the broker's settings: got %+v, want %+v", got, want)
	}
	want.LockDuration, want.DeliveryLimit, want.MaxLocks = 15*time.Second, 10, 300
	want.RenewEnabled, want.ReadCommitted, want.Reset, want.ResetAge = false, false, resetByDuration, 90*time.Minute
	if got := groupSettingsOf(e.Group(map[string]string{
		"share.record.lock.duration.ms": "1000", "share.delivery.count.limit": "70000", "share.partition.max.record.locks": "300",
		"share.renew.acknowledge.enable": "false", "share.isolation.level": "read_uncommitted",
		"share.auto.offset.reset": "by_duration:PT1H30M",
	})); got != want {
		t.Errorf("the group's settings: got %+v, want %+v", got, want)
	}
	if got := groupSettingsOf(e.Group(map[string]string{"share.auto.offset.reset": "earliest"})).Reset; got != resetEarliest {
		t.Errorf("earliest resolves to %d", got)
	}
}
