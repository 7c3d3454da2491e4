package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

// DeleteShareGroupOffsets deletes the share state of topics in a share group without members (API key 92, KIP-932),
// version 0.
//
// It is UNSUPPORTED_VERSION when share.version is 0.
type DeleteShareGroupOffsets struct{ shareGroupAPI }

// Key is DeleteShareGroupOffsets.
func (*DeleteShareGroupOffsets) Key() kmsg.Key { return kmsg.DeleteShareGroupOffsets }

// Handle calls the coordinator.
func (h *DeleteShareGroupOffsets) Handle(ctx context.Context, _ *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.DeleteShareGroupOffsetsRequest](r)
	switch {
	case !h.enabled():
		return reply(refusedShareDelete(req, kerr.UnsupportedVersion))
	case req.GroupID == "":
		return reply(refusedShareDelete(req, errEmptyShareGroupID))
	}
	res, err := h.Offsets.DeleteShareOffsets(ctx, req)
	if err != nil {
		res = &kmsg.DeleteShareGroupOffsetsResponse{Version: req.Version, ErrorCode: err.Kind.Code, ErrorMessage: err.Message()}
	}
	return reply(res)
}

func refusedShareDelete(req *kmsg.DeleteShareGroupOffsetsRequest, err error) kmsg.Response {
	return &kmsg.DeleteShareGroupOffsetsResponse{Version: req.Version, ErrorCode: code(err), ErrorMessage: messageOf(err)}
}
