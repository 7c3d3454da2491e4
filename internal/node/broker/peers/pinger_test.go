package peers

import (
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network/peer/peertest"
)

// pingRig has a Pinger on broker 1, and a broker 2 that responds after a delay.
type pingRig struct {
	*Pinger
	net      *peertest.Net
	image    atomic.Pointer[image.Image]
	delay    atomic.Int64
	requests atomic.Int32
}

const pingedAddress = "127.0.0.2:9092"

func newPingRig(t *testing.T) *pingRig {
	r := &pingRig{}
	r.net = peertest.New(t, peertest.Serves(func(h wire.Header, req kmsg.Request) []byte {
		r.requests.Add(1)
		clock.Sleep(t.Context(), clock.System{}, time.Duration(r.delay.Load()))
		return peertest.Versions(h, req, map[kmsg.Key]wire.Range{kmsg.ApiVersions: {Max: 4}})
	}))
	logger := slog.New(slog.DiscardHandler)
	r.Pinger = New(Options{
		Node: &config.Node{NodeID: 1}, Image: r.image.Load, Dial: r.net.Dial,
		Refused: func(int32) {}, Clock: clock.System{}, Logger: logger, PeerLogger: logger,
	}).NewPinger()
	t.Cleanup(r.Close)
	r.image.Store(image.New())
	r.register(t, false)
	r.expectWait(t, 0)
	return r
}

func (r *pingRig) register(t *testing.T, fenced bool) {
	b := records.NewRegisterBrokerRecord()
	b.BrokerID, b.Fenced = 2, fenced
	b.EndPoints = []records.RegisterBrokerRecordEndPoint{{Host: "127.0.0.2", Port: 9092}}
	delta := image.NewDelta(r.image.Load())
	if err := delta.Replay(records.Versioned{Record: &b, Version: 3}); err != nil {
		t.Error(err)
	}
	r.image.Store(delta.Apply(image.Provenance{}))
	r.dialer.Apply(r.image.Load(), delta)
}

func (r *pingRig) expectWait(t *testing.T, want time.Duration) {
	t.Helper()
	began := time.Now()
	isPending := r.Ping(2)
	for synctest.Wait(); isPending(); synctest.Wait() {
		time.Sleep(time.Millisecond)
	}
	if got := time.Since(began); got != want {
		t.Errorf("the ping was pending for %v, want %v", got, want)
	}
}

func TestPingIsPendingUntilTheResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newPingRig(t)
		r.delay.Store(int64(300 * time.Millisecond))
		r.expectWait(t, 300*time.Millisecond)
		if dials := r.net.Dials(); len(dials) != 1 {
			t.Errorf("dialed %v, want one connection", dials)
		}
	})
}

func TestSilentBrokerIsWaitedForOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newPingRig(t)
		r.delay.Store(int64(5 * time.Second))
		r.expectWait(t, time.Second)
		r.expectWait(t, 0)
		r.delay.Store(int64(10 * time.Millisecond))
		time.Sleep(5 * time.Second)
		r.expectWait(t, 10*time.Millisecond)
	})
}

func TestCrowdSharesOnePingAndDoesNotWaitForTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newPingRig(t)
		r.delay.Store(int64(100 * time.Millisecond))
		r.requests.Store(0)
		var crowd []func() bool
		for range 1000 {
			crowd = append(crowd, r.Ping(2))
		}
		time.Sleep(101 * time.Millisecond)
		if got := r.requests.Load(); got != 1 {
			t.Errorf("the broker got %d requests, want 1", got)
		}
		r.Ping(2)
		if slices.ContainsFunc(crowd, func(isPending func() bool) bool { return isPending() }) {
			t.Error("a caller waits for a later ping")
		}
	})
}

func TestRefusedPingEndsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newPingRig(t)
		r.net.Set(pingedAddress, peertest.Nobody())
		r.net.HangUpAll()
		r.expectWait(t, 0)
	})
}

// The broker may return at another address, and nothing would close the old connection.
func TestFencingEndsThePingAndItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newPingRig(t)
		r.delay.Store(int64(time.Minute))
		time.AfterFunc(600*time.Millisecond, func() { r.register(t, true) })
		r.expectWait(t, 600*time.Millisecond)
		r.register(t, false)
		r.delay.Store(int64(10 * time.Millisecond))
		r.expectWait(t, 20*time.Millisecond) // a handshake and the request
	})
}

func TestClosedPingerDoesNotConnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newPingRig(t)
		r.Close()
		if isPending := r.Ping(3); isPending() || len(r.clients) > 1 {
			t.Error("a ping has begun")
		}
	})
}
