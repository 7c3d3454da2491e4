package permit

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/base/clock"
	"weir/internal/metadata/image"
	"weir/internal/replication/isr"
)

var errNoResponse = errors.New("no response")

// runIdle passes a permit whose renewals the test starts itself. Its only voter responds at once.
func runIdle(t *testing.T, test func(*testing.T, *Permit)) {
	synctest.Test(t, func(t *testing.T) {
		test(t, New(Options{
			Term: term, MayBeFenced: true, Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler),
			CountVoters: func() int { return 1 },
			MayHandOver: func([]int32) bool { return false },
			Image:       image.New,
			Heartbeat:   func(context.Context) error { return nil },
			ProbeOutage: func(context.Context, time.Duration) bool { return false },
			Confirm:     respondAfter(0, false, nil),
		}))
	})
}

func respondAfter(delay time.Duration, noQuorum bool, err error) func(context.Context, time.Duration) (bool, error) {
	return func(context.Context, time.Duration) (bool, error) {
		time.Sleep(delay)
		return noQuorum, err
	}
}

func TestWhatOnePollGrants(t *testing.T) {
	const heartbeatTime, pollTime = term / 6, term / 3
	for name, c := range map[string]struct {
		pollTime          time.Duration
		noQuorum          bool
		err               error
		until, graceUntil time.Duration // after the start of the renewal; 0 without a grant
	}{
		"a confirmation":     {pollTime, false, nil, term, heartbeatTime + pollTime + term},
		"a late one":         {term, false, nil, 0, 0},
		"a failure":          {pollTime, false, errNoResponse, 0, 0},
		"there is no quorum": {pollTime, true, errNoResponse, heartbeatTime + term*5/2, heartbeatTime + term*5/2},
	} {
		runIdle(t, func(t *testing.T, l *Permit) {
			l.o.Confirm = respondAfter(c.pollTime, c.noQuorum, c.err)
			l.outage = time.Second
			began := time.Now()
			time.Sleep(heartbeatTime)
			l.poll(t.Context(), began, nil)
			g := l.grant.Load()
			until, graceUntil := max(g.until.Sub(began), 0), max(g.graceUntil.Sub(began), 0)
			if until != c.until || graceUntil != c.graceUntil {
				t.Errorf("%s: valid for %v, and renewable for %v", name, until, graceUntil)
			}
			if (l.outage == 0) != (c.until > 0) {
				t.Errorf("%s: the outage counts %v", name, l.outage)
			}
		})
	}
}

func TestExpiredGrantCoversNothing(t *testing.T) {
	runIdle(t, func(t *testing.T, l *Permit) {
		now := time.Now()
		l.grant.Store(&grant{until: now, graceUntil: now.Add(term), noQuorum: true})
		if l.Covers(testPartition, isr.Assignment{}) {
			t.Error("the time for a renewal counts as part of the term")
		}
		l.o.MayBeFenced = false
		l.o.MayHandOver = func([]int32) bool { return true }
		if l.Covers(testPartition, isr.Assignment{}) {
			t.Error("an outage that may have ended rules out a handover")
		}
	})
}

func TestOnlyARecentResponseCountsAsAHeartbeat(t *testing.T) {
	runIdle(t, func(t *testing.T, l *Permit) {
		l.heartbeat = l.startHeartbeat(t.Context())
		<-l.heartbeat.done
		time.Sleep(term)
		l.o.Heartbeat = func(context.Context) error {
			time.Sleep(term / 4)
			return errNoResponse
		}
		if err := l.awaitHeartbeat(t.Context()); err == nil {
			t.Error("an old response or a failure counts")
		}
		time.Sleep(term)
	})
}

func TestIdleTimeEndsAnOutage(t *testing.T) {
	runIdle(t, func(t *testing.T, l *Permit) {
		l.o.Confirm = respondAfter(0, false, errNoResponse)
		l.outage = kafkaSessionTimeout
		l.Covers(testPartition, isr.Assignment{})
		go l.Run(t.Context())
		synctest.Wait()
		if l.Covers(testPartition, isr.Assignment{}) {
			t.Error("the broker has given up at its first poll")
		}
	})
}

func TestRenewalAwaitsThePollsUnderWay(t *testing.T) {
	runIdle(t, func(t *testing.T, l *Permit) {
		l.o.Heartbeat = func(context.Context) error {
			t.Error("it waits for a heartbeat although there is no quorum")
			return nil
		}
		l.o.Confirm = respondAfter(term, true, errNoResponse)
		var polls clock.WaitGroup
		polls.Go(l.o.Clock, func() { l.poll(t.Context(), time.Now(), nil) })
		l.renew(t.Context(), &polls)
		polls.Wait(l.o.Clock)
	})
}

func TestWaitersAreNotifiedOnce(t *testing.T) {
	for _, mayBeFenced := range []bool{true, false} {
		runIdle(t, func(t *testing.T, l *Permit) {
			l.o.MayBeFenced = mayBeFenced
			calls := make(chan bool, 2)
			l.Notify(func() { calls <- true })
			var polls clock.WaitGroup
			for range cap(calls) {
				l.renew(t.Context(), &polls)
			}
			synctest.Wait()
			if len(calls) != 1 {
				t.Errorf("with MayBeFenced=%t, %d calls", mayBeFenced, len(calls))
			}
		})
	}
}
