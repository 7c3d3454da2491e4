package groupruntime

import (
	"reflect"
	"testing"
	"time"

	"weir/internal/common/config"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/coordinator/group/streams"
)

func TestShareAndStreamsGroupSettings(t *testing.T) {
	s, _, err := config.Load("s.properties", []byte("group.streams.num.standby.replicas=1\ngroup.streams.max.size=9"), nil)
	if err != nil {
		t.Fatal(err)
	}
	e := config.NewEffective(s, map[string]string{"group.share.assignment.interval.ms": "70", "group.streams.assignment.interval.ms": "2000"}, nil)
	members := consumer.Settings{Session: 45 * time.Second, Heartbeat: 5 * time.Second, AssignmentInterval: 70 * time.Millisecond}
	if got := shareSettings(e.Group(nil)); got != members {
		t.Errorf("share groups: got %+v, want %+v", got, members)
	}
	want := streams.Settings{
		MaxSize: 9, Session: 45 * time.Second, Heartbeat: 5 * time.Second, AssignmentInterval: 2 * time.Second,
		InitialDelay: 3 * time.Second, Standbys: 1, OffsetInterval: time.Minute, RecoveryLag: 10_000,
	}
	if got := streamsSettings(e.Group(nil)); !reflect.DeepEqual(got, want) {
		t.Errorf("the broker's settings: got %+v, want %+v", got, want)
	}
	want.InitialDelay, want.Standbys, want.RackTags = 0, 2, []string{"zone", "rack"}
	own := map[string]string{
		"streams.initial.rebalance.delay.ms": "0", "streams.num.standby.replicas": "9", "streams.rack.aware.assignment.tags": "zone, rack",
	}
	if got := streamsSettings(e.Group(own)); !reflect.DeepEqual(got, want) {
		t.Errorf("the group's settings: got %+v, want %+v", got, want)
	}
}
