package api

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/protocol/wire"
)

// LocalNode is this broker as its own coordinators ask it where a leader epoch ends. A single broker may be unable to connect to
// the address that it advertises, or to log in there.
type LocalNode struct{ OffsetForLeaderEpoch }

// Do implements coordinator.Node.
func (n *LocalNode) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if req.Key() == n.Key().Int16() {
		if res, ok := n.Handle(ctx, nil, req).(wire.Message); ok {
			return res.Response, nil
		}
	}
	return nil, fmt.Errorf("a coordinator cannot send %s to its own broker", kmsg.NameForKey(req.Key()))
}

// Close implements coordinator.Node. There is no connection.
func (*LocalNode) Close() {}
