package network

import (
	"maps"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/clock"
)

const (
	// rateWindow is the time whose quota an address may use at once; Kafka measures the rate over as long by default.
	rateWindow = 10 * time.Second
	// maxRateDelay is the longest that a connection beyond the quota is held before it is closed.
	maxRateDelay = time.Second
	// maxHeld is how many such connections are held at a time; more are closed at once.
	maxHeld = 1024
)

// ipRates enforces the connection_creation_rate quota of each address (KIP-612) with a token bucket.
type ipRates struct {
	held atomic.Int32

	mu      sync.Mutex
	buckets map[netip.Addr]ipBucket
	swept   time.Time
}

type ipBucket struct {
	used float64 // connections that count against the quota
	at   time.Time
}

// take counts a connection. If it is beyond the quota, it is not counted, and delay is the throttle time.
func (r *ipRates) take(ip netip.Addr, perSecond float64, now time.Time) (delay time.Duration, ok bool) {
	if !(perSecond > 0) {
		return maxRateDelay, false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.buckets == nil {
		r.buckets = map[netip.Addr]ipBucket{}
	}
	if now.Sub(r.swept) >= rateWindow {
		r.swept = now
		maps.DeleteFunc(r.buckets, func(_ netip.Addr, b ipBucket) bool { return now.Sub(b.at) >= rateWindow })
	}
	b, burst := r.buckets[ip], max(perSecond*rateWindow.Seconds(), 1)
	used := max(min(b.used, burst)-now.Sub(b.at).Seconds()*perSecond, 0) + 1
	if used > burst {
		return time.Duration(min((used-burst)/perSecond, maxRateDelay.Seconds()) * float64(time.Second)), false
	}
	r.buckets[ip] = ipBucket{used: used, at: now}
	return 0, true
}

// refuseOverRate takes over a connection that exceeds the quota of its address, and closes it after the throttle time, which slows
// down a client that reconnects at once. Other addresses do not wait for that.
func (s *Server) refuseOverRate(l *boundListener, nc net.Conn, ip netip.Addr) bool {
	if s.o.ConnectionRate == nil {
		return false
	}
	perSecond, limited := s.o.ConnectionRate(ip)
	if !limited {
		return false
	}
	delay, ok := s.ipRates.take(ip, perSecond, s.o.Clock.Now())
	if ok {
		return false
	}
	s.stats.RefusedRate.Add(1)
	s.warn.warn("Connection refused", "listener", l.name, "peer", nc.RemoteAddr(),
		"reason", "the address exceeds its connection_creation_rate quota", "quota", perSecond)
	if s.ipRates.held.Add(1) > maxHeld {
		delay = 0
	}
	s.accepting.Go(func() {
		clock.Sleep(l.life, s.o.Clock, delay)
		s.ipRates.held.Add(-1)
		s.stats.Closed.Add(1)
		nc.Close()
	})
	return true
}
