package brokers

import (
	"log/slog"
	"strings"
	"testing"

	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/slowness"
	"weir/internal/ops/admin"
	"weir/internal/ops/console/watch"
	"weir/internal/ops/console/web"
)

func TestNotices(t *testing.T) {
	id := web.NewIdentity(web.Access{Bootstrap: "kafka:9092"}, slog.New(slog.DiscardHandler))
	defer id.Close()
	slow := []admin.SlowBroker{{
		ID: 2, Waits: []admin.Wait{{Leader: 1, Ms: 70, OthersMs: 1}, {Leader: 3, Ms: 80, OthersMs: 2}},
		Cause: slowness.Disk, LocalStats: slowness.LocalStats{DiskMs: 40},
	}}
	for _, c := range []struct {
		slow  []admin.SlowBroker
		drain drain.Origin
		want  []string
	}{
		{},
		{slow: slow, want: []string{
			"Broker 2 is slow", "broker 3 waits 80ms for it and 2ms for others", "The likely cause is its disk",
			"weir drain --bootstrap-server kafka:9092 2<", ">Drain<",
		}},
		{drain: drain.Manual, want: []string{"Broker 2 is drained<", "2 " + returnFlag, ">Return to service<"}},
		{slow: slow, drain: drain.Automatic, want: []string{"drained, and still slow", "The controller drained it"}},
	} {
		broker := admin.Broker{ID: 2, Address: "kafka2:9092", State: admin.Up, Drain: c.drain}
		s := &watch.Snapshot{KnowsDrains: true, Slow: c.slow}
		var html strings.Builder
		if err := RenderNotices(&web.Request{Ctx: t.Context(), Identity: id}, s, broker).Render(&html); err != nil {
			t.Fatal(err)
		}
		if len(c.want) == 0 && html.Len() > 0 {
			t.Errorf("a healthy broker has a notice: %s", &html)
		}
		for _, text := range c.want {
			if !strings.Contains(html.String(), text) {
				t.Errorf("%q is missing in %s", text, &html)
			}
		}
	}
}

func TestClusterWithoutDrainsHasNoButton(t *testing.T) {
	broker := admin.Broker{ID: 1, Address: "kafka:9092"}
	if offerDrain(&web.Request{}, &watch.Snapshot{}, broker) != nil {
		t.Error("Apache Kafka is offered a drain")
	}
}
