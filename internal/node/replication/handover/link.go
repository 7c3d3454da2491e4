package handover

import "weir/internal/node/replication/isr"

const (
	keepaliveAfter Ticks = 3 // longer than an idle fetch with the default replica.fetch.wait.max.ms
	overdueAfter   Ticks = 4
	silentAfter    Ticks = 8
)

// Link tracks the fetches between this broker and one incarnation of another.
//
// A follower that is throttled, busy writing or has nothing to copy sends keepalives: fetches without partitions.
// Only a broker that has sent one is expected to, so the silence of an Apache Kafka broker gets no early verdict.
type Link struct {
	// NoEarlyVerdict leaves only Timeout.
	NoEarlyVerdict bool
	// Timeout, unless 0, ends the wait for any broker whose fetches are due, also if it was cut off before its first keepalive.
	Timeout Ticks

	missed        Ticks // in a row, without a fetch although one was due
	sinceReceived Ticks
	sinceSent     Ticks
	expected      bool
	introduced    bool
}

// Traffic is what happened on a link during one tick.
type Traffic struct {
	FetchReceived      bool
	FetchSent          bool
	KeepaliveReceived  bool
	KeepaliveDelivered bool
	// FetchDue means that silence cannot be explained by the other broker having nothing to fetch.
	FetchDue bool
}

// Step advances the link by a tick and reports whether to send a keepalive.
func (l *Link) Step(t Traffic) (keepalive bool) {
	l.sinceReceived++
	l.sinceSent++
	l.expected = l.expected || t.KeepaliveReceived
	l.introduced = l.introduced || t.KeepaliveDelivered
	if t.FetchReceived || t.KeepaliveReceived {
		l.sinceReceived = 0
	}
	if l.missed++; l.sinceReceived == 0 || !t.FetchDue {
		l.missed = 0
	}
	keepalive = l.sinceSent >= keepaliveAfter
	if t.FetchSent && l.introduced {
		keepalive, l.sinceSent = false, 0
	}
	if keepalive {
		l.sinceSent = 0
	}
	return keepalive
}

// ForgetSilence starts the wait for an early verdict again. Where only Timeout applies, that would take too long.
func (l *Link) ForgetSilence() {
	if l.expected && !l.NoEarlyVerdict && l.sinceReceived > 0 {
		l.sinceReceived = 0
		l.missed = 0
	}
}

// Watched reports whether the other broker has sent a keepalive, so that its silence counts.
func (l *Link) Watched() bool { return l.expected }

// Contact returns the verdict on the other broker.
func (l *Link) Contact() isr.Contact {
	switch {
	case l.Timeout > 0 && l.missed >= max(l.Timeout, silentAfter):
		return isr.Silent
	case l.NoEarlyVerdict || !l.expected || l.sinceReceived < overdueAfter:
		return isr.Heard
	case l.sinceReceived < silentAfter:
		return isr.Overdue
	}
	return isr.Silent
}
