package peer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/wire"
)

// deniedPause keeps callers that retry at once from filling the peer's audit log.
const deniedPause = 250 * time.Millisecond

type denial struct {
	addr string
	key  int16
}

// checkRights logs a response that denies this node's principal. If the whole request was denied it returns a Denied error,
// so that the caller retries as if there had been no response and draws no conclusion from it.
func (n *conn) checkRights(ctx context.Context, res kmsg.Response) error {
	code, whole := denialIn(res)
	if code != kerr.ClusterAuthorizationFailed.Code && code != kerr.TopicAuthorizationFailed.Code {
		return nil
	}
	c := n.client
	err := c.fail(Denied, n.addr, fmt.Errorf("%s: %w", wire.Name(res.Key()), kerr.ErrorForCode(code)))
	c.o.Failures.deny(err, res.Key(), c.o.Clock.Now())
	if !whole {
		return nil
	}
	clock.Sleep(ctx, c.o.Clock, deniedPause)
	return err
}

// denialIn returns the error code in which a response to a node's own request would report missing rights.
// whole is false where the caller handles the code: its client waits, or other parts of the response are valid.
func denialIn(res kmsg.Response) (code int16, whole bool) {
	switch r := res.(type) {
	case *kmsg.FetchResponse:
		if r.ErrorCode == 0 && len(r.Topics) > 0 && len(r.Topics[0].Partitions) > 0 {
			return r.Topics[0].Partitions[0].ErrorCode, false
		}
		return r.ErrorCode, true
	case *kmsg.ListOffsetsResponse:
		if len(r.Topics) > 0 && len(r.Topics[0].Partitions) > 0 {
			return r.Topics[0].Partitions[0].ErrorCode, false
		}
	case *kmsg.WriteTxnMarkersResponse:
		if len(r.Markers) > 0 && len(r.Markers[0].Topics) > 0 && len(r.Markers[0].Topics[0].Partitions) > 0 {
			return r.Markers[0].Topics[0].Partitions[0].ErrorCode, true
		}
	case *kmsg.CreateTopicsResponse:
		if len(r.Topics) > 0 {
			return r.Topics[0].ErrorCode, false
		}
	case *kmsg.EnvelopeResponse:
		return r.ErrorCode, false
	case *kmsg.AddPartitionsToTxnResponse:
		return r.ErrorCode, false
	case *kmsg.DescribeLogDirsResponse:
		return r.ErrorCode, true
	}
	return controllerErrorIn(res), true
}

func controllerErrorIn(res kmsg.Response) int16 {
	switch r := res.(type) {
	case *kmsg.VoteResponse:
		return r.ErrorCode
	case *kmsg.BeginQuorumEpochResponse:
		return r.ErrorCode
	case *kmsg.EndQuorumEpochResponse:
		return r.ErrorCode
	case *kmsg.FetchSnapshotResponse:
		return r.ErrorCode
	case *kmsg.DescribeQuorumResponse:
		return r.ErrorCode
	case *kmsg.AddRaftVoterResponse:
		return r.ErrorCode
	case *kmsg.RemoveRaftVoterResponse:
		return r.ErrorCode
	case *kmsg.UpdateRaftVoterResponse:
		return r.ErrorCode
	case *kmsg.BrokerRegistrationResponse:
		return r.ErrorCode
	case *kmsg.BrokerHeartbeatResponse:
		return r.ErrorCode
	case *kmsg.ControllerRegistrationResponse:
		return r.ErrorCode
	case *kmsg.AlterPartitionResponse:
		return r.ErrorCode
	case *kmsg.AllocateProducerIDsResponse:
		return r.ErrorCode
	case *kmsg.AssignReplicasToDirsResponse:
		return r.ErrorCode
	}
	return 0
}

// deny logs a denial once for each address and API.
func (f *Failures) deny(e *Error, key int16, now time.Time) {
	if f.noteDenial(denial{e.Addr, key}, now) {
		f.warn("another node denies this node's requests", "node", e.Node, "address", e.Addr, "err", e.Err, "hint",
			"list this node's principal in super.users on every node, or allow it "+rightsFor(kmsg.Key(key), e.Err))
	}
}

// warnUnverified logs once for each address that its node does not tell its id.
func (f *Failures) warnUnverified(node int32, addr string, err error, now time.Time) {
	if f.noteDenial(denial{addr, int16(kmsg.DescribeConfigs)}, now) {
		f.warn("cannot verify that a connection reached the right node; using it anyway", "node", node, "address", addr, "err", err, "hint",
			"list this node's principal in super.users on every node, or allow it DESCRIBE_CONFIGS on the cluster")
	}
}

// noteDenial reports whether a denial is new.
func (f *Failures) noteDenial(d denial, now time.Time) bool {
	if f == nil {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	last, seen := f.denied[d]
	isNew := !seen || now.Sub(last) > forgetAfter
	if isNew {
		f.forgetLocked(now)
	}
	f.denied[d] = now
	return isNew
}

func rightsFor(key kmsg.Key, err error) string {
	switch key {
	case kmsg.Fetch:
		if errors.Is(err, kerr.TopicAuthorizationFailed) { // a repair fetches as a consumer
			return "CLUSTER_ACTION on the cluster and READ on all topics"
		}
	case kmsg.ListOffsets:
		return "DESCRIBE on all topics"
	case kmsg.DescribeLogDirs, kmsg.DescribeQuorum:
		return "DESCRIBE on the cluster"
	case kmsg.AddRaftVoter, kmsg.RemoveRaftVoter:
		return "ALTER on the cluster"
	case kmsg.CreateTopics:
		return "CREATE on the cluster"
	}
	return "CLUSTER_ACTION on the cluster"
}
