package group

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

// ReadIdle reads a group that is about to be changed. It refuses a group with members.
func ReadIdle(ctx context.Context, c *client.Client, l Listed, timeout time.Duration) (*Status, error) {
	s := Survey(ctx, c, []Listed{l}, timeout)[l.ID]
	if err := s.checkIdle(); err != nil {
		return nil, err
	}
	return s, nil
}

// CanMoveWhileRunning reports whether the group's offsets are all of its state, so that its members need not stop.
func (s *Status) CanMoveWhileRunning() bool { return s.Kind() != ShareKind && !s.IsStreams() }

// readMovable is ReadIdle, but accepts the members of a group that can be moved while it runs.
func readMovable(ctx context.Context, c *client.Client, l Listed, timeout time.Duration) (*Status, error) {
	s := Survey(ctx, c, []Listed{l}, timeout)[l.ID]
	if s.CanMoveWhileRunning() {
		return s, cmp.Or(s.MembersErr, s.OffsetsErr)
	}
	return s, s.checkIdle()
}

func (s *Status) checkIdle() error {
	if err := cmp.Or(s.MembersErr, s.OffsetsErr); err != nil {
		return err
	}
	if len(s.Members) > 0 {
		return admin.Refusef("the group has members (%d); stop them first, because only a group without members "+
			"can be changed", len(s.Members))
	}
	return nil
}

// Offset returns the group's offset in a partition, or -1 if it has none.
func (s *Status) Offset(p client.Partition) int64 {
	if at, ok := s.Positions[p]; ok {
		return at.Offset
	}
	return -1
}

// Store stores offsets for a group of any kind.
func (l Listed) Store(ctx context.Context, c *client.Client, offsets Offsets) error {
	if l.Kind() == ShareKind {
		return StoreShared(ctx, c, l.ID, offsets)
	}
	return Store(ctx, c, l.ID, offsets)
}

// DeleteEach deletes groups, and returns why each was refused, or nil. existing are the groups that the caller has seen.
func DeleteEach(ctx context.Context, c *client.Client, ids []string, existing []Listed) (map[string]error, error) {
	resp, delivery, err := client.Exchange[*kmsg.DeleteGroupsResponse](ctx, c, "deleteConsumerGroups", client.Routed, &kmsg.DeleteGroupsRequest{Groups: ids})
	if err != nil {
		return nil, err
	}
	refused := map[string]error{}
	for _, id := range ids {
		refused[id] = fmt.Errorf("the response says nothing about group '%s'", id)
	}
	wasSeen := map[string]bool{}
	for _, l := range existing {
		_, wasAsked := refused[l.ID]
		if wasAsked {
			wasSeen[l.ID] = true
		}
	}
	for _, g := range resp.Groups {
		refused[g.Group] = delivery.Refused(g.ErrorCode, g.ErrorMessage, wasSeen[g.Group])
	}
	return refused, nil
}
