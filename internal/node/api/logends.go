package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

// takeLogEnds passes a broker's announcement to the controller. It decides elections, so the ACLs by which a starting controller
// admits the quorum's requests are not enough.
func (h *MetadataFetch) takeLogEnds(ctx context.Context, c *Call, req *kmsg.FetchRequest) wire.Response {
	err := c.checkCluster(kmsg.ACLOperationClusterAction)
	if err == nil {
		_, err = h.Controller.Do(ctx, req)
	}
	return reply(&kmsg.FetchResponse{Version: req.Version, ErrorCode: code(err)})
}
