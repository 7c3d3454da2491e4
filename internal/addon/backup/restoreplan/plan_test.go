package restoreplan

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"testing"

	"weir/internal/addon/backup"
	"weir/internal/addon/tier/store"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/hold"
)

type values = map[string]string

// planCopy restores a topic t with the offsets from 5 up to 9 as "copy", on three brokers.
func planCopy(own, inherited, defaults values, groups ...backup.Group) *Plan {
	source := &backup.Topic{Name: "t", Replicas: 5, Configs: own, Inherited: inherited}
	source.Logs = []backup.Log{{Start: 5, State: backup.State{End: 9}}}
	c := Cluster{Brokers: 3, Tiering: true, Defaults: values{}}
	for _, key := range config.Keys(config.ScopeTopic) {
		if key.Default != nil {
			c.Defaults[key.Name] = *key.Default
		}
	}
	maps.Copy(c.Defaults, defaults)
	point := &backup.Point{Topics: []backup.Topic{*source}, Groups: groups}
	return New(point, []Topic{{Name: "copy", Source: source}}, c)
}

func TestPlanPinsWhatTheClusterWouldChangeForTheWorse(t *testing.T) {
	for _, test := range []struct{ key, inherited, cluster, want string }{
		{keyMinISR, "2", "1", "2"},
		{keyMinISR, "2", "2", ""},
		{keyMinISR, "2", "", "2"},
		{keyMinISR, "4", "1", "3"},
		{keyPolicy, "", "compact", "delete"},
		{keyPolicy, "", "delete", ""},
		{keyTimestampType, "", "LogAppendTime", "CreateTime"},
		{"max.message.bytes", "", "1000", "1048588"},
		{"max.message.bytes", "", "", "1048588"},
		{"max.message.bytes", "", "9000000", ""},
		{"max.message.bytes", "9000000", "1048588", "9000000"},
	} {
		inherited := values{}
		if test.inherited != "" {
			inherited[test.key] = test.inherited
		}
		got := planCopy(nil, inherited, values{test.key: test.cluster}).Topics[0].Configs
		if got[test.key] != test.want {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}

func TestPlanMovesGroupsUpToTheStart(t *testing.T) {
	for offset, want := range map[int64]int64{2: 5, 7: 7} {
		g := backup.Group{ID: "g", Offsets: []backup.Offset{{Topic: "other"}, {Topic: "t", Offset: offset}}}
		got := planCopy(nil, nil, nil, g).Groups[0].Offsets
		if len(got) != 1 || got[0] != (backup.Offset{Topic: "copy", Offset: want}) {
			t.Errorf("offset %d: got %v", offset, got)
		}
	}
}

func TestPlanHoldsTheOriginalRetention(t *testing.T) {
	const limits = "retention.ms=inherited:1 retention.bytes=2 topic.id="
	earlier := limits + uuid.UUID{}.String()
	ofAnotherTopic := limits + uuid.UUID{1}.String()
	for _, test := range []struct {
		own           values
		earlier, want string
	}{
		{nil, "", "retention.i7.i-1"},
		{values{KeyAge: "-1", KeySize: " 0"}, "", "retention.-1.0"},
		{values{KeyAge: "-1"}, "", ""},
		{values{keyPolicy: "compact"}, "", "tombstones"},
		{values{KeyAge: "-1", KeySize: "-1"}, earlier, "retention.i1.2"},
		{values{KeyAge: "-1", KeySize: "-1"}, ofAnotherTopic, ""},
		{values{KeyAge: "5", KeySize: "-1"}, earlier, "retention.5.-1"},
	} {
		held := backup.Group{ID: hold.LegacyGroup, Offsets: []backup.Offset{{Topic: "t", Metadata: test.earlier}}}
		p := planCopy(test.own, values{KeyAge: "7"}, nil, held)
		if got := p.Topics[0].Hold.Encode(); got != test.want || len(p.Groups) > 0 {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}

func TestUnknownRetentionIsNotKafkasDefault(t *testing.T) {
	source := &backup.Topic{LacksConfigs: true, Logs: make([]backup.Log, 1)}
	p := New(new(backup.Point), []Topic{{Source: source}}, Cluster{})
	if len(p.ListHeld()) > 0 || p.Topics[0].Configs[KeyAge] != Unlimited {
		t.Errorf("got %+v", p)
	}
}

func TestATopicThatUploadsStaysTiered(t *testing.T) {
	for isDisabled, want := range map[string]bool{"false": true, "true": false} {
		own := values{config.TieredKey: "true", "remote.log.copy.disable": isDisabled, "segment.ms": "9"}
		got := planCopy(own, nil, nil).Topics[0].Configs
		if config.Tiered(got) != want || got["segment.ms"] != "9" {
			t.Errorf("got %v", got)
		}
	}
}

func TestAPointPassesItsHoldsOn(t *testing.T) {
	source := backup.Topic{Name: "t", ID: uuid.UUID{1}, Configs: values{KeyAge: Unlimited}}
	source.Logs = slices.Repeat([]backup.Log{{State: backup.State{End: 9}}}, 2)
	source.Hold = "retention.5.6 share.0.3.cQ share.1.4.cQ"
	moved := backup.Group{ID: "q", Share: true, Offsets: []backup.Offset{{Topic: "t", Offset: 8}}}
	point := &backup.Point{Topics: []backup.Topic{source}, Groups: []backup.Group{moved}}
	p := New(point, []Topic{{Name: "t", Source: &source}}, Cluster{})
	if got := fmt.Sprint(p.Topics[0].Hold.Encode(), p.Groups); got != "retention.5.6[{q true [{t 0 8 } {t 1 4 }]}]" {
		t.Errorf("got %s", got)
	}
}

func TestSpaceCountsEachReplicaOnAnotherBroker(t *testing.T) {
	l := backup.Log{State: backup.State{TotalBytes: 60 << 20}}
	size := EstimateSpace(l)
	topic := Topic{Name: "t", Replicas: 2, Source: &backup.Topic{Logs: []backup.Log{l}}}
	for missing, rooms := range map[int64][]int64{0: {0, size, size}, 1: {Unbounded, size - 1}, 2 * size: {0, 0}} {
		if got := CompareSpace([]Topic{topic}, rooms); got.Missing != missing {
			t.Errorf("with %v: %+v", rooms, got)
		}
	}
	own := values{config.TieredKey: "true", "segment.bytes": "1048576"}
	for want, inherited := range map[int64]values{
		size: nil, 1 << 20: {keyLocalAge: "5"}, 1<<20 + 7: {keyLocalSize: "7"},
	} {
		tiered := planCopy(own, inherited, nil).Topics
		tiered[0].Source.Logs[0] = l
		if got := CompareSpace(tiered, nil); got.Needed != 3*want {
			t.Errorf("tiered with %v: %+v", inherited, got)
		}
	}
}

type disconnectedStore struct{ store.Creator }

func (disconnectedStore) Get(context.Context, string, int64, int64, []byte) ([]byte, error) {
	return nil, fmt.Errorf("the connection was closed: %w", io.EOF)
}

func TestALostConnectionDoesNotEndTheSchemas(t *testing.T) {
	topic := &backup.Topic{Logs: []backup.Log{{Next: 1, FirstEnd: 1, State: backup.State{End: 1}}}}
	_, err := ReadSchemas(t.Context(), backup.New(backup.Options{Store: disconnectedStore{}}), topic)
	if !errors.Is(err, io.EOF) {
		t.Errorf("got %v", err)
	}
}

func TestASmallRestoreFitsOnAnyDiskThatTakesWrites(t *testing.T) {
	const mb, total = 1 << 20, 20 << 30
	for _, test := range []struct{ free, peak, want int64 }{
		{10000, 0, 8971}, {900, 0, 90}, {850, 900, 40}, {810, 900, 0}, {100, 0, 10}, {70, 0, 1}, {60, 0, 0},
	} {
		got := MeasureRoom(Disk{Free: test.free * mb, Total: total, PeakFree: test.peak * mb}, false)
		if got != test.want*mb {
			t.Errorf("%+v: got %d bytes", test, got)
		}
	}
}

func TestPlanPinsAChosenMinimumThatWouldFall(t *testing.T) {
	for _, test := range []struct {
		stored, want      string
		replicas, brokers int
		isTargetBuiltIn   bool
	}{
		{"2", "2", 3, 2, true},
		{"2", "2", 2, 3, true},
		{"2", "", 3, 3, true},
		{"2", "", 3, 2, false},
		{"02", "", 3, 2, true},
		{"02", "2", 2, 2, true}, // a rule has kept it from falling
	} {
		source := &backup.Topic{Name: "t", Replicas: test.replicas, Inherited: values{keyMinISR: "2"}}
		point := &backup.Point{Settings: []backup.Setting{{Key: keyMinISR, Value: test.stored}}}
		c := Cluster{Brokers: test.brokers, Defaults: values{keyMinISR: "2"}, HasBuiltInMinISR: test.isTargetBuiltIn}
		got := New(point, []Topic{{Name: "t", Source: source}}, c).Topics[0].Configs
		if got[keyMinISR] != test.want {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}
