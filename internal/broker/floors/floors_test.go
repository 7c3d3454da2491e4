package floors

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/metadata/policy"
	"weir/internal/protocol/records"
	"weir/internal/protocol/uuid"
)

// failingController loses the first request, and refuses the second.
type failingController struct{ requests atomic.Int32 }

func (c *failingController) Do(context.Context, kmsg.Request) (kmsg.Response, error) {
	count := c.requests.Add(1)
	if count == 1 {
		return nil, context.DeadlineExceeded
	}
	rows := make([]kmsg.IncrementalAlterConfigsResponseResource, 1)
	if count == 2 {
		rows[0].ErrorCode = kerr.InvalidConfig.Code
	}
	return &kmsg.IncrementalAlterConfigsResponse{Resources: rows}, nil
}

func TestFloorIsSentUntilItIsStored(t *testing.T) {
	const file = "node.id=1\nprocess.roles=controller\ncontroller.listener.names=CONTROLLER"
	static, _, err := config.Load("test", []byte(file), nil)
	if err != nil {
		t.Fatal(err)
	}
	d := image.NewDelta(image.New())
	id, replicas := uuid.UUID{1}, []int32{1}
	cluster := image.Resource{Type: image.ResourceBroker}
	for _, r := range []records.Versioned{
		{Record: &records.TopicRecord{Name: "t", TopicID: id}},
		{Record: &records.PartitionRecord{TopicID: id, Replicas: replicas, ISR: replicas, Leader: 1}},
		image.ConfigRecord(cluster, policy.Protection{Name: "t"}.Key(), new(policy.On)),
	} {
		if err := d.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		c := new(failingController)
		logger := slog.New(slog.DiscardHandler)
		r := New(Options{NodeID: 1, Static: static, Controller: c, Clock: clock.System{}, Logger: logger})
		r.Apply(d.Image(), d)
		go r.Run(t.Context())
		time.Sleep(time.Minute)
		if got := c.requests.Load(); got != 3 {
			t.Errorf("%d requests, want 3", got)
		}
	})
}
