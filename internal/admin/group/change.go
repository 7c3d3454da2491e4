package group

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
)

// ActiveError means that a group cannot be changed, because it has members.
type ActiveError struct{ Members int }

func (e ActiveError) Error() string {
	return fmt.Sprintf("the group has members (%d); stop them first, because only a group without members can be changed", e.Members)
}

// ReadIdle reads a group that is about to be changed. It returns an ActiveError if the group has members.
func ReadIdle(ctx context.Context, c *client.Client, l Listed, timeout time.Duration) (*Status, error) {
	s := Survey(ctx, c, []Listed{l}, timeout)[l.ID]
	if err := cmp.Or(s.MembersErr, s.OffsetsErr); err != nil {
		return nil, err
	}
	if len(s.Members) > 0 {
		return nil, ActiveError{len(s.Members)}
	}
	return s, nil
}

// Offset returns the group's offset in a partition, or -1 if it has none.
func (s *Status) Offset(p client.Partition) int64 {
	if at, ok := s.Positions[p]; ok {
		return at.Offset
	}
	return -1
}

// Reset stores previewed offsets for a group of any kind, provided that s, just read, still has the offsets of the preview.
func (s *Status) Reset(ctx context.Context, c *client.Client, before, after Offsets) error {
	for _, p := range Sorted(before) {
		if s.Offset(p) != before[p] {
			return fmt.Errorf("the offset of %s has changed since the preview, so nothing was reset", p)
		}
	}
	if s.Kind() == ShareKind {
		return StoreShared(ctx, c, s.ID, after)
	}
	return Store(ctx, c, s.ID, after)
}

// Delete deletes a group of any kind that the caller has seen without members.
func Delete(ctx context.Context, c *client.Client, id string) error {
	refused, err := DeleteEach(ctx, c, []string{id}, []Listed{{ID: id}})
	return cmp.Or(err, refused[id])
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
