package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/wire"
)

// DeleteGroups deletes groups without members, with their offsets (API key 42),
// versions 0–3; v2 flexible. The error message of v3 is always null: Apache Kafka sets it only when a plug-in for
// topology descriptions fails.
type DeleteGroups struct {
	Groups GroupAdmin
	Clock  clock.Clock
}

// parallelDeletions lets the deletions of one request share their waits for replication.
const parallelDeletions = 32

// Key is DeleteGroups.
func (*DeleteGroups) Key() kmsg.Key { return kmsg.DeleteGroups }

// Handle deletes several groups at a time.
func (h *DeleteGroups) Handle(ctx context.Context, _ *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.DeleteGroupsRequest](r)
	res := responseTo[*kmsg.DeleteGroupsResponse](r)
	seen := map[string]bool{}
	for _, id := range req.Groups {
		if seen[id] {
			continue
		}
		seen[id] = true
		row := kmsg.NewDeleteGroupsResponseGroup()
		row.Group = id
		res.Groups = append(res.Groups, row)
	}
	clock.All(h.Clock, len(res.Groups), parallelDeletions, func(i int) {
		if err := h.Groups.Delete(ctx, res.Groups[i].Group); err != nil {
			res.Groups[i].ErrorCode = err.Code
		}
	})
	return reply(res)
}
