package group

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/hold"
	"weir/internal/ops/admin/client"
)

// notesTimeout is short, because a survey is complete without the notes of restores.
const notesTimeout = 2 * time.Second

// markUnused finds the unused positions that hold.Positions describes.
func (s survey) markUnused(ctx context.Context, topicIDs map[string]uuid.UUID) {
	unread := map[*Status]map[string]bool{}
	for _, g := range s.groups {
		if topics := g.findUnreadTopics(); len(topics) > 0 {
			unread[g] = topics
		}
	}
	if len(unread) == 0 {
		return
	}
	notes := s.readNotes(ctx)
	for g, topics := range unread {
		for name := range topics {
			if id := topicIDs[name]; len(notes[id]) > 0 {
				g.markIfNoted(name, id, notes[id])
			}
		}
	}
}

// findUnreadTopics returns those in which the group may have a lag, and of which no member has a partition.
func (s *Status) findUnreadTopics() map[string]bool {
	if s.MembersErr != nil {
		return nil
	}
	topics := map[string]bool{}
	for p, at := range s.Positions {
		if at.Lag != 0 {
			topics[p.Topic] = true
		}
	}
	for _, m := range s.Members {
		for _, p := range m.Assigned {
			delete(topics, p.Topic)
		}
	}
	return topics
}

// readNotes returns the keys of package hold by topic. If they cannot be read, it returns none.
func (s survey) readNotes(ctx context.Context) map[uuid.UUID][]string {
	ctx, cancel := context.WithTimeout(ctx, notesTimeout)
	defer cancel()
	if !s.c.HasClusterRight(ctx, kmsg.ACLOperationDescribeConfigs) {
		return nil
	}
	req := hold.NewRequest()
	resp, err := client.SendTo[*kmsg.DescribeConfigsResponse](ctx, s.c, "describeConfigs", client.AnyNode, req)
	if err != nil {
		return nil
	}
	keys := map[uuid.UUID][]string{}
	for _, resource := range resp.Resources {
		for _, row := range resource.Configs {
			if topic, _, ok := hold.SplitKey(row.Name); ok {
				keys[topic] = append(keys[topic], row.Name)
			}
		}
	}
	return keys
}

func (s *Status) markIfNoted(topic string, id uuid.UUID, keys []string) {
	positions := hold.Positions{Topic: id, Group: s.ID, Offsets: map[int32]int64{}}
	var ends int64
	for p, at := range s.Positions {
		if p.Topic != topic || at.Offset < 0 {
			continue
		}
		if at.End < 0 { // the copy may have grown
			return
		}
		positions.Offsets[p.Partition] = at.Offset
		ends += at.End
	}
	if restored, isNoted := positions.FindEnds(keys); !isNoted || ends > restored {
		return
	}
	s.Unused = append(s.Unused, topic)
	slices.Sort(s.Unused)
}
