package replication

import (
	"testing"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
)

func TestReplicasFollowAFormerSettingUntilItEnds(t *testing.T) {
	for _, x := range []struct {
		owner, setting string
		holds          [2]bool // for the two topics
	}{
		{"topic." + t1.String(), "retention.ms", [2]bool{true, false}},
		{"broker.1", "log.retention.ms", [2]bool{true, true}},
		{"broker.2", "log.retention.ms", [2]bool{true, true}},
		{"cluster", "log.retention.ms", [2]bool{true, true}},
	} {
		e := newEnv(t)
		e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1), topic("b", t2), part(t2, 0, 1, 0, dirA, 1))
		key := policy.Former{Owner: x.owner, Setting: x.setting, UntilMs: 1}.Key()
		store := func(value *string) [2]bool {
			e.replay(image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, key, value).Record)
			return [2]bool{e.get(t1, 0).Log().Config().RetentionMs < 0, e.get(t2, 0).Log().Config().RetentionMs < 0}
		}
		if got := store(new("-1")); got != x.holds {
			t.Errorf("%s: the topics keep their records: %v", key, got)
		}
		if got := store(nil); got != [2]bool{} {
			t.Errorf("after the end of %s, the topics keep their records: %v", key, got)
		}
	}
}

func TestReplicasFollowTheFileOfAnotherBroker(t *testing.T) {
	e := newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1))
	expect := func(when string, want int64, change records.Metadata) {
		t.Helper()
		e.replay(change)
		if got := e.get(t1, 0).Log().Config().RetentionMs; got != want {
			t.Errorf("%s: retention.ms is %d, want %d", when, got, want)
		}
	}
	const weekMs, longerMs = 604_800_000, 999_999_999
	features := []records.RegisterBrokerRecordFeature{{Name: meaning.FeatureCleanupPrefix + "retention.ms=-1"}}
	expect("registered", -1, &records.RegisterBrokerRecord{BrokerID: 9, Features: features})
	expect("unregistered", weekMs, &records.UnregisterBrokerRecord{BrokerID: 9})
	cluster := image.Resource{Type: image.ResourceBroker}
	expect("kept", longerMs, image.ConfigRecord(cluster, policy.KeptKey, new("delete;999999999;-1;0;0;1")).Record)
	expect("stored", 5, image.ConfigRecord(cluster, "log.retention.ms", new("5")).Record)
}
