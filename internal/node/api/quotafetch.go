package api

import (
	"slices"

	"weir/internal/common/protocol/wire"
)

// applyQuotas applies a consumer's quotas to its response, and reports whether that may be sent as it is.
func (f *consumerFetch) applyQuotas(r *wire.FetchResponse) bool {
	r.ThrottleMillis = f.call.work.charge()
	if !f.account.Limited() {
		return r.ThrottleMillis == 0
	}
	var frame wire.Gather
	if r.Encode(&frame, f.call.Header) != nil {
		return true // writing it fails in the same way, and closes the connection
	}
	throttleMs, send := f.account.Admit(frame.Size-4, r.ThrottleMillis > 0)
	r.ThrottleMillis = max(r.ThrottleMillis, throttleMs)
	reportThrottle(f.call, throttleMs)
	return send
}

// withhold empties a throttled response. The next fetch of the session reads the same partitions in the same order, so that none
// misses an update or its turn.
func (f *consumerFetch) withhold(r *wire.FetchResponse) {
	r.Release()
	r.Topics, r.Nodes = nil, nil
	for _, p := range f.order {
		p.sentHW, p.sentLogStart = -1, -1
	}
	f.session.requeue(slices.Concat(f.order, f.session.take()))
}
