package lifecycle

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/records"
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

func TestStartingBrokerSendsClientsToOtherBrokers(t *testing.T) {
	for name, c := range map[string]struct {
		registered int32
		want       []string
	}{
		"in a cluster": {2, []string{"release while registering"}},
		"alone":        {0, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &fake{imgs: newImages(30)}
				if c.registered != 0 {
					f.imgs.replay(&records.RegisterBrokerRecord{BrokerID: c.registered})
				}
				l := newLifecycle(f)
				ports := &recordedPorts{lifecycle: l}
				var ready atomic.Bool
				l.o.Ports, l.o.Ready = ports, ready.Load
				stop := run(t, l)
				time.Sleep(time.Minute) // synctest's clock
				synctest.Wait()
				if !slices.Equal(ports.calls, c.want) {
					t.Errorf("during the recovery: got %q, want %q", ports.calls, c.want)
				}
				ready.Store(true)
				<-l.Running()
				time.Sleep(time.Minute) // synctest's clock
				stop()
				if want := append(c.want, "reopen while fenced"); !slices.Equal(ports.calls, want) {
					t.Errorf("got %q, want %q", ports.calls, want)
				}
			})
		})
	}
}
