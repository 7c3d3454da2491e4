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
		if got := now.Group(own).Millis(c.key); got != c.want {
			t.Errorf("%s %q: %v, not %v", c.key, c.own, got, c.want)
		}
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
		standbys := e.Group(nil).Int("streams.num.standby.replicas")
		if err := e.ValidateGroup(nil); err != nil || standbys > 2 {
			t.Errorf("%s: %v, %d standby replicas", line, err, standbys)
		}
	}
}

// The messages are those of Apache Kafka 4.4.0.
func TestValidateGroupRefusals(t *testing.T) {
	e := NewEffective(load(t, "static.properties"), nil, nil)
	for _, c := range []struct{ key, value, want string }{
		{"streams.assignor.name", "sticky", ""},
		{"streams.assignor.name", "x", "streams.assignor.name 'x' is not a registered task assignor. Registered assignors are: [sticky]."},
		{"streams.num.warmup.replicas", "20", ""},
		{"streams.num.warmup.replicas", "21", "streams.num.warmup.replicas must be less than or equal to 20"},
		{"streams.task.offset.interval.ms", "14999", "streams.task.offset.interval.ms must be greater than or equal to 15000"},
		{"streams.rack.aware.assignment.tags", "a,b", ""},
		{"streams.rack.aware.assignment.tags", "a,a", "streams.rack.aware.assignment.tags must not contain duplicate tag keys."},
		{"errors.deadletterqueue.topic.name", "x", ""},
		{"errors.deadletterqueue.topic.name", "", ""},
		{"errors.deadletterqueue.topic.name", ".", keyDeadLetterTopic + ": Topic name is invalid: '.' is not allowed"},
		{"errors.deadletterqueue.topic.name", "__x", "errors.deadletterqueue.topic.name: DLQ topic name must not start with '__'"},
		{"consumer.session.timeout.ms", "1", "consumer.session.timeout.ms must be in the range 45000 to 60000 inclusive."},
	} {
		got := ""
		if err := e.ValidateGroup(map[string]string{c.key: c.value}); err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%s=%s: %q, want %q", c.key, c.value, got, c.want)
		}
	}
}
