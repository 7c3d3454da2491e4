package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

// StreamsGroupTopologyDescriptionUpdate offers the description of a topology to a plug-in of the broker (API key 93, KIP-1331),
// version 0. It is UNSUPPORTED_VERSION, as in Kafka without a plug-in. Members send it only if a heartbeat asks for it.
//
// Not implemented: plug-ins, which are Java classes.
type StreamsGroupTopologyDescriptionUpdate struct{ Enabled func() bool }

// Key is StreamsGroupTopologyDescriptionUpdate.
func (*StreamsGroupTopologyDescriptionUpdate) Key() kmsg.Key {
	return kmsg.StreamsGroupTopologyDescriptionUpdate
}

// Handle refuses the description.
func (*StreamsGroupTopologyDescriptionUpdate) Handle(_ context.Context, _ *Call, r kmsg.Request) wire.Response {
	res := responseTo[*kmsg.StreamsGroupTopologyDescriptionUpdateResponse](r)
	res.ErrorCode, res.ErrorMessage = kerr.UnsupportedVersion.Code, new("The broker has no streams group topology description plugin configured.")
	return reply(res)
}

func refusedDescription(req *kmsg.StreamsGroupTopologyDescriptionUpdateRequest, err error) kmsg.Response {
	res := responseTo[*kmsg.StreamsGroupTopologyDescriptionUpdateResponse](req)
	res.ErrorCode = code(err)
	return res
}
