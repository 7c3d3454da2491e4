package permit

import (
	"context"
	"slices"
	"time"

	"weir/internal/base/clock"
)

const (
	// idleTimeout is how long renewals continue after the last write with acks=1.
	idleTimeout = 10 * time.Minute
	// kafkaSessionTimeout is the default of broker.session.timeout.ms, after which Apache Kafka replaces a leader too.
	kafkaSessionTimeout = 9 * time.Second
)

// Run renews the permit while it is in use, until ctx ends.
func (l *Permit) Run(ctx context.Context) {
	var polls clock.WaitGroup
	defer polls.Wait(l.o.Clock)
	for clock.Wait(ctx, l.o.Clock, l.wake) {
		l.renewUntilIdle(ctx, &polls)
	}
}

func (l *Permit) renewUntilIdle(ctx context.Context, polls *clock.WaitGroup) {
	var lastUse time.Time
	l.endOutage() // nothing is known about the idle time
	for ctx.Err() == nil {
		began := l.o.Clock.Now()
		wasUsed := l.used.Swap(false)
		if wasUsed {
			lastUse = began
		}
		if began.Sub(lastUse) > idleTimeout {
			return
		}
		interval := l.renew(ctx, polls)
		clock.Sleep(ctx, l.o.Clock, max(interval-l.o.Clock.Now().Sub(began), 0))
		l.addOutage(l.o.Clock.Now().Sub(began))
	}
}

// renew starts one renewal, and returns the time from its start to that of the next.
func (l *Permit) renew(ctx context.Context, polls *clock.WaitGroup) time.Duration {
	if !l.o.MayBeFenced {
		l.notifyWaiters() // they wait for a handover that may no longer be due
		return l.o.Term / 3
	}
	if !l.o.Clock.Now().Before(l.grant.Load().graceUntil) {
		polls.Wait(l.o.Clock) // they may yet find that there is no quorum
	}
	began := l.o.Clock.Now()
	last := l.grant.Load()
	if !began.Before(last.graceUntil) {
		// The controller may be about to fence this broker. A heartbeat prevents that, or waits for its commit.
		heartbeatErr := l.awaitHeartbeat(ctx)
		l.poll(ctx, began, heartbeatErr)
		return l.o.Term / 6
	}
	// Polls overlap, because on a long link most of a term has passed when its response arrives.
	polls.Go(l.o.Clock, func() { l.poll(ctx, began, nil) })
	if last.until.Sub(began) < l.o.Term/2 {
		return l.o.Term / 6
	}
	return l.o.Term / 3
}

// poll counts the term from before its requests, so that responses that are read after a pause grant nothing.
func (l *Permit) poll(ctx context.Context, began time.Time, heartbeatErr error) {
	defer l.notifyWaiters()
	asked := l.o.Clock.Now()
	noQuorum, err := l.o.Confirm(ctx, l.o.Term)
	answered := l.o.Clock.Now()
	isConfirmed := err == nil && heartbeatErr == nil && answered.Sub(asked) < l.o.Term
	if isConfirmed || noQuorum {
		l.endOutage()
	}
	switch {
	case isConfirmed:
		l.storeGrant(&grant{began: began, until: began.Add(l.o.Term), graceUntil: answered.Add(l.o.Term)})
	case noQuorum || l.hasGivenUp(answered.Sub(began)):
		// This and the next poll may each wait a whole term for a silent voter.
		until := asked.Add(l.o.Term * 5 / 2)
		l.storeGrant(&grant{began: began, until: until, graceUntil: until, noQuorum: true})
	default:
		l.o.Logger.Debug("cannot confirm this broker's leaderships; acks=1 may wait for followers",
			"err", err, "heartbeat_err", heartbeatErr)
	}
}

func (l *Permit) storeGrant(g *grant) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !g.began.Before(l.grant.Load().began) {
		l.grant.Store(g)
	}
}

// addOutage counts no more than a renewal can take. After a long pause, this broker has probably been replaced.
func (l *Permit) addOutage(elapsed time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.outage += min(elapsed, l.longestRenewal())
}

func (l *Permit) endOutage() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.outage = 0
}

// hasGivenUp reports whether to acknowledge without a confirmation, as Apache Kafka does. With one or two voters, a
// single lost machine looks like a cut, and must not stop writes for longer than Kafka takes to replace a leader.
func (l *Permit) hasGivenUp(thisRenewal time.Duration) bool {
	voters := l.countVoters()
	if voters == 0 || voters >= 3 {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.outage+min(thisRenewal, l.longestRenewal()) >= kafkaSessionTimeout
}

// countVoters falls back on the registered controllers, because a broker that finds a static quorum through bootstrap
// servers does not know its voters.
func (l *Permit) countVoters() int {
	voters := l.o.CountVoters()
	if voters > 0 {
		return voters
	}
	return len(slices.Collect(l.o.Image().Controllers()))
}

// longestRenewal allows for the earlier polls, the heartbeat and a new poll.
func (l *Permit) longestRenewal() time.Duration { return 3 * l.o.Term }
