package service

import (
	"context"
	"fmt"
	"iter"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/registry"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/sorted"
	"weir/internal/common/config"
	"weir/internal/common/protocol/query"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
)

// CheckProtection implements rest.Store.
func (s *Service) CheckProtection(ctx context.Context, subject registry.Subject, versions []*registry.Version) error {
	if err := s.refreshProtections(ctx); err != nil {
		return fmt.Errorf("cannot ask the controller whether subject '%s' is protected: %w", subject, err)
	}
	var schemas []string
	for _, v := range versions {
		schemas = append(schemas, v.Text)
	}
	topic, refusal := policy.CheckSubject(s.o.Images.Image(), subject.Name, schemas)
	if refusal == nil {
		return nil
	}
	hasRecords, err := s.hasRecords(ctx, topic)
	if err != nil {
		const format = "Subject '%s' cannot be deleted permanently while its topic may have records (%v). %v"
		return registry.Errorf(registry.NotPermitted, format, subject, err, refusal)
	}
	if !hasRecords {
		return nil
	}
	return registry.Errorf(registry.NotPermitted, "Subject '%s' cannot be deleted permanently. %v", subject, refusal)
}

// ListEnforced implements rest.Store.
func (s *Service) ListEnforced() iter.Seq2[string, config.Requirement] {
	return policy.ListEnforced(s.o.Images.Image())
}

// hasRecords asks the leaders of a topic's partitions, up to the first that has a record.
func (s *Service) hasRecords(ctx context.Context, topic string) (found bool, _ error) {
	ctx, cancel := clock.WithTimeout(ctx, s.o.Clock, operationTimeout)
	defer cancel()
	var next int32
	err := s.retry(ctx, func() error {
		t, exists := s.o.Images.Image().Topic(topic)
		for ; exists && !found && int(next) < t.NumPartitions(); next++ {
			p, _ := t.Partition(next)
			if p.Leader == image.NoLeader {
				return fmt.Errorf("partition %d has no leader", next)
			}
			l := leadership{topic: t.ID, node: p.Leader, epoch: p.LeaderEpoch}
			start, err := s.listOffsetOf(ctx, topic, l, next, query.Earliest)
			if err != nil {
				return err
			}
			end, err := s.listOffsetOf(ctx, topic, l, next, query.Latest)
			if err != nil {
				return err
			}
			found = end > start
		}
		return nil
	})
	return found, err
}

// refreshProtections fails without a controller, but only in a cluster that protects some topic.
func (s *Service) refreshProtections(ctx context.Context) error {
	ctx, cancel := clock.WithTimeout(ctx, s.o.Clock, operationTimeout)
	defer cancel()
	return s.retry(ctx, func() error {
		ctx, cancel := clock.WithTimeout(ctx, s.o.Clock, requestTimeout)
		defer cancel()
		if err := s.o.Controller.CatchUp(ctx); err != nil && hasProtections(s.o.Images.Image()) {
			return err
		}
		return nil
	})
}

func hasProtections(img *image.Image) bool {
	for key := range sorted.All(img.Protections()) {
		if _, ok := policy.ParseKey(key); ok {
			return true
		}
	}
	return false
}

// The controller protects the topic unless a registry declares that it holds no schemas.

// runDeclarations follows the changes that are not this broker's writes: a new topic, leader or mirrored record.
func (s *Service) runDeclarations(ctx context.Context) {
	failing := false
	for ctx.Err() == nil {
		seen, leader := s.view.Load(), leadershipOf(s.o.Images.Image())
		if !clock.Wait(ctx, s.o.Clock, s.writing) {
			return
		}
		err := s.updateDeclaration(ctx)
		s.writing <- struct{}{}
		if err != nil && !failing && ctx.Err() == nil {
			s.logDeclarationFailure(err)
		}
		failing = err != nil
		s.awaitChange(ctx, seen, leader)
	}
}

func (s *Service) logDeclarationFailure(err error) {
	s.o.Logger.Info("cannot update the protection of the schema registry's topic; retrying", "err", err)
}

// awaitChange returns when the topic gains its first schema, loses its last or has a new leader, or a retry is due.
func (s *Service) awaitChange(ctx context.Context, seen *view, l leadership) {
	ctx, cancel := clock.WithTimeout(ctx, s.o.Clock, inspectionInterval)
	defer cancel()
	ctx, stop := s.during(ctx, l)
	defer stop()
	for v := s.view.Load(); v.isEmpty(l) == seen.isEmpty(l); v = s.view.Load() {
		if !clock.Wait(ctx, s.o.Clock, v.replaced) {
			return
		}
	}
}

// IsEmpty reports whether the topic holds no schemas, after reading all that is committed.
func (s *Service) IsEmpty(ctx context.Context) (bool, error) {
	state, err := s.CatchUp(ctx)
	if err != nil {
		return false, err
	}
	return state.Stats().Schemas == 0 || s.WasDeleted(), nil
}

func (v *view) isEmpty(l leadership) bool {
	return v.state != nil && (v.state.Stats().Schemas == 0 || v.hasSchemasOutside(l.topic))
}

// updateDeclaration needs the token for writing. It is the leader's duty, unless the leader has no registry.
func (s *Service) updateDeclaration(ctx context.Context) error {
	img := s.o.Images.Image()
	l := leadershipOf(img)
	if l.node == image.NoLeader || l.node != s.o.NodeID && policy.ServesRegistry(img, l.node) {
		return nil
	}
	if s.view.Load().isEmpty(l) == policy.IsRegistryEmpty(img) {
		return nil
	}
	ctx, cancel := clock.WithTimeout(ctx, s.o.Clock, requestTimeout)
	defer cancel()
	if err := s.retry(ctx, func() error { return s.readToEnd(ctx) }); err != nil {
		return err
	}
	return s.declareEmpty(ctx, l, s.view.Load().isEmpty(l))
}

// declareEmpty makes or withdraws the declaration, and waits until this broker's image shows that.
func (s *Service) declareEmpty(ctx context.Context, l leadership, empty bool) error {
	if policy.IsRegistryEmpty(s.o.Images.Image()) == empty {
		return nil
	}
	edit := kmsg.IncrementalAlterConfigsRequestResourceConfig{
		Name: policy.EmptyRegistryKey, Op: kmsg.IncrementalAlterConfigOpDelete,
	}
	if empty {
		edit.Op, edit.Value = kmsg.IncrementalAlterConfigOpSet, new(policy.EmptyMark(l.topic, l.epoch))
	}
	cluster := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker}
	cluster.Configs = append(cluster.Configs, edit)
	if err := s.alterConfigs(ctx, cluster); err != nil {
		return fmt.Errorf("change %s: %w", policy.EmptyRegistryKey, err)
	}
	return s.o.Controller.CatchUp(ctx)
}
