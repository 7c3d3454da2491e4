package lifecycle

import "time"

// failoverWithin is how long heartbeats may go on failing while the controllers elect a leader.
const failoverWithin = 3 * time.Second

// LacksController reports whether heartbeats have failed for longer than a failover takes. It does not block.
func (l *Lifecycle) LacksController() bool {
	since := l.failingSince.Load()
	return since != nil && l.o.Clock.Now().Sub(*since) >= failoverWithin
}

// noteFailedHeartbeat counts from the end of the first failure, so that a pause of this process adds nothing.
func (l *Lifecycle) noteFailedHeartbeat(reason string) {
	l.waitFor(reason)
	l.failingSince.CompareAndSwap(nil, new(l.o.Clock.Now()))
}
