package delivery

import (
	"testing"
	"time"

	"weir/internal/common/config"
)

func TestGroupSettings(t *testing.T) {
	s, _, err := config.Load("s.properties", []byte("group.share.delivery.count.limit=7"), nil)
	if err != nil {
		t.Fatal(err)
	}
	e := config.NewEffective(s, nil, nil)
	want := groupSettings{LockDuration: 30 * time.Second, Heartbeat: 5 * time.Second, DeliveryLimit: 7, MaxLocks: 2000, RenewEnabled: true}
	want.ReadCommitted, want.Reset = true, resetEarliest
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
	if got := groupSettingsOf(e.Group(map[string]string{config.KeyShareReset: "latest"})).Reset; got != resetLatest {
		t.Errorf("latest resolves to %d", got)
	}
}

func TestRecordIsGivenUpOnlyWithAQueueOrAChosenLimit(t *testing.T) {
	const limit, queue = config.KeyShareDeliveries, "dlq.jobs"
	for name, c := range map[string]struct {
		file       string
		own        map[string]string
		isDisabled bool
		want       int16
	}{
		"nothing is set":      {},
		"only the bounds":     {file: "group.share.min.delivery.count.limit=4"},
		"the broker's file":   {file: "group." + limit + "=5", want: 5},
		"the group":           {own: map[string]string{limit: "5"}, want: 5},
		"a queue":             {own: map[string]string{queueKey: queue}, want: 5},
		"a queue and a limit": {own: map[string]string{queueKey: queue, limit: "3"}, want: 3},
		"a disabled queue":    {own: map[string]string{queueKey: queue}, isDisabled: true},
	} {
		static, _, err := config.Load("s.properties", []byte(c.file), nil)
		if err != nil {
			t.Fatal(err)
		}
		group := config.NewEffective(static, nil, nil).Group(c.own)
		s := settings{groupSettings: groupSettingsOf(group), queuesEnabled: !c.isDisabled}
		if got := s.limits().Deliveries; got != c.want {
			t.Errorf("%s: the limit is %d, want %d", name, got, c.want)
		}
	}
}
