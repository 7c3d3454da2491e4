package fetch

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/protocol/records"
	"weir/internal/node/network/peer"
)

// A leader that closes its connection is doubted for a moment and dialed at once; one whose process is gone is doubted for
// as long as an election may take, and counts as gone until it is heard of again.
func TestLeadersAreDoubted(t *testing.T) {
	follow(t, func(t *testing.T, e *env, l *fakeLeader) {
		b := records.NewRegisterBrokerRecord()
		b.BrokerID, b.BrokerEpoch = 2, 8
		e.replay(&b, topic("a", t1), part(t1, 0, 2, 3, 2, 1))
		check := func(gone, doubted bool) {
			t.Helper()
			if b, _ := e.img.Broker(2); e.fetchers.Gone(b) != gone || e.fetchers.Doubted(b) != doubted {
				t.Errorf("gone %v, doubted %v; want %v, %v", e.fetchers.Gone(b), e.fetchers.Doubted(b), gone, doubted)
			}
		}
		l.produce("a")
		synctest.Wait()
		check(false, false)

		l.hungUp.Store(true) // its fetcher has not read that yet
		time.Sleep(pollInterval)
		check(false, true)
		l.hungUp.Store(false)
		time.Sleep(2 * time.Second)
		check(false, false)

		synctest.Wait() // a held fetch can end at this very instant, and its successor must be counted first
		before := l.count()
		l.fail(&peer.Error{Kind: peer.Disconnected})
		for l.count() == before { // until the fetch that is held ends
			time.Sleep(time.Millisecond) // synctest's clock
			synctest.Wait()
		}
		if n := l.count() - before; n != 2 {
			t.Errorf("%d attempts at once, want a second one", n)
		}
		check(false, true)
		time.Sleep(doubtLasts)
		check(false, false)

		l.fail(&peer.Error{Kind: peer.Refused, Gone: true})
		for b, _ := e.img.Broker(2); !e.fetchers.Gone(b); {
			time.Sleep(time.Millisecond)
		}
		check(true, true)
		time.Sleep(doubtLasts)
		check(true, false)

		l.fail(nil)
		time.Sleep(2 * time.Second)
		check(false, false)

		l.fail(&peer.Error{Kind: peer.Refused, Gone: true})
		for b, _ := e.img.Broker(2); !e.fetchers.Gone(b); {
			time.Sleep(time.Millisecond)
		}
		b.BrokerEpoch = 9 // it is back
		e.replay(&b)
		check(false, false)
	})
}

// Readers see an image only after the replicas have: until then the leader that it replaces stays doubted, or a Metadata
// request that waits would be let go to name it.
func TestADoubtOutlastsItsFetcher(t *testing.T) {
	follow(t, func(t *testing.T, e *env, l *fakeLeader) {
		b := records.NewRegisterBrokerRecord()
		b.BrokerID, b.BrokerEpoch = 2, 8
		l.fail(&peer.Error{Kind: peer.Refused, Gone: true})
		e.replay(&b, topic("a", t1), part(t1, 0, 2, 3, 2, 1))
		synctest.Wait()
		old, _ := e.img.Broker(2)

		e.replay(elect(t1, 0, 1))
		synctest.Wait()
		if !e.fetchers.Doubted(old) || e.fetchers.Gone(old) {
			t.Errorf("replaced: doubted %v, gone %v", e.fetchers.Doubted(old), e.fetchers.Gone(old))
		}

		l.fail(nil)
		e.replay(elect(t1, 0, 2))
		synctest.Wait()
		if e.fetchers.Doubted(old) {
			t.Error("it leads again, and is still doubted")
		}
	})
}

// polledPeer counts the polls of its socket.
type polledPeer struct {
	Peer
	polls *int
}

func (p polledPeer) Closed() bool {
	*p.polls++
	return false
}

func TestRequestsShareOnePollAndTakeNoLock(t *testing.T) {
	follow(t, func(t *testing.T, e *env, _ *fakeLeader) {
		registration := records.NewRegisterBrokerRecord()
		registration.BrokerID = 2
		e.replay(&registration)
		synctest.Wait()
		leader, _ := e.img.Broker(2)
		polls := 0
		for range 8 {
			e.fetchers.doubts.watch(leader.ID, polledPeer{polls: &polls})
		}
		e.fetchers.mu.Lock()
		defer e.fetchers.mu.Unlock()
		e.fetchers.doubts.changing.Lock()
		defer e.fetchers.doubts.changing.Unlock()
		for range 500 {
			if e.fetchers.Doubted(leader) || e.fetchers.Gone(leader) {
				t.Fatal("a healthy leader is doubted")
			}
			time.Sleep(pollInterval / 100)
		}
		if polls != 5 {
			t.Errorf("500 requests in five intervals polled %d sockets, want 5", polls)
		}
	})
}
