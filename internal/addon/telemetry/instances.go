package telemetry

import (
	"container/list"
	"net/netip"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/api/clientmetrics"
)

const (
	maxInstances = 16384
	// An instance expires after this many intervals without a request, but not before minExpiry.
	expiryIntervals = 3
	minExpiry       = time.Minute
)

// instance is what the broker remembers of a client. It holds no text, so its size does not depend on the client.
// Forgetting one loses nothing but its throttling.
type instance struct {
	id      uuid.UUID
	source  netip.AddrPort
	version uint64 // of the subscriptions that gave the terms
	terms   terms
	expires time.Time

	nextGet    time.Time
	nextPush   time.Time
	terminated bool
}

func (in *instance) admitGet(now time.Time) *kerr.Error {
	if now.Before(in.nextGet) {
		return kerr.ThrottlingQuotaExceeded
	}
	// The first push may come at any time, because clients add jitter to it.
	in.nextGet, in.nextPush = now.Add(in.terms.interval), time.Time{}
	return nil
}

func (in *instance) admitPush(now time.Time, req *kmsg.PushTelemetryRequest, maxBytes int) *kerr.Error {
	switch {
	case in.terminated:
		return kerr.InvalidRequest
	case now.Before(in.nextPush) && !req.Terminating:
		return kerr.ThrottlingQuotaExceeded
	}
	in.nextPush = now.Add(in.terms.interval)
	in.nextGet, in.terminated = in.nextPush, req.Terminating
	switch {
	case req.SubscriptionID != in.terms.id:
		in.nextGet = time.Time{} // the client has to ask again at once
		return kerr.UnknownSubscriptionID
	case !batch.Codec(req.CompressionType).Valid():
		in.nextGet = time.Time{}
		return kerr.UnsupportedCompressionType
	case len(req.Metrics) > maxBytes:
		return kerr.TelemetryTooLarge
	}
	return nil
}

// instances is a cache that evicts the least recently used instance. The zero value is empty.
type instances struct {
	byID map[uuid.UUID]*list.Element
	used list.List // of *instance, most recent first
}

// find returns a client's instance, or nil if it has expired, or belongs to another connection or to older subscriptions.
func (c *instances) find(now time.Time, client clientmetrics.Client, version uint64) *instance {
	e := c.byID[client.Instance]
	if e == nil {
		return nil
	}
	in := e.Value.(*instance)
	if !now.Before(in.expires) || in.source != client.Source || in.version != version {
		return nil
	}
	c.used.MoveToFront(e)
	in.extend(now)
	return in
}

func (in *instance) extend(now time.Time) {
	in.expires = now.Add(max(minExpiry, expiryIntervals*in.terms.interval))
}

// add replaces any instance with the same id.
func (c *instances) add(now time.Time, in *instance) {
	if e := c.byID[in.id]; e != nil {
		c.remove(e)
	}
	for e := c.used.Back(); e != nil && (c.used.Len() >= maxInstances || !now.Before(e.Value.(*instance).expires)); e = c.used.Back() {
		c.remove(e)
	}
	if c.byID == nil {
		c.byID = map[uuid.UUID]*list.Element{}
	}
	in.extend(now)
	c.byID[in.id] = c.used.PushFront(in)
}

func (c *instances) remove(e *list.Element) { delete(c.byID, c.used.Remove(e).(*instance).id) }

// active counts the instances that have neither expired nor terminated.
func (c *instances) active(now time.Time) (n int) {
	for e := c.used.Front(); e != nil; e = e.Next() {
		if in := e.Value.(*instance); now.Before(in.expires) && !in.terminated {
			n++
		}
	}
	return n
}
