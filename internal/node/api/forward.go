package api

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/quorum"
)

// Forward serves an API of the controller, in all its versions. The active controller decides: the
// request goes there as it is, and its answer comes back.
//
//	CreateTopics             v1 an error message, validate only; v4 -1 asks for the default partitions and replicas; v5 partitions, replicas and configurations in the answer; v7 topic ids
//	DeleteTopics             v5 an error message; v6 topics by id (KIP-516)
//	CreatePartitions         v2 flexible
//	AlterConfigs             v2 flexible
//	IncrementalAlterConfigs  v1 flexible
//	UpdateFeatures           v1 upgrade types and validate only (KIP-584); v2 one error for all features
//	AlterPartitionReassignments  v1 may forbid another replication factor (KIP-860)
//	ListPartitionReassignments   v0 all of them, or those of some partitions
//	ElectLeaders             v1 unclean elections (KIP-460); v2 flexible
//	AlterClientQuotas        v1 flexible
//	AlterUserScramCredentials  v0 sets and deletes SCRAM credentials (KIP-554)
//	DescribeQuorum           v1 times of the last fetch (KIP-836); v2 directory ids and the voters' addresses (KIP-853)
//	AddRaftVoter             v1 may be answered before the commit (KIP-853)
//	RemoveRaftVoter          v0 a voter becomes an observer (KIP-853)
//	UpdateRaftVoter          v0 a voter's addresses and levels; below kraft.version 1 remembered for the upgrade
//	AlterPartition           v3 broker epochs of the ISR (KIP-903)
//	AllocateProducerIds      v0 a block of producer ids (KIP-730)
//	AssignReplicasToDirs     v0 where replicas lie (KIP-858)
//	BrokerRegistration       v1 migration from ZooKeeper, refused; v2 directories; v3 the epoch of a clean shutdown (KIP-966); v4 cordoned directories
//	BrokerHeartbeat          v1 offline directories (KIP-858); v2 cordoned directories (KIP-1066)
//	ControllerRegistration   v0 where a controller listens (KIP-919)
//	UnregisterBroker         v0 also of a broker that lives (KIP-500): it is out until its next registration
//	UnregisterController     v0 from metadata.version 4.4-IV2 (KIP-1312); a running controller registers again
type Forward struct {
	API        kmsg.Key
	Controller Controller
	Images     Images
	Clock      clock.Clock
	// CatchUp, when set, returns once this node has applied what the controller has committed. The response to a change waits
	// for it, so that the client's next request finds the change.
	CatchUp func(context.Context) error
	Logger  *slog.Logger // required with CatchUp
}

// A change is committed whether or not this node shows it yet, so its response must arrive before the client gives up and repeats
// it. Some clients allow ten seconds for a request that has no timeout of its own.
const (
	minCatchUpWait = time.Second
	maxCatchUpWait = 8 * time.Second
)

// forwardTimeout bounds requests that carry no timeout of their own
// (request.timeout.ms).
const forwardTimeout = 30 * time.Second

// Key is the API it was made for.
func (f *Forward) Key() kmsg.Key { return f.API }

// Handle asks the controller.
func (f *Forward) Handle(ctx context.Context, _ *Call, req kmsg.Request) wire.Response {
	return reply(f.ask(ctx, req))
}

// ask carries the request to the controller. A controller that does not answer
// is an error in every row.
func (f *Forward) ask(ctx context.Context, req kmsg.Request) kmsg.Response {
	asked, cancel := clock.WithTimeout(ctx, f.Clock, timeoutOf(req))
	defer cancel()
	res, err := f.Controller.Do(asked, req)
	if err != nil {
		return errorResponse(req, err)
	}
	// The broker that sent an Envelope waits for its own image.
	if f.CatchUp != nil && quorum.HasOrigin(ctx) && !validatesOnly(req) {
		f.awaitCommitted(ctx, req, "responding to an admin request before this node shows its result")
	}
	return res
}

// committedImage returns a function that lets the image catch up on its first call. Authorization needs that, because a broker
// can show a change before the controller's own image does.
func (f *Forward) committedImage(ctx context.Context, req kmsg.Request) func() *image.Image {
	return sync.OnceValue(func() *image.Image {
		if f.CatchUp != nil {
			f.awaitCommitted(ctx, req, "authorizing a request with metadata that may be out of date")
		}
		return f.Images.Image()
	})
}

// awaitCommitted gives the image a part of the request's time to catch up, and logs the warning if it does not.
func (f *Forward) awaitCommitted(ctx context.Context, req kmsg.Request, warning string) {
	wait, cancel := clock.WithTimeout(ctx, f.Clock, catchUpWait(req))
	defer cancel()
	if err := f.CatchUp(wait); err != nil && ctx.Err() == nil {
		f.Logger.Warn(warning, "api", wire.Name(req.Key()), "err", err)
	}
}

func catchUpWait(req kmsg.Request) time.Duration {
	return min(max(timeoutOf(req)/2, minCatchUpWait), maxCatchUpWait)
}

func validatesOnly(req kmsg.Request) bool {
	switch r := req.(type) {
	case *kmsg.CreateTopicsRequest:
		return r.ValidateOnly
	case *kmsg.CreatePartitionsRequest:
		return r.ValidateOnly
	case *kmsg.AlterConfigsRequest:
		return r.ValidateOnly
	case *kmsg.IncrementalAlterConfigsRequest:
		return r.ValidateOnly
	case *kmsg.AlterClientQuotasRequest:
		return r.ValidateOnly
	case *kmsg.UpdateFeaturesRequest:
		return r.ValidateOnly
	}
	return false
}

func timeoutOf(req kmsg.Request) time.Duration {
	if t, ok := req.(kmsg.TimeoutRequest); ok && t.Timeout() > 0 {
		return time.Duration(t.Timeout()) * time.Millisecond
	}
	return forwardTimeout
}
