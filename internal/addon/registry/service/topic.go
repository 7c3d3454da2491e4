package service

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"weir/internal/addon/registry"
	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/common/protocol/query"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
)

const (
	// foreignGroup is the group in which other registries elect their writer.
	foreignGroup = "schema-registry"
	flushKey     = "flush.messages"

	inspectionInterval = 5 * time.Second
)

// TopicConfigs returns the settings of a new topic.
func TopicConfigs() map[string]string {
	configs := policy.RegistryConfigs()
	configs["max.message.bytes"] = "8388608" // the largest schema fits, however much of it is escaped
	return configs
}

func (s *Service) topicConfig(img *image.Image) *config.Topic {
	c, _ := s.o.Config().StoredTopic(img.Configs(image.ResourceTopic, registry.Topic)) // its replicas log the invalid settings
	return c
}

func isMirror(img *image.Image) bool { return !img.MirrorOf(registry.Topic).Writable() }

func refuse(format string, args ...any) error {
	return registry.Errorf(registry.NotPermitted, "The schema registry is read-only: %s", fmt.Sprintf(format, args...))
}

// create leaves the topic to the first write, so that a mirror or a restore can create it, and more brokers can join before.
func (s *Service) create(ctx context.Context) error {
	if _, err := s.State(ctx); err != nil {
		return err
	}
	if s.WasDeleted() {
		return refuseDeleted(s.o.NodeID)
	}
	s.o.CreateTopic()
	return errors.New("topic " + registry.Topic + " is not created yet; weir doctor shows why")
}

// takeOver returns nil if this registry may write to the topic, which must exist in img. It corrects the topic's settings.
func (s *Service) takeOver(ctx context.Context, img *image.Image) error {
	if isMirror(img) {
		return refuse("topic %s is a mirror. Write to its source, or promote it", registry.Topic)
	}
	if s.WasDeleted() {
		return refuseDeleted(s.o.NodeID)
	}
	switch members, err := s.describeMembers(ctx, img, foreignGroup); {
	case err != nil:
		return fmt.Errorf("check group %s for another registry: %w", foreignGroup, err)
	case len(members) > 0:
		advice := "Stop it to take over"
		if state := s.view.Load().state; state != nil && !state.StoresLevel(registry.Subject{}) {
			advice = "Its default compatibility level is not in the topic: GET its /config, and PUT that level back. " +
				"Then stop it to take over"
		}
		return refuse("another registry is running on %s, as a member of group %s. %s",
			members[0].ClientHost, foreignGroup, advice)
	}
	if err := s.checkOtherPartitions(ctx, img); err != nil {
		return err
	}
	return s.correctSettings(ctx, img)
}

// checkOtherPartitions refuses records that no registry reads, as a careless copy leaves them. They may hold ids.
func (s *Service) checkOtherPartitions(ctx context.Context, img *image.Image) error {
	t, _ := img.Topic(registry.Topic)
	for index, p := range t.Partitions() {
		if index == 0 {
			continue
		}
		l := leadership{topic: t.ID, node: p.Leader, epoch: p.LeaderEpoch}
		end, err := s.listOffset(ctx, l, index, query.Latest)
		if err != nil {
			return err
		}
		if end > 0 {
			return refuse("partition %d of topic %s has records, but all must be in partition 0", index, registry.Topic)
		}
	}
	return nil
}

// correctSettings adopts a topic that something else has created, or whose settings a tool has replaced.
func (s *Service) correctSettings(ctx context.Context, img *image.Image) error {
	missing, stored := policy.RegistryConfigs(), img.Configs(image.ResourceTopic, registry.Topic)
	if maps.DeleteFunc(missing, func(key, value string) bool { return stored[key] == value }); len(missing) == 0 {
		return nil
	}
	if err := s.readToEnd(ctx); err != nil {
		return err
	}
	// Compaction would delete the records of an application that happens to use the name.
	if stats := s.Status().Stats; !s.topicConfig(img).CleanupCompact && stats.Unreadable > 0 && stats.Schemas == 0 {
		return refuse("topic %s holds other records than schemas. To use it anyway, set its cleanup.policy to compact", registry.Topic)
	}
	if err := s.setConfigs(ctx, missing); err != nil {
		return fmt.Errorf("set %v on topic %s: %w", missing, registry.Topic, err)
	}
	s.o.Logger.Info("changed the settings of the schema registry's topic", "topic", registry.Topic, "settings", missing)
	return s.o.Controller.CatchUp(ctx)
}

// runInspections finds problems before a write does, and takes over a topic that another registry has left.
func (s *Service) runInspections(ctx context.Context) {
	for {
		problem := ""
		if err := s.inspect(ctx); ctx.Err() != nil {
			return
		} else if err != nil {
			problem = err.Error()
		}
		s.mu.Lock()
		isNew := s.mu.problem == "" && problem != ""
		s.mu.problem = problem
		s.mu.Unlock()
		if isNew {
			s.o.Logger.Warn("the schema registry cannot accept writes", "err", problem)
		}
		clock.Sleep(ctx, s.o.Clock, inspectionInterval)
	}
}

func (s *Service) inspect(ctx context.Context) error {
	ctx, cancel := clock.WithTimeout(ctx, s.o.Clock, operationTimeout)
	defer cancel()
	return s.retry(ctx, func() error {
		switch img, err := s.o.Images.Image(), s.readError(); {
		case s.WasDeleted():
			return refuseDeleted(s.o.NodeID)
		case leadershipOf(img).topic == uuid.Zero:
			return nil
		case err != nil:
			return fmt.Errorf("read topic %s: %w", registry.Topic, err)
		case isMirror(img):
			return nil
		default:
			if err := s.takeOver(ctx, img); err != nil {
				return err
			}
			return s.repair(ctx, leadershipOf(img))
		}
	})
}
