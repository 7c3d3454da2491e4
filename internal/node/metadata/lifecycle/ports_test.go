package lifecycle

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/protocol/records"
)

type recordedPorts struct {
	lifecycle *Lifecycle
	calls     []string
}

func (p *recordedPorts) ReleasePorts() error { return p.record("release") }
func (p *recordedPorts) ReopenPorts() error  { return p.record("reopen") }

func (p *recordedPorts) record(call string) error {
	p.calls = append(p.calls, call+" while "+p.lifecycle.Phase().String())
	return nil
}

func TestSlowStartSendsClientsToOtherBrokers(t *testing.T) {
	for name, c := range map[string]struct {
		peerFenced bool
		recovery   time.Duration
		want       []string
	}{
		"slow":         {false, time.Minute, []string{"release while fenced", "reopen while fenced"}},
		"quick":        {false, 0, nil},
		"brief":        {false, queueTimeout / 2, nil},
		"nowhere else": {true, time.Minute, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &fake{imgs: newImages(30)}
				peer := records.NewRegisterBrokerRecord()
				peer.BrokerID, peer.Fenced = 2, c.peerFenced
				f.imgs.replay(&peer)
				l := newLifecycle(f)
				ports := &recordedPorts{lifecycle: l}
				var ready atomic.Bool
				l.o.Ports, l.o.Ready = ports, ready.Load
				stop := run(t, l)
				time.Sleep(c.recovery) // synctest's clock
				ready.Store(true)
				<-l.Running()
				time.Sleep(time.Minute) // synctest's clock
				stop()
				if !slices.Equal(ports.calls, c.want) {
					t.Errorf("got %q, want %q", ports.calls, c.want)
				}
			})
		})
	}
}

func TestClientsWaitAgainWhenTheLastPeerIsFenced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fake{imgs: newImages(30), down: true}
		f.imgs.replay(&records.RegisterBrokerRecord{BrokerID: 2})
		l := newLifecycle(f)
		ports := &recordedPorts{lifecycle: l}
		l.o.Ports = ports
		stop := run(t, l)
		time.Sleep(time.Minute) // synctest's clock
		f.imgs.replay(&records.RegisterBrokerRecord{BrokerID: 2, Fenced: true})
		time.Sleep(time.Minute) // synctest's clock
		stop()
		if !slices.Equal(ports.calls, []string{"release while registering", "reopen while registering"}) {
			t.Errorf("got %q", ports.calls)
		}
	})
}
