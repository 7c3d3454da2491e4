package backupcli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"testing"

	"weir/internal/backup"
	"weir/internal/config"
	"weir/internal/protocol/uuid"
	"weir/internal/tier/store"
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
	return NewPlan(&backup.Point{Groups: groups}, []Topic{{Name: "copy", Source: source}}, c)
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
	earlier := BindToTopic("retention.ms=1 retention.bytes=2", uuid.UUID{})
	ofAnotherTopic := BindToTopic(earlier, uuid.UUID{1})
	for _, test := range []struct {
		own           values
		earlier, want string
	}{
		{nil, "", "retention.ms=inherited:7 retention.bytes=inherited:-1"},
		{values{KeyAge: "-1", KeySize: " 0"}, "", "retention.ms=-1 retention.bytes=0"},
		{values{KeyAge: "-1"}, "", ""},
		{values{keyPolicy: "compact"}, "", ""},
		{values{KeyAge: "-1", KeySize: "-1"}, earlier, earlier},
		{values{KeyAge: "-1", KeySize: "-1"}, ofAnotherTopic, ""},
		{values{KeyAge: "5", KeySize: "-1"}, earlier, "retention.ms=5 retention.bytes=-1"},
	} {
		held := backup.Group{ID: HoldGroup, Offsets: []backup.Offset{{Topic: "t", Metadata: test.earlier}}}
		got := ""
		for _, o := range planCopy(test.own, values{KeyAge: "7"}, nil, held).Held {
			got += o.Metadata
		}
		if got != test.want {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}

func TestUnknownRetentionIsNotKafkasDefault(t *testing.T) {
	source := &backup.Topic{LacksConfigs: true, Logs: make([]backup.Log, 1)}
	p := NewPlan(new(backup.Point), []Topic{{Source: source}}, Cluster{})
	if len(p.Held) > 0 || p.Topics[0].Configs[KeyAge] != Unlimited {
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

func TestDamagedLimitsAreRefused(t *testing.T) {
	for _, text := range []string{"", "retention.ms=5", "retention.ms=inherited: retention.bytes=1"} {
		if limits, err := ParseLimits(text); err == nil {
			t.Errorf("%q: got %v", text, limits)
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
