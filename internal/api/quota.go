package api

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/network"
	"weir/internal/protocol/software"
	"weir/internal/protocol/wire"
	"weir/internal/quota"
	"weir/internal/quota/clients"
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
		c.work = &workTimer{Context: ctx, clock: t.clock, started: t.clock.Now(), account: account}
		ctx = c.work
	}
	res := t.dispatch(ctx, c, handler)
	c.markKind(handler)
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

// workTimer is the context of a request under request_percentage. It measures the time until the handler returns or first waits:
// for records, a commit, a coordinator or the controller. That is what occupies a request thread in Kafka. Every such wait watches
// the context, so the first call of Done stops the timer.
type workTimer struct {
	context.Context
	clock   clock.Clock
	started time.Time
	account clients.Account
	spent   atomic.Pointer[time.Duration] // nil while the timer runs
	charged bool
}

// Done implements context.Context.
func (w *workTimer) Done() <-chan struct{} {
	w.stop()
	return w.Context.Done()
}

func (w *workTimer) stop() time.Duration {
	if w.spent.Load() == nil {
		d := w.clock.Now().Sub(w.started)
		w.spent.CompareAndSwap(nil, &d)
	}
	return *w.spent.Load()
}

// charge records the time and returns the throttle time. It returns 0 for a nil timer, and when it is called again.
func (w *workTimer) charge() int32 {
	if w == nil || w.charged {
		return 0
	}
	w.charged = true
	return w.account.RecordWork(w.stop())
}
