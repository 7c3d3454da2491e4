package copying

import (
	"cmp"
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

// keptPartitions is the placement of a copy whose records keep their partition numbers.
const keptPartitions = "same"

// choosePlacement lets records keep their partition numbers only in an empty target. In one that has records, a key
// must go where the target's own producers put it. Later runs follow the first, or a key would be in two partitions.
func (plan *Plan) choosePlacement(isTargetEmpty bool) (string, error) {
	var stored string
	for _, s := range plan.stored {
		stored = cmp.Or(stored, s.placement)
	}
	wanted := string(plan.Hash)
	if plan.KeepPartitions {
		wanted = keptPartitions
	}
	hasSameCount := len(plan.To.Partitions) == len(plan.From.Partitions)
	switch {
	case stored != "" && wanted != "" && wanted != stored:
		return "", admin.Refusef("this copy began with another choice of partitions (%s), which it must keep", stored)
	case len(plan.stored) == 0 && wanted == "" && hasSameCount && (isTargetEmpty || plan.isWithinTopic()):
		return keptPartitions, nil
	}
	return cmp.Or(stored, wanted), nil
}

func (plan *Plan) chooseRouter(isTargetEmpty bool) error {
	placement, err := plan.choosePlacement(isTargetEmpty)
	if err != nil {
		return err
	}
	to, keeps := *plan.To, placement == keptPartitions
	count := int32(len(to.Partitions))
	for id, s := range plan.ranges {
		if keeps && id >= count {
			return admin.Refusef("%s has no partition %d, so the records cannot keep their partitions", to.Name, id)
		}
		s.placement = placement
		plan.ranges[id] = s
	}
	placer := &keyed.Placer{
		Reader: &reader.Reader{Client: plan.Target, Topic: to, RetryFor: retryTimeout}, MayRead: true,
		Hash: keyed.Hash(placement),
	}
	plan.router = func(ctx context.Context, r *kgo.Record) error {
		r.Topic = to.Name
		r.Partition %= count
		if keeps || r.Key == nil {
			return nil
		}
		if isTargetEmpty && placement == "" && count > 1 {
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
