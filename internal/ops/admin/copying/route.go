package copying

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/keyed"
	"weir/internal/ops/admin/reader"
)

// ErrUnknownHash means that nothing shows where the target's producers will put a key.
var ErrUnknownHash = errors.New("the key's partition is unknown: the empty target has another number of partitions")

// A router replaces a record's topic and partition with those of its copy. Records of one key and source partition
// always go to the same partition, which keeps their order. It is not safe for concurrent use.
type router func(ctx context.Context, r *kgo.Record) error

// chooseRouter decides whether records keep their partition numbers. In a target that has records, a key must instead
// go where the target's own producers put it. The first run stores its decision, because its copies fill the target.
func (plan *Plan) chooseRouter(isTargetEmpty bool) error {
	to := *plan.To
	count := int32(len(to.Partitions))
	hasSameCount := len(to.Partitions) == len(plan.From.Partitions)
	keeps := plan.KeepPartitions || plan.Hash == "" && hasSameCount && (isTargetEmpty || plan.isWithinTopic())
	for _, s := range plan.stored {
		keeps = s.keepsPartition
	}
	for id, s := range plan.ranges {
		if keeps && id >= count {
			return admin.Refusef("%s has no partition %d, so the records cannot keep their partitions", to.Name, id)
		}
		s.keepsPartition = keeps
		plan.ranges[id] = s
	}
	placer := &keyed.Placer{
		Reader: &reader.Reader{Client: plan.Target, Topic: to, RetryFor: retryTimeout}, MayRead: true, Hash: plan.Hash,
	}
	plan.router = func(ctx context.Context, r *kgo.Record) error {
		r.Topic = to.Name
		r.Partition %= count
		if keeps || r.Key == nil {
			return nil
		}
		if isTargetEmpty && plan.Hash == "" && count > 1 {
			return ErrUnknownHash
		}
		partition, err := placer.Place(ctx, r.Key)
		if err == nil && partition != keyed.Anywhere {
			r.Partition = partition
		}
		return err
	}
	return nil
}
