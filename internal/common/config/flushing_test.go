package config

import (
	"maps"
	"math"
	"slices"
	"testing"
)

func TestOnlyOurOwnKeyTurnsSyncsOff(t *testing.T) {
	type settings = map[string]string
	const off, never = KeySync + "=false\n", math.MaxInt64
	for _, x := range []struct {
		file           string
		cluster, topic settings
		want           int64
	}{
		{want: 1},
		{file: "log.flush.interval.ms=1000", topic: settings{"flush.ms": "5000"}, want: 1},
		{file: "log.flush.interval.messages=10000", want: 1},
		{cluster: settings{KeyBrokerFlushMessages: "9223372036854775807"}, want: 1},
		{topic: settings{KeyFlushMessages: " 2"}, want: 1},
		{topic: settings{KeySync: "no"}, want: 1},
		{cluster: settings{KeySync: "no"}, want: 1},
		{file: off, want: never},
		{cluster: settings{KeySync: "false"}, want: never},
		{topic: settings{KeySync: " FALSE "}, want: never},
		{file: off, cluster: settings{KeySync: "true"}, want: 1},
		{file: off, topic: settings{KeySync: "true"}, want: 1},
		{file: off, topic: settings{KeyFlushMessages: "1"}, want: 1},
		{file: off, topic: settings{KeyFlushMessages: "none"}, want: never},
		{file: off + "log.flush.interval.messages=100", want: 100},
		{file: "log.flush.interval.messages=1", topic: settings{KeySync: "false"}, want: 1},
	} {
		static, _, err := Load("f", []byte(x.file), nil)
		if err != nil {
			t.Fatal(err)
		}
		e := NewEffective(static, x.cluster, nil)
		if topic, _ := e.StoredTopic(x.topic); topic.FlushMessages != x.want {
			t.Errorf("%+v: the topic is synced after %d records", x, topic.FlushMessages)
		}
		flushed := e.FlushedTopics(maps.All(map[string]settings{"t": x.topic}))
		if flushed.Has("t") != (x.want == 1) {
			t.Errorf("%+v: the flushed topics are %v", x, flushed)
		}
	}
}

func TestFileThatTurnsSyncsOffGetsAWarning(t *testing.T) {
	for file, want := range map[string]int{
		KeySync + "=false": 1, KeySync + " = False ": 1, KeySync + "=true": 0, "log.flush.interval.messages=10000": 0,
	} {
		_, warnings, err := Load("f", []byte(file), nil)
		if err != nil || len(warnings) != want || want == 1 && warnings[0].Key != KeySync {
			t.Errorf("%s: %v, %v", file, warnings, err)
		}
	}
}

func TestTopicShowsThatItInheritsNoSyncs(t *testing.T) {
	static, _, err := Load("f", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for cluster, want := range map[string]bool{"false": true, "true": false} {
		rows := NewEffective(static, map[string]string{KeySync: cluster}, nil).DescribeTopic(nil)
		isListed := slices.ContainsFunc(rows, func(e Entry) bool { return e.Name == KeySync })
		isOff := slices.ContainsFunc(rows, func(e Entry) bool {
			return e.Name == KeySync && *e.Value == "false" && e.IsDefault
		})
		if isListed != want || isOff != want {
			t.Errorf("with %s for the cluster: listed %t, off by default %t", cluster, isListed, isOff)
		}
	}
}
