package group_test

import (
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/weirtest"
)

func TestLagCoversPartitionsWithoutACommit(t *testing.T) {
	ctx := t.Context()
	cluster := weirtest.Start(t, weirtest.Topic("t", 3), weirtest.Topic("other", 1), weirtest.Setting("offsets.topic.num.partitions", "1"))
	c, err := client.Connect(client.Options{Bootstrap: cluster.Bootstrap()}, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	at := func(n int32) client.Partition { return client.Partition{Topic: "t", Partition: n} }
	for _, n := range []int32{0, 0, 0, 1, 1} {
		if err := c.ProduceSync(ctx, &kgo.Record{Topic: "t", Partition: n}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	store := func(id string, offsets group.Offsets) {
		if err := group.Store(ctx, c, id, offsets); err != nil {
			t.Fatal(err)
		}
	}
	store("g", group.Offsets{at(1): 1})
	store("elsewhere", group.Offsets{{Topic: "other"}: 0})
	listed := []group.Listed{{ID: "elsewhere", Type: "classic"}, {ID: "g", Type: "classic"}}

	s := group.Survey(ctx, c, listed, time.Minute)["g"]
	want := map[client.Partition]group.Position{
		at(0): {Offset: -1, End: 3, Lag: -1, Retained: 3}, at(1): {Offset: 1, End: 2, Lag: 1}, at(2): {Offset: -1},
	}
	if partitions, records := s.Uncommitted(); !maps.Equal(s.Positions, want) || s.Lag() != 1 || s.LagComplete() || partitions != 1 || records != 3 {
		t.Errorf("%+v", s)
	}

	store("g", group.Offsets{at(0): 1, {Topic: "other"}: 0})
	readers := group.SurveyTopic(ctx, c, listed, "t", time.Minute)
	if s := readers["g"]; len(readers) != 1 || len(s.Positions) != 3 || s.Lag() != 3 || !s.LagComplete() {
		t.Errorf("%d readers, %+v", len(readers), s)
	}
}

// purgeHook runs a function once, after the first response with offsets has arrived.
type purgeHook struct {
	once sync.Once
	run  func()
}

func (h *purgeHook) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.OffsetFetch.Int16() {
		h.once.Do(h.run)
	}
}

func TestPurgeAfterACommitIsNoLoss(t *testing.T) {
	ctx, p := t.Context(), client.Partition{Topic: "t"}
	cluster := weirtest.Start(t, weirtest.Topic("t", 1), weirtest.Setting("offsets.topic.num.partitions", "1"))
	check := func(err error) {
		if err != nil {
			t.Error(err)
		}
	}
	connect := func(more ...kgo.Opt) *client.Client {
		c, err := client.Connect(client.Options{Bootstrap: cluster.Bootstrap()}, more...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		return c
	}
	app := connect()
	for range 5 {
		check(app.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr())
	}
	check(group.Store(ctx, app, "purges", group.Offsets{p: 1}))
	check(group.Store(ctx, app, "stopped", group.Offsets{p: 1}))
	viewer := connect(kgo.WithHooks(&purgeHook{run: func() {
		check(group.Store(ctx, app, "purges", group.Offsets{p: 4}))
		check(admin.DeleteRecords(ctx, app, map[client.Partition]int64{p: 4})[0].Err)
	}}))

	listed := []group.Listed{{ID: "purges", Type: "classic"}, {ID: "stopped", Type: "classic"}}
	all := group.Survey(ctx, viewer, listed, time.Minute)
	for id, want := range map[string]group.Position{
		"purges": {Offset: 4, End: 5, Lag: 1}, "stopped": {Offset: 1, End: 5, Lag: 4, Lost: 3},
	} {
		if got := all[id].Positions[p]; got != want {
			t.Errorf("%s: got %+v, want %+v", id, got, want)
		}
	}
}
