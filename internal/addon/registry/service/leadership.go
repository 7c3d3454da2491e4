package service

import (
	"context"
	"errors"
	"slices"

	"weir/internal/addon/registry"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

var (
	errNoLeader      = errors.New("topic " + registry.Topic + " has no leader")
	errLeaderChanged = errors.New("the leader of topic " + registry.Topic + " has changed")
)

// leadership is one leader epoch of the topic's first partition.
type leadership struct {
	topic       uuid.UUID // zero if there is none
	node, epoch int32
}

func leadershipOf(img *image.Image) leadership {
	if t, ok := img.Topic(registry.Topic); ok {
		if p, ok := t.Partition(0); ok {
			return leadership{topic: t.ID, node: p.Leader, epoch: p.LeaderEpoch}
		}
	}
	return leadership{node: image.NoLeader}
}

// during returns a context that ends with a leadership, because a replaced leader may never respond.
func (s *Service) during(ctx context.Context, l leadership) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	clock.Go(s.o.Clock, func() {
		s.o.Images.WaitFor(ctx, func(img *image.Image) bool { return leadershipOf(img) != l })
		cancel(errLeaderChanged)
	})
	return ctx, func() { cancel(nil) }
}

// claim takes the next step to make this broker the leader, in place of one that has no registry. It removes no replica.
// Several brokers may claim at once: all stop when one of them leads.
func (s *Service) claim(ctx context.Context, p *image.Partition) error {
	self := s.o.NodeID
	switch {
	case p.IsReassigning():
		return errors.New("the topic is being reassigned")
	case slices.Contains(p.Replicas, self) && !slices.Contains(p.ISR, self):
		return errors.New("this broker's replica is not in sync")
	case p.Replicas[0] != self:
		replicas := append([]int32{self}, slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return id == self })...)
		if err := s.reassign(ctx, replicas); err != nil {
			return err
		}
		s.o.Logger.Info("moving the leadership of the schema registry's topic from a broker without a registry", "leader", p.Leader, "replicas", replicas)
	}
	return s.electPreferred(ctx)
}
