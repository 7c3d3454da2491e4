package liverestore

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/hold"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

type configEdit = kmsg.IncrementalAlterConfigsRequestResourceConfig

// storeHolds leaves out the tasks of topics that take writes, because --finish may have released them already.
func (s *session) storeHolds(ctx context.Context) error {
	var edits []configEdit
	for _, t := range s.plan.Topics {
		found := s.findCopy(t)
		if found == nil {
			return fmt.Errorf("topic %s is not listed", t.Name)
		}
		keys := s.plan.ListUnusedKeys(t, found.ID)
		if !found.Mirror.Writable() {
			keys = append(keys, t.Hold.Keys(found.ID)...)
		}
		for _, key := range keys {
			edits = append(edits, client.Set(key, hold.Value))
		}
	}
	return s.alterHolds(ctx, edits)
}

func (s *session) alterHolds(ctx context.Context, edits []configEdit) error {
	const perRequest = 1000
	for some := range slices.Chunk(edits, perRequest) {
		if err := s.client.Alter(ctx, client.Resource{Type: kmsg.ConfigResourceTypeBroker}, some...); err != nil {
			return err
		}
	}
	return nil
}

// heldTopic is a topic for which --finish has work.
type heldTopic struct {
	name string
	hold.Hold
}

// readHolds returns the work for the chosen topics.
func (s *session) readHolds(ctx context.Context) (held []heldTopic, err error) {
	s.holds, err = admin.ReadHolds(ctx, s.client, client.AnyNode)
	if err != nil {
		return nil, fmt.Errorf("the cluster's configs cannot be read: %w", err)
	}
	for _, t := range s.view.Topics {
		h := s.holds[t.ID]
		switch {
		case t.Name == "", !s.isChosen(&t), !h.KeepsRecords() && len(h.Starts) == 0:
		case !t.Mirror.Writable():
			s.Printf("Topic %s is left out, because it is still being copied.\n", t.Name)
		default:
			held = append(held, heldTopic{name: t.Name, Hold: h})
		}
	}
	return held, nil
}

// releaseRecords deletes a topic's hold on its retention and its tombstones.
func (s *session) releaseRecords(ctx context.Context, topic string) error {
	id := s.view.Topic(topic).ID
	done := s.holds[id]
	done.Starts = nil
	return s.alterHolds(ctx, listDeletions(id, done))
}

// releaseStarts deletes the start offsets that a share group no longer awaits.
func (s *session) releaseStarts(ctx context.Context, g backup.Group) error {
	var edits []configEdit
	for _, o := range g.Offsets {
		id := s.view.Topic(o.Topic).ID
		start := hold.Start{Group: g.ID, Partition: o.Partition, Offset: o.Offset}
		edits = append(edits, listDeletions(id, hold.Hold{Starts: []hold.Start{start}})...)
	}
	return s.alterHolds(ctx, edits)
}

func listDeletions(topic uuid.UUID, done hold.Hold) []configEdit {
	var edits []configEdit
	for _, key := range done.Keys(topic) {
		edits = append(edits, client.Unset(key))
	}
	return edits
}
