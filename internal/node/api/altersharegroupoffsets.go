package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

// AlterShareGroupOffsets sets the start offsets of a share group without members (API key 91, KIP-932), version 0. It
// discards the delivery state of those partitions, and creates the group if it is missing.
//
// It is UNSUPPORTED_VERSION when share.version is 0.
type AlterShareGroupOffsets struct{ shareGroupAPI }

var errEmptyShareGroupID = refuse(kerr.InvalidGroupID, "The group id is invalid.")

// Key is AlterShareGroupOffsets.
func (*AlterShareGroupOffsets) Key() kmsg.Key { return kmsg.AlterShareGroupOffsets }

// Handle calls the coordinator.
func (h *AlterShareGroupOffsets) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.AlterShareGroupOffsetsRequest](r)
	switch {
	case !h.enabled():
		return reply(refusedShareAlter(req, kerr.UnsupportedVersion))
	case req.GroupID == "":
		return reply(refusedShareAlter(req, errEmptyShareGroupID))
	}
	res, err := h.Offsets.AlterShareOffsets(c.creating(ctx), req)
	if err != nil {
		res = &kmsg.AlterShareGroupOffsetsResponse{Version: req.Version, ErrorCode: err.Kind.Code, ErrorMessage: err.Message()}
	}
	return reply(res)
}

func refusedShareAlter(req *kmsg.AlterShareGroupOffsetsRequest, err error) kmsg.Response {
	return &kmsg.AlterShareGroupOffsetsResponse{Version: req.Version, ErrorCode: code(err), ErrorMessage: messageOf(err)}
}
