package quorum

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/network/peer/peertest"
)

// forwardingRig is a broker whose controller takes as long for a CreateTopics as the topic's name says, as in "1s-a".
// At a name that starts with "close" it closes its connections.
type forwardingRig struct {
	*netw
	broker     *member
	fetchDelay atomic.Int64

	mu       sync.Mutex
	executed map[string]int // by topic name
}

func withForwardingRig(t *testing.T, test func(t *testing.T, r *forwardingRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &forwardingRig{netw: newNet(t), executed: map[string]int{}}
		r.voters = 1
		active := leader(t, r.start(1, cluster, newDisk(t)))
		defer r.stop(active)
		r.Set(active.addr, peertest.Serves(func(h wire.Header, req kmsg.Request) []byte {
			if env, ok := req.(*kmsg.EnvelopeRequest); ok {
				return r.execute(active, h, env)
			}
			if _, ok := req.(*kmsg.FetchRequest); ok {
				time.Sleep(time.Duration(r.fetchDelay.Load())) // synctest's clock
			}
			return active.serve(h, req)
		}))
		r.broker = r.start(2, cluster, newDisk(t))
		defer r.stop(r.broker)
		if err := r.create("0s-first", time.Minute); err != nil {
			t.Fatal(err)
		}
		test(t, r)
	})
}

func (r *forwardingRig) execute(active *member, h wire.Header, env *kmsg.EnvelopeRequest) []byte {
	inner, req, _, _ := OpenEnvelope(env)
	name := req.(*kmsg.CreateTopicsRequest).Topics[0].Topic
	r.mu.Lock()
	r.executed[name]++
	r.mu.Unlock()
	text, _, _ := strings.Cut(name, "-")
	if text == "close" {
		r.HangUp(active.addr)
		return nil
	}
	delay, _ := time.ParseDuration(text)
	select {
	case <-time.After(delay): // synctest's clock
	case <-active.ctx.Done():
	}
	return wire.AppendResponse(nil, h, &kmsg.EnvelopeResponse{ResponseData: wire.AppendResponse(nil, inner, req.ResponseKind())[4:]})
}

func (r *forwardingRig) create(name string, timeout time.Duration) error {
	return r.createFrom(Origin{Host: []byte{10, 1, 2, 3}}, name, timeout)
}

func (r *forwardingRig) createFrom(from Origin, name string, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(OnBehalf(context.Background(), from), timeout)
	defer cancel()
	_, err := r.broker.Do(ctx, &kmsg.CreateTopicsRequest{Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: name}}})
	return err
}

func (r *forwardingRig) wantExecuted(name string, want int) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	if got := r.executed[name]; got != want {
		r.t.Errorf("%.20s reached the controller %d times, want %d", name, got, want)
	}
}

func TestOneClientsTimeoutEndsOnlyItsOwnWait(t *testing.T) {
	withForwardingRig(t, func(t *testing.T, r *forwardingRig) {
		dials := len(r.Dials())
		var clients sync.WaitGroup
		clients.Go(func() {
			for range 400 {
				if err := r.create("5ms-hasty", time.Millisecond); !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("the hasty client: %v", err)
				}
			}
		})
		for i := range 40 {
			name := "10ms-" + strconv.Itoa(i)
			if err := r.create(name, time.Minute); err != nil {
				t.Error(err)
			}
			r.wantExecuted(name, 1)
		}
		clients.Wait()
		if dials = len(r.Dials()) - dials; dials > maxForwarded {
			t.Errorf("%d new connections", dials)
		}
	})
}

func TestSlowForwardedRequestsHoldUpNoOthers(t *testing.T) {
	withForwardingRig(t, func(t *testing.T, r *forwardingRig) {
		var slow sync.WaitGroup
		slow.Go(func() {
			if err := r.create("1m-patient", time.Hour); err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()
		if err := r.create("0s-beside", time.Millisecond); err != nil {
			t.Errorf("beside a slow request: %v", err)
		}
		for range maxForwarded {
			slow.Go(func() { r.create("1h-abandoned", time.Millisecond) })
		}
		synctest.Wait()
		if err := r.create("0s-behind", 2*abandonedWait); err != nil {
			t.Errorf("behind abandoned requests: %v", err)
		}
		slow.Wait()
		r.wantExecuted("1m-patient", 1)
	})
}

func TestOneClientCannotTakeEveryLane(t *testing.T) {
	withForwardingRig(t, func(t *testing.T, r *forwardingRig) {
		var greedy sync.WaitGroup
		for range 5 * maxForwarded {
			greedy.Go(func() {
				if err := r.create("1s-greedy", time.Hour); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		if err := r.createFrom(Origin{Host: []byte{10, 1, 2, 4}}, "0s-bystander", time.Millisecond); err != nil {
			t.Error(err)
		}
		greedy.Wait()
		r.wantExecuted("1s-greedy", 5*maxForwarded)
	})
}

func TestClientThatLeavesDuringCatchUpCostsNoConnection(t *testing.T) {
	withForwardingRig(t, func(t *testing.T, r *forwardingRig) {
		if err := r.broker.CatchUp(t.Context()); err != nil { // opens the connection
			t.Fatal(err)
		}
		r.fetchDelay.Store(int64(5 * time.Millisecond))
		dials := len(r.Dials())
		for range 20 {
			ctx, cancel := context.WithTimeout(OnBehalf(t.Context(), Origin{}), time.Millisecond)
			if err := r.broker.CatchUp(ctx); !errors.Is(err, context.DeadlineExceeded) {
				t.Error(err)
			}
			cancel()
			time.Sleep(10 * time.Millisecond) // synctest's clock
		}
		if dials = len(r.Dials()) - dials; dials > 0 {
			t.Errorf("%d new connections", dials)
		}
	})
}

func TestEnvelopeThatIsTooLargeFailsOnce(t *testing.T) {
	withForwardingRig(t, func(t *testing.T, r *forwardingRig) {
		const name = "0s-large"
		err := r.createFrom(Origin{Host: make([]byte, maxRequest)}, name, time.Hour)
		if !errors.Is(err, ErrTooLargeToForward) || !strings.Contains(err.Error(), "socket.request.max.bytes") {
			t.Error(err)
		}
		r.wantExecuted(name, 0)
	})
}

func TestRequestWithALongStringIsNotForwarded(t *testing.T) {
	withForwardingRig(t, func(t *testing.T, r *forwardingRig) {
		err := r.create(strings.Repeat("x", 1<<15), time.Hour)
		if !errors.Is(err, ErrTooLargeToForward) || !strings.Contains(err.Error(), "a string exceeds") {
			t.Error(err)
		}
	})
}

func TestEnvelopeThatClosesConnectionsIsNotRepeatedForever(t *testing.T) {
	withForwardingRig(t, func(t *testing.T, r *forwardingRig) {
		if err := r.create("close", time.Hour); !errors.Is(err, errHungUp) {
			t.Error(err)
		}
		r.wantExecuted("close", maxHangUps)
	})
}
