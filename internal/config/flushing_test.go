package config

import "testing"

func TestOnlyTheMessageIntervalTurnsFlushingOff(t *testing.T) {
	for _, x := range []struct {
		file  string
		topic map[string]string
		want  int64
	}{
		{"", nil, 1},
		{"log.flush.interval.ms=1000", map[string]string{"flush.ms": "5000"}, 1},
		{"log.flush.interval.messages=100", nil, 100},
		{"log.flush.interval.messages=100", map[string]string{KeyFlushMessages: "1"}, 1},
		{"", map[string]string{KeyFlushMessages: " 2"}, 2},
	} {
		static, _, err := Load("f", []byte(x.file), nil)
		if err != nil {
			t.Fatal(err)
		}
		e := NewEffective(static, nil, nil)
		topic, err := e.Topic(x.topic)
		if err != nil || topic.FlushMessages != x.want {
			t.Fatalf("%+v: %+v, %v", x, topic, err)
		}
		overrides := map[string]string{}
		if own, isSet := x.topic[KeyFlushMessages]; isSet {
			overrides["t"] = own
		}
		if flushed := e.FlushedTopics(overrides); flushed.Has("t") != (x.want == 1) {
			t.Errorf("%+v: the flushed topics are %v", x, flushed)
		}
	}
}
