package config

import (
	"strings"
	"testing"
	"time"
)

// A consumer group has its own settings, within what the broker allows, or the broker's, of which
// group.consumer.assignment.interval.ms may change while it runs.
func TestGroupMs(t *testing.T) {
	s, _, err := Load("s.properties", []byte("process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@h:1\nlisteners=PLAINTEXT://:1,C://:2\ncontroller.listener.names=C\nlog.dirs=/d\n"+
		"group.consumer.max.session.timeout.ms=50000\ngroup.consumer.heartbeat.interval.ms=6000\n"), nil)
	if err != nil {
		t.Fatal(err)
	}
	now := NewEffective(s, map[string]string{"group.consumer.assignment.interval.ms": "70"}, nil)
	for _, c := range []struct {
		key, own string
		want     time.Duration
	}{
		{"consumer.session.timeout.ms", "", 45 * time.Second},
		{"consumer.session.timeout.ms", "46000", 46 * time.Second},
		{"consumer.session.timeout.ms", "60000", 50 * time.Second},
		{"consumer.session.timeout.ms", "1", 45 * time.Second},
		{"consumer.heartbeat.interval.ms", "", 6 * time.Second},
		{"consumer.heartbeat.interval.ms", "7000", 7 * time.Second},
		{"consumer.assignment.interval.ms", "", 70 * time.Millisecond},
		{"consumer.assignment.interval.ms", "0", 0},
		{"consumer.assignment.interval.ms", "x", 70 * time.Millisecond},
	} {
		own := map[string]string{}
		if c.own != "" {
			own[c.key] = c.own
		}
		if got := now.GroupMs(c.key, own); got != c.want {
			t.Errorf("%s %q: %v, not %v", c.key, c.own, got, c.want)
		}
	}
}

func TestShareAndStreamsGroupSettings(t *testing.T) {
	s, _, err := Load("s.properties", []byte("group.share.delivery.count.limit=7\ngroup.streams.num.standby.replicas=1\n"), nil)
	if err != nil {
		t.Fatal(err)
	}
	e := NewEffective(s, map[string]string{"group.share.assignment.interval.ms": "70", "group.streams.assignment.interval.ms": "2000"}, nil)
	share := ShareGroup{
		Session: 45 * time.Second, Heartbeat: 5 * time.Second, AssignmentInterval: 70 * time.Millisecond,
		LockDuration: 30 * time.Second, DeliveryLimit: 7, MaxLocks: 2000, RenewEnabled: true,
	}
	if got := e.ShareGroup(map[string]string{"share.auto.offset.reset": "sometime"}); got != share {
		t.Errorf("the broker's settings: got %+v, want %+v", got, share)
	}
	share.LockDuration, share.DeliveryLimit, share.MaxLocks = 15*time.Second, 10, 300
	share.RenewEnabled, share.ReadCommitted, share.Reset, share.ResetAge = false, true, ResetByDuration, 90*time.Minute
	if got := e.ShareGroup(map[string]string{
		"share.record.lock.duration.ms": "1000", "share.delivery.count.limit": "70000", "share.partition.max.record.locks": "300",
		"share.renew.acknowledge.enable": "false", "share.isolation.level": "read_committed", "share.auto.offset.reset": "by_duration:PT1H30M",
	}); got != share {
		t.Errorf("the group's settings: got %+v, want %+v", got, share)
	}
	if got := e.ShareGroup(map[string]string{"share.auto.offset.reset": "earliest"}).Reset; got != ResetEarliest {
		t.Errorf("earliest resolves to %d", got)
	}
	streams := StreamsGroup{
		Session: 45 * time.Second, Heartbeat: 5 * time.Second, AssignmentInterval: 2 * time.Second, InitialDelay: 3 * time.Second, Standbys: 1,
	}
	if got := e.StreamsGroup(nil); got != streams {
		t.Errorf("the broker's settings: got %+v, want %+v", got, streams)
	}
	streams.InitialDelay, streams.Standbys = 0, 2
	got := e.StreamsGroup(map[string]string{"streams.initial.rebalance.delay.ms": "0", "streams.num.standby.replicas": "9"})
	if got != streams {
		t.Errorf("the group's settings: got %+v, want %+v", got, streams)
	}
}

func TestGroupSettingsThatKafkaRefusesOnlyWarn(t *testing.T) {
	for line, want := range map[string]string{
		"group.streams.num.standby.replicas=3":                        "exceeds group.streams.max.standby.replicas, which counts",
		"group.share.max.share.sessions=10":                           "is less than group.share.max.size",
		keyShareCodec + "=9":                                          "names no codec",
		"group.share.assignors=example.Assignor":                      "uses the assignor simple",
		"group.share.assignors=" + assignorClasses + "SimpleAssignor": "",
		"group.share.max.size=10":                                     "",
	} {
		s, warnings, err := Load("f", []byte(line), nil)
		if err != nil || len(warnings) != min(len(want), 1) || want != "" && !strings.Contains(warnings[0].Message, want) {
			t.Fatalf("%s: %v, %v", line, warnings, err)
		}
		e := NewEffective(s, nil, nil)
		if err := e.ValidateGroup(nil); err != nil || e.StreamsGroup(nil).Standbys > 2 || s.ShareCoordinator().Codec != 0 {
			t.Errorf("%s: %v, %+v, %+v", line, err, e.StreamsGroup(nil), s.ShareCoordinator())
		}
	}
}
