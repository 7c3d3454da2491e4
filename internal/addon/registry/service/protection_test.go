package service

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/registry"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/query"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
)

var errNoController = errors.New("no controller")

// absentController has a fixed image, and fails until it returns.
type absentController struct {
	img       *image.Image
	returnsAt time.Time
}

func (c absentController) Image() *image.Image { return c.img }

func (c absentController) WaitFor(context.Context, func(*image.Image) bool) *image.Image {
	return c.img
}

func (absentController) Do(context.Context, kmsg.Request) (kmsg.Response, error) {
	return nil, errNoController
}

func (c absentController) CatchUp(context.Context) error {
	if time.Now().Before(c.returnsAt) {
		return errNoController
	}
	return nil
}

func TestPermanentDeletionNeedsCurrentProtections(t *testing.T) {
	delta := image.NewDelta(image.New())
	protection := &records.ConfigRecord{
		ResourceType: image.ResourceBroker, Name: policy.Protection{Name: "other"}.Key(), Value: new("true"),
	}
	if err := delta.Replay(records.Versioned{Record: protection}); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		img    *image.Image
		outage time.Duration
		want   error
	}{
		"no protections": {image.New(), time.Hour, nil},
		"failover":       {delta.Image(), 4 * time.Second, nil},
		"outage":         {delta.Image(), time.Hour, errNoController},
	} {
		synctest.Test(t, func(t *testing.T) {
			controller := absentController{test.img, time.Now().Add(test.outage)}
			s := &Service{o: Options{Images: controller, Controller: controller, Clock: clock.System{}}}
			err := s.CheckProtection(t.Context(), registry.Subject{Name: "orders-value"}, nil)
			if !errors.Is(err, test.want) {
				t.Errorf("%s: got %v, want %v", name, err, test.want)
			}
		})
	}
}

// slowLeader has empty partitions, and responds only from some time on.
type slowLeader struct{ returnsAt time.Time }

func (slowLeader) Close() {}

func (l slowLeader) Do(context.Context, kmsg.Request) (kmsg.Response, error) {
	if time.Now().Before(l.returnsAt) {
		return nil, query.ErrIncomplete
	}
	rows := make([]kmsg.ListOffsetsResponseTopicPartition, 1)
	return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{Topic: "orders", Partitions: rows}}}, nil
}

func TestATopicCountsAsEmptyOnlyIfItsLeadersSaySo(t *testing.T) {
	delta := image.NewDelta(image.New())
	id := uuid.UUID{1}
	key := policy.Protection{Name: "orders"}.Key()
	for _, r := range []records.Versioned{
		{Record: &records.TopicRecord{Name: "orders", TopicID: id}},
		{Record: &records.PartitionRecord{TopicID: id, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1}},
		image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, key, new("true")),
	} {
		if err := delta.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	controller := absentController{img: delta.Image()}
	for outage, isRefused := range map[time.Duration]bool{0: false, 4 * time.Second: false, time.Hour: true} {
		synctest.Test(t, func(t *testing.T) {
			s := &Service{o: Options{Images: controller, Controller: controller, Clock: clock.System{}}}
			s.mu.nodes = map[int32]coordinator.Node{1: slowLeader{time.Now().Add(outage)}}
			err := s.CheckProtection(t.Context(), registry.Subject{Name: "orders-value"}, nil)
			if errors.As(err, new(*registry.Error)) != isRefused || (err != nil) != isRefused {
				t.Errorf("after an outage of %v: %v", outage, err)
			}
		})
	}
}
