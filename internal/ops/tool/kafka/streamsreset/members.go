package streamsreset

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

// describe lists members for an error message.
func describe(e *cli.Env, members []group.Member) string {
	or := func(s *string) string {
		if s == nil {
			return "null"
		}
		return *s
	}
	var out []string
	for _, m := range members {
		if e.Native() {
			out = append(out, m.ID+" on "+m.Host)
			continue
		}
		var ps []string
		for _, p := range m.Assigned {
			ps = append(ps, p.String())
		}
		out = append(out, fmt.Sprintf("(memberId=%s, groupInstanceId=%s, rackId=null, clientId=%s, host=%s, assignment=(topicPartitions=%s), "+
			"targetAssignment=Optional.empty, memberEpoch=null, upgraded=null)", m.ID, or(m.Instance), m.Client, m.Host, strings.Join(ps, ",")))
	}
	return "[" + strings.Join(out, ", ") + "]"
}

// evict takes members out of a group.
func evict(ctx context.Context, c *client.Client, id string, members []group.Member) error {
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group = id
	for _, m := range members {
		one := kmsg.NewLeaveGroupRequestMember()
		one.MemberID, one.InstanceID, one.Reason = m.ID, m.Instance, kmsg.StringPtr("member was removed by an admin: its application is reset")
		req.Members = append(req.Members, one)
	}
	resp, delivery, err := client.Exchange[*kmsg.LeaveGroupResponse](ctx, c, "removeMembersFromConsumerGroup", client.Routed, req)
	if err != nil {
		return err
	}
	if err := client.Refused(resp.ErrorCode, nil); err != nil {
		return err
	}
	for _, m := range resp.Members {
		if err := delivery.Refused(m.ErrorCode, nil, true); err != nil {
			return fmt.Errorf("member %s: %w", m.MemberID, err)
		}
	}
	return nil
}
