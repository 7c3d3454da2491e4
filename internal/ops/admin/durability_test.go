package admin

import "testing"

func TestEndingDurabilityNeedsConsent(t *testing.T) {
	const sync, acks, unclean = "weir.sync.enable", "weir.acks.one.commit.enable", "unclean.leader.election.enable"
	for _, x := range []struct {
		key, old string
		value    *string
		isRisky  bool
	}{
		{sync, "", new("false"), true},
		{sync, "true", new(" FALSE\t"), true},
		{sync, "true", nil, true}, // a file may have it turned off
		{sync, "false", nil, false},
		{sync, "False", new("false"), false},
		{sync, "false", new("true"), false},
		{acks, "true", new("false "), true},
		{acks, "false", new("true"), false},
		{unclean, "false", new(" True"), true},
		{"flush.messages", "1", new("10000"), false},
		{"log.flush.interval.messages", "", new("10000"), false},
	} {
		if risks := JudgeSetting(x.key, x.old, x.value); (risks != nil) != x.isRisky {
			t.Errorf("%+v: %+v", x, risks)
		}
	}
	for value, isRisky := range map[string]bool{"false": true, " False": true, "true": false} {
		if risks := (Judge{}).JudgeNewTopic("t", 0, map[string]string{sync: value}); (risks != nil) != isRisky {
			t.Errorf("a new topic with %q: %+v", value, risks)
		}
	}
}

func TestTwoReplicasNeedConsentOnlyWhereThreeFit(t *testing.T) {
	const unknown = 0
	for _, x := range []struct {
		replicas, brokers int
		isRisky           bool
	}{{2, 3, true}, {2, 9, true}, {2, unknown, true}, {2, 2, false}, {3, 3, false}, {-1, 3, false}} {
		judge := Judge{CountBrokers: func() (int, bool) { return x.brokers, x.brokers != unknown }}
		if risks := judge.JudgeNewTopic("t", x.replicas, nil); (risks != nil) != x.isRisky {
			t.Errorf("%+v: %+v", x, risks)
		}
	}
}
