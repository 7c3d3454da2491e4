package service

import (
	"context"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/registry"
	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/query"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// DeletedKey is the name under which DescribeConfigs returns WasDeleted.
const DeletedKey = meaning.ReportRegistryDeleted

// WasDeleted reports whether this broker serves the schemas of a deleted topic. It does so until a new topic has records,
// because any client may create an empty one.
func (s *Service) WasDeleted() bool {
	v := s.view.Load() // first, so that it is not newer than the image
	return v.hasSchemasOutside(leadershipOf(s.o.Images.Image()).topic)
}

func (v *view) hasSchemasOutside(topic uuid.UUID) bool {
	return v.state != nil && v.state.Stats().Schemas > 0 && v.leadership.topic != topic
}

func refuseDeleted(node int32) error {
	return refuse("topic %s was deleted, and its schemas are only in the memory of broker %d. Save them from its "+
		"/schemas?deleted=true. Stop the clients that register schemas, or they will get old ids. "+
		"Then restart the brokers and import the schemas", registry.Topic, node)
}

// checkFirstWrite keeps a restarted broker from starting again at id 1 while others know the schemas of a deleted topic.
func (s *Service) checkFirstWrite(ctx context.Context, img *image.Image) error {
	for b := range img.Brokers() {
		if b.ID == s.o.NodeID || !b.Active() {
			continue
		}
		deleted, err := s.describeConfig(ctx, b.ID, kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(b.ID)), DeletedKey)
		if err != nil {
			return err
		}
		if deleted == "true" {
			return refuseDeleted(b.ID)
		}
	}
	return nil
}

// repair lets the leader write the state's repairs. Once the log start has moved, it also stores the highest ids again.
func (s *Service) repair(ctx context.Context, l leadership) error {
	state := s.view.Load().state
	if l.node != s.o.NodeID || state == nil {
		return nil
	}
	start, err := s.listOffset(ctx, l, 0, query.Earliest)
	// Every write skips lost ids. That cannot wait for a client, because a reversal of the mirror forgets its failover.
	mustSkip := len(state.SkipIDs(gapsOf(s.o.Images.Image()))) > 0 && state.Stats().Schemas > 0
	if err != nil || start == s.repairedStart && len(state.Repairs()) == 0 && !mustSkip {
		return err
	}
	err = s.Write(ctx, func(state *registry.State) ([]registry.Record, error) {
		if start != s.repairedStart {
			state = state.Emptied(0) // in which no record holds an id
		}
		return state.Repairs(), nil
	})
	if err == nil {
		s.repairedStart = start
	}
	return err
}
