package network

import (
	"maps"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/quota"
)

// maxHeld is how many connections beyond their quota are held at a time; more are closed at once. They use the reserve
// of open files, so a small Options.MaxSockets lowers the number.
const maxHeld = 1024

// ipRates enforces the connection_creation_rate quota of each address (KIP-612).
type ipRates struct {
	window quota.Window
	held   atomic.Int32

	mu      sync.Mutex
	rates   map[netip.Addr]*quota.Rate
	sweptMs int64
}

// take counts a connection. If it is beyond the quota, it is not counted, and delay is the throttle time: at most one sample.
func (r *ipRates) take(ip netip.Addr, perSecond float64, now time.Time) (delay time.Duration, ok bool) {
	longest, nowMs := clock.Duration(r.window.SampleMs, time.Millisecond), clock.Millis(now)
	if !(perSecond > 0) {
		return longest, false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.rates == nil {
		r.rates = map[netip.Addr]*quota.Rate{}
	}
	if nowMs-r.sweptMs >= r.window.SampleMs*int64(r.window.Samples) {
		r.sweptMs = nowMs
		maps.DeleteFunc(r.rates, func(_ netip.Addr, rate *quota.Rate) bool { return rate.PerSecond(nowMs) == 0 })
	}
	rate := r.rates[ip]
	if rate == nil {
		rate = quota.NewRate(r.window.Samples, r.window.SampleMs)
		r.rates[ip] = rate
	}
	rate.Record(nowMs, 0) // a refused connection starts a sample too
	if ms := rate.ThrottleMs(nowMs, 1, perSecond); ms > 0 && rate.PerSecond(nowMs) > 0 {
		return min(time.Duration(ms)*time.Millisecond, longest), false
	}
	rate.Record(nowMs, 1)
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
	if held := int(s.ipRates.held.Add(1)); held > maxHeld || s.o.MaxSockets > 0 && held > max(s.o.MaxSockets/64, 1) {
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
