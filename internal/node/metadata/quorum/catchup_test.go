package quorum

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/image"
)

// slowSubscriber takes a second for each image with a changed broker.
type slowSubscriber struct{}

func (slowSubscriber) Apply(_ *image.Image, d *image.Delta) {
	if len(d.ChangedBrokers()) > 0 {
		time.Sleep(time.Second) // synctest's clock
	}
}

func startSlowCluster(t *testing.T) (*netw, []*member) {
	w := newNet(t)
	w.subscriber = slowSubscriber{}
	var all []*member
	for id := range int32(4) {
		all = append(all, w.start(id+1, cluster, newDisk(t)))
	}
	return w, all
}

func mustRegister(t *testing.T, m *member, id int32) {
	t.Helper()
	if res, err := m.Do(t.Context(), registration(id)); err != nil || res.(*kmsg.BrokerRegistrationResponse).ErrorCode != 0 {
		t.Fatalf("node %d: %+v, %v", m.id, res, err)
	}
}

func mustCatchUpWith(t *testing.T, m *member, id int32) {
	t.Helper()
	if err := m.CatchUp(t.Context()); err != nil {
		t.Fatalf("node %d: %v", m.id, err)
	}
	if _, ok := m.Images().Image().Broker(id); !ok {
		t.Errorf("node %d has caught up, but lacks broker %d", m.id, id)
	}
}

func TestCatchUpShowsACommittedChangeOnEveryKindOfNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, all := startSlowCluster(t)
		for _, m := range all {
			mustRegister(t, m, 10+m.id)
			if _, ok := m.Images().Image().Broker(10 + m.id); ok {
				t.Fatalf("node %d is not slow", m.id)
			}
			mustCatchUpWith(t, m, 10+m.id)
		}
		for _, m := range all {
			w.stop(m)
		}
	})
}

func TestCatchUpSurvivesTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, all := startSlowCluster(t)
		first := leader(t, all[:3]...)
		mustRegister(t, all[3], 20)
		w.Unset(first.addr)
		w.HangUp(first.addr)
		first.tr.Close()
		mustCatchUpWith(t, all[3], 20)
		for _, m := range all {
			w.stop(m)
		}
	})
}

func TestCatchUpEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, all := startSlowCluster(t)
		mustRegister(t, all[3], 20)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if err := all[3].CatchUp(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
		for _, m := range all {
			w.stop(m)
		}
	})
}
