package plan

import (
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
)

// entries takes KEY=VALUE, with a leading + for a topic's override.
func entries(version int16, pairs ...string) (out []kmsg.DescribeConfigsResponseResourceConfig) {
	for _, pair := range pairs {
		pair, override := strings.CutPrefix(pair, "+")
		key, value, _ := strings.Cut(pair, "=")
		e := kmsg.DescribeConfigsResponseResourceConfig{Name: key, Value: &value, IsDefault: version == 0 && !override}
		if version > 0 {
			if e.Source = kmsg.ConfigSourceStaticBrokerConfig; override {
				e.Source = kmsg.ConfigSourceDynamicTopicConfig
			}
		}
		out = append(out, e)
	}
	return out
}

func applyConfigs(t *testing.T, current map[string]string, version int16, pairs ...string) (map[string]string, []string) {
	t.Helper()
	p, err := CompareConfigs(current, entries(version, pairs...), version)
	if err != nil {
		t.Fatal(err)
	}
	next := map[string]string{}
	maps.Copy(next, current)
	for _, e := range p.Edits {
		if delete(next, e.Key); e.Value != nil {
			next[e.Key] = *e.Value
		}
	}
	if err := config.ValidateTopic(next); err != nil {
		t.Error(err)
	}
	if again, _ := CompareConfigs(next, entries(version, pairs...), version); len(again.Edits) > 0 {
		t.Errorf("a second comparison changes %s", again.Edits[0].Key)
	}
	return next, p.Skipped
}

func TestConfigsFollowTheSourcesEffectiveValues(t *testing.T) {
	for _, version := range []int16{0, 4} {
		current := map[string]string{"segment.jitter.ms": "5", "min.insync.replicas": "2", "retention.ms": "1"}
		got, skipped := applyConfigs(t, current, version,
			"cleanup.policy=delete", "retention.ms=999999999999", "+retention.bytes=-7", "delete.retention.ms=5", "min.compaction.lag.ms=7",
			"message.timestamp.difference.max.ms=60", "message.timestamp.after.max.ms=10", "segment.jitter.ms=0", "+segment.ms=1000",
			"min.cleanable.dirty.ratio=0.5", "+segment.bytes=100", "+min.insync.replicas=3", "+unclean.leader.election.enable=true",
			"+remote.storage.enable=true", "+local.retention.ms=1", "+leader.replication.throttled.replicas=*", "+message.format.version=0.10.0")
		want := map[string]string{
			"cleanup.policy": "delete", "retention.ms": "999999999999", "retention.bytes": "-1", "delete.retention.ms": "5",
			"min.compaction.lag.ms": "7", "max.compaction.lag.ms": unlimited, keyBefore: "60", keyAfter: "10", "segment.ms": "1000",
			"min.insync.replicas": "2",
		}
		if !maps.Equal(got, want) || len(skipped) != 1 || !strings.Contains(skipped[0], "segment.bytes") {
			t.Errorf("v%d: got %v and %v, want %v", version, got, skipped, want)
		}
	}
}

func TestConfigsThatTheSourceHidesRemoveNothing(t *testing.T) {
	for _, pairs := range [][]string{nil, {"cleanup.policy=delete"}, {"retention.ms=5", "retention.bytes=5"}} {
		got, _ := applyConfigs(t, nil, 1, pairs...)
		if got["cleanup.policy"] != "delete" || got["retention.ms"] != "-1" || got["retention.bytes"] != "-1" {
			t.Errorf("%v: got %v", pairs, got)
		}
	}
}

func TestAnUnknownCleanupPolicyChangesNothing(t *testing.T) {
	p, err := CompareConfigs(nil, entries(1, "cleanup.policy=archive", "retention.ms=5"), 1)
	if err == nil || !strings.Contains(err.Error(), "cleanup.policy") || len(p.Edits) > 0 {
		t.Errorf("got %+v, %v", p, err)
	}
}
