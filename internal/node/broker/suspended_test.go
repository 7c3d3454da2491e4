package broker_test

import (
	"fmt"
	"testing"
	"time"

	"weir/internal/addon/lag"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
)

func TestToolsShowNoDeadlineWhileCleanupIsSuspended(t *testing.T) {
	for value, want := range map[string]lag.Limit{"1000": lag.ByTime, "soon": lag.NoLimit} {
		disk := diskWithTopic(t)
		storeSetting(t, disk, "delete.retention.ms", value)
		b := runningNode(t, nodeProperties, disk)
		address := b.Addresses()[0]
		c, err := client.Connect(client.Options{Bootstrap: fmt.Sprint(address.Host, ":", address.Port)})
		if err != nil {
			t.Fatal(err)
		}
		p := client.Partition{Topic: "t"}
		g := &group.Status{Positions: map[client.Partition]group.Position{p: {End: 1, Lag: 1}}}
		err = group.Measure(t.Context(), c, []*group.Status{g}, group.Effort{Timeout: time.Minute, Bytes: 1 << 20})
		if got := g.Times[p].Deadline; err != nil || got.Limit != want || got.Quality != lag.Complete {
			t.Errorf("with %q: got %+v and the error %v", value, got, err)
		}
		c.Close()
		stopNode(t, b)
	}
}
