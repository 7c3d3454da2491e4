package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/software"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/network"
	"weir/internal/node/quota"
	"weir/internal/node/quota/clients"
)

// account returns where the request is charged for one kind of quota.
func (c *Call) account(kind quota.Kind) clients.Account {
	if !c.quotas.Enforces(kind) {
		return clients.Account{}
	}
	return c.quotas.Account(kind, quota.Client{User: c.Conn.Principal().Name, ID: c.ClientID()})
}

// dispatchWithQuotas runs a request and applies request_percentage and producer_byte_rate to it. The longest throttle time wins.
// Fetch applies consumer_byte_rate itself, and the active controller controller_mutation_rate.
func (t *Table) dispatchWithQuotas(ctx context.Context, c *Call, handler Handler) wire.Response {
	if account := c.account(quota.Request); account.Limited() {
		c.work = &workCharge{timer: network.StartWorkTimer(ctx, t.clock), account: account}
		ctx = c.work.timer
	}
	c.markTool()
	res := t.dispatch(ctx, c, handler)
	c.markNode(handler)
	var throttleMs int32
	if c.work != nil && !exemptFromRequestQuota(c, handler, res) {
		throttleMs = c.work.charge()
	}
	if c.Header.Key == int16(kmsg.Produce) {
		const headerSize = 10 // without the client id
		throttleMs = max(throttleMs, c.account(quota.Produce).RecordBytes(headerSize+len(c.ClientID())+len(c.Body)))
	}
	if throttleMs == 0 {
		return res
	}
	reportThrottle(c, throttleMs)
	return throttle(c.Conn, res, throttleMs)
}

// exemptFromRequestQuota reports whether a request belongs to the traffic between nodes, which clients must not be able to slow down.
// As in Kafka, a Produce with acks=0 is exempt too.
func exemptFromRequestQuota(c *Call, handler Handler, res wire.Response) bool {
	if _, silent := res.(wire.NoAnswer); silent {
		return true
	}
	// Nodes probe each other with ordinary requests, and would take a muted connection for a failure.
	isNode := c.Conn.Quirks().Has(software.IsNode)
	return (isBetweenNodes(c, handler) || isNode) && c.permitsCluster(kmsg.ACLOperationClusterAction)
}

// isBetweenNodes reports whether only nodes send such a request. Its handler must have run.
func isBetweenNodes(c *Call, handler Handler) bool {
	switch kmsg.Key(c.Header.Key) {
	case kmsg.Envelope, kmsg.Vote, kmsg.BeginQuorumEpoch, kmsg.EndQuorumEpoch, kmsg.FetchSnapshot, kmsg.UpdateRaftVoter,
		kmsg.BrokerRegistration, kmsg.BrokerHeartbeat, kmsg.ControllerRegistration, kmsg.AlterPartition, kmsg.AllocateProducerIDs,
		kmsg.AssignReplicasToDirs, kmsg.WriteTxnMarkers:
		return true
	case kmsg.AddPartitionsToTxn:
		return c.Header.Version >= 4
	case kmsg.Fetch:
		_, metadataLog := handler.(*MetadataFetch)
		return metadataLog || c.fromFollower
	}
	return false
}

// throttle makes a client wait. The connection is muted by the throttle time in a response once that is written (KIP-219), also in
// versions that do not encode it. Where no such response follows at once, it is muted here.
func throttle(conn *network.Conn, res wire.Response, ms int32) wire.Response {
	switch r := res.(type) {
	case *wire.FetchResponse:
		r.ThrottleMillis = max(r.ThrottleMillis, ms)
		return res
	case wire.Message:
		if t, ok := r.Response.(throttledResponse); ok {
			old, _ := t.Throttle()
			t.SetThrottle(max(old, ms))
			return res
		}
	case wire.Pending: // further produces would otherwise run while this one waits for its commit
		res = r.Then(func(res wire.Response) wire.Response { return throttle(conn, res, ms) })
	}
	conn.Mute(ms)
	return res
}

type throttledResponse interface {
	kmsg.ThrottleResponse
	kmsg.SetThrottleResponse
}

// workCharge charges a request's work to its request_percentage.
type workCharge struct {
	timer   *network.WorkTimer
	account clients.Account
	charged bool
}

// charge records the time and returns the throttle time. It returns 0 if w is nil, and when it is called again.
func (w *workCharge) charge() int32 {
	if w == nil || w.charged {
		return 0
	}
	w.charged = true
	return w.account.RecordWork(w.timer.Stop())
}
