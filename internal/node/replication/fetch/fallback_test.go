package fetch

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
)

// hangingDial is how long a dial takes whose packets are dropped. All times here are virtual.
const hangingDial = 10 * time.Second

// firewall lets new connections fail after a delay, and leaves established ones alone.
type firewall struct {
	delay    time.Duration
	isClosed atomic.Bool
	refusals atomic.Int64
}

type filteredPeer struct {
	Peer
	firewall    *firewall
	isConnected bool
}

func (p *filteredPeer) Connect(ctx context.Context) error {
	if !p.isConnected && p.firewall.isClosed.Load() {
		p.firewall.refusals.Add(1)
		clock.Sleep(ctx, clock.System{}, p.firewall.delay)
		return errors.New("no connection")
	}
	p.isConnected = true
	return nil
}

func (p *filteredPeer) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if err := p.Connect(ctx); err != nil {
		return nil, err
	}
	return p.Peer.Do(ctx, req)
}

// withFirewall closes a firewall, once for refused and once for hanging dials, after the fetchers have connected.
func withFirewall(t *testing.T, partitions []initialState, test func(*testing.T, *env, *sessionLeader, *firewall)) {
	for name, delay := range map[string]time.Duration{"refused": 0, "hanging": hangingDial} {
		t.Run(name, func(t *testing.T) {
			followSessions(t, partitions, func(t *testing.T, e *env, l *sessionLeader) {
				w := &firewall{delay: delay}
				w.isClosed.Store(true)
				e.connect = func(leader int32, client string) Peer {
					return &filteredPeer{Peer: l.connect(leader, client), firewall: w}
				}
				test(t, e, l, w)
			})
		})
	}
}

func requireCopied(t *testing.T, l *sessionLeader, partition int32, within time.Duration) {
	t.Helper()
	time.Sleep(within)
	if p := l.get(partition); p.fetched != p.end {
		t.Fatalf("partition %d has not caught up: %+v", partition, p)
	}
}

func TestAReplicaStaysOnItsConnectionUntilAnotherExists(t *testing.T) {
	withFirewall(t, []initialState{{inISR: true}}, func(t *testing.T, e *env, l *sessionLeader, w *firewall) {
		l.write(0, 20)
		e.replay(changeISR(0, false))
		requireCopied(t, l, 0, 25*coldRead)

		l.write(0, endless)
		time.Sleep(time.Minute)
		if n := w.refusals.Load(); n == 0 || n > 100 {
			t.Errorf("%d dials in a minute", n)
		}
		w.isClosed.Store(false)
		time.Sleep(2 * hangingDial)
		if p := l.get(0); !p.isCatchingUp() || p.moves != 1 {
			t.Errorf("once connections work again: %+v", p)
		}
	})
}

func TestNewReplicasFallBackToAnEstablishedConnection(t *testing.T) {
	const count = 50
	withFirewall(t, []initialState{{inISR: true}}, func(t *testing.T, e *env, l *sessionLeader, w *firewall) {
		add := func(id int32, end int64) {
			l.mu.Lock()
			l.parts[id] = &ledPartition{end: end}
			l.mu.Unlock()
			e.replay(part(t1, id, 2, 3, 2, self), changeISR(id, false))
		}
		for id := range int32(count) {
			add(id+1, 3)
		}
		time.Sleep(w.delay + 2*time.Second)
		for id := range int32(count) {
			requireCopied(t, l, id+1, 0)
		}
		w.isClosed.Store(false)
		time.Sleep(hangingDial)
		l.requireRest()
	})
}

func TestAMemberFallsBackToTheConnectionOfACopy(t *testing.T) {
	withFirewall(t, []initialState{{end: endless}}, func(t *testing.T, e *env, l *sessionLeader, w *firewall) {
		for id, wait := range []time.Duration{w.delay, 0} { // the second one knows that dials fail
			id := int32(id + 1)
			l.mu.Lock()
			l.parts[id] = &ledPartition{end: 1}
			l.mu.Unlock()
			e.replay(part(t1, id, 2, 3, 2, self), changeISR(id, true))
			requireCopied(t, l, id, wait+time.Second)
		}
		w.isClosed.Store(false)
		time.Sleep(2 * hangingDial)
		synctest.Wait()
		l.requirePromptCopies(1)
		l.requirePromptCopies(2)
	})
}
