package load

import (
	"math"
	"testing"
	"time"

	"weir/internal/node/measure/traffic"
)

func row(c traffic.Client, address string, now, before int64) *traffic.Row {
	return &traffic.Row{
		Source: traffic.Source{Client: c, Address: address}, Connections: 1,
		Now: traffic.Counts{Requests: now, BusyNanos: now}, Before: traffic.Counts{Requests: before},
		APIs:   []traffic.API{{Key: 0, Requests: now, BusyNanos: now}},
		Topics: []traffic.TopicBytes{{Topic: "t", Written: 1}},
	}
}

func TestGroupAddsRatesOverBrokers(t *testing.T) {
	app, quiet := traffic.Client{User: "shop", ID: "app"}, traffic.Client{User: "shop", ID: "quiet"}
	node := traffic.Client{User: "shop", ID: "broker-2-fetcher-0", Kind: traffic.Node}
	l := Load{Reports: map[int32]traffic.Report{
		1: {NowMs: 10_000, BeforeMs: 1000, Rows: []*traffic.Row{row(node, "c", 9000, 900), row(app, "a", 100, 1)}},
		2: {NowMs: 15_000, BeforeMs: 1000, Rows: []*traffic.Row{row(app, "b", 150, 1), row(quiet, "b", 45, 3)}},
	}}
	rows := l.Group(ByClient)
	first := rows[0]
	if first.Client != app || first.Now.Requests != 20 || first.Connections != 2 || len(first.Addresses) != 2 {
		t.Errorf("first row: %+v", first)
	}
	if first.DescribeChange() != "10x" || first.DescribeMostly() != "Produce t" || rows[1].DescribeChange() != "" {
		t.Errorf("%q, %q, %q", first.DescribeChange(), first.DescribeMostly(), rows[1].DescribeChange())
	}
	if users := l.Group(ByUser); len(users) != 2 || users[0].Now.Requests != 23 || users[1].Kind != traffic.Node {
		t.Errorf("by user: %+v", users)
	}
	if addresses := l.Group(ByAddress); addresses[0].Address != "b" || addresses[0].Now.Requests != 13 {
		t.Errorf("by address: %+v", addresses[0])
	}
}

func TestUnusedNeedsEveryBrokersEvidence(t *testing.T) {
	const dayMs = 86_400_000
	used := func(ageMs int64) traffic.Activity { return traffic.Activity{Last: &traffic.Last{AgeMs: ageMs}} }
	for name, c := range map[string]struct {
		second topicReport
		want   bool
	}{
		"quiet":         {topicReport{use: traffic.TopicUse{WatchedMs: dayMs}}, true},
		"new broker":    {topicReport{use: traffic.TopicUse{WatchedMs: dayMs - 1}}, false},
		"recent read":   {topicReport{use: traffic.TopicUse{WatchedMs: dayMs, Reads: used(5)}}, false},
		"recent write":  {topicReport{use: traffic.TopicUse{WatchedMs: dayMs, Writes: used(5)}}, false},
		"silent broker": {topicReport{err: ErrNoReport}, false},
	} {
		use := TopicUse{TopicUse: traffic.TopicUse{WatchedMs: math.MaxInt64}}
		use.add(1, topicReport{use: traffic.TopicUse{WatchedMs: 9 * dayMs, Reads: used(2 * dayMs)}})
		use.add(2, c.second)
		if got := use.IsUnusedFor(24 * time.Hour); got != c.want {
			t.Errorf("%s: unused is %v", name, got)
		}
	}
}
