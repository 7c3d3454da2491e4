package quorum

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/network/peer/peertest"
)

// withOnlyVoter runs a test with one voter and one observer, whose requests arrive late. The observer is an unfenced broker.
func withOnlyVoter(t *testing.T, test func(t *testing.T, w *netw, voter, observer *member)) {
	synctest.Test(t, func(t *testing.T) {
		w := newNet(t)
		w.voters = 1
		voter := leader(t, w.start(1, cluster, newDisk(t)))
		w.Set(voter.addr, peertest.Serves(func(h wire.Header, req kmsg.Request) []byte {
			select {
			case <-time.After(50 * time.Millisecond):
				return voter.serve(h, req)
			case <-voter.ctx.Done():
				return nil
			}
		}))
		observer := w.start(4, cluster, newDisk(t))
		res, err := observer.Do(t.Context(), registration(4))
		if err != nil {
			t.Fatal(err)
		}
		epoch := res.(*kmsg.BrokerRegistrationResponse).BrokerEpoch
		unfence := &kmsg.BrokerHeartbeatRequest{BrokerID: 4, BrokerEpoch: epoch, CurrentMetadataOffset: epoch}
		if _, err := observer.Do(t.Context(), unfence); err != nil {
			t.Fatal(err)
		}
		if _, err := voter.Do(t.Context(), registration(9)); err != nil {
			t.Fatal(err)
		}
		test(t, w, voter, observer)
	})
}

func TestOnlyVoterDeliversItsLastCommitBeforeItStops(t *testing.T) {
	withOnlyVoter(t, func(t *testing.T, w *netw, voter, observer *member) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := voter.Resign(ctx); err != nil {
			t.Error(err)
		}
		w.stop(voter)
		synctest.Wait() // the observer applies what it has fetched in another goroutine
		if _, ok := observer.Images().Image().Broker(9); !ok {
			t.Error("the observer lacks the last committed change")
		}
		w.stop(observer)
	})
}

func TestOnlyVoterGivesUpOnASilentBroker(t *testing.T) {
	withOnlyVoter(t, func(t *testing.T, w *netw, voter, observer *member) {
		w.stop(observer)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := voter.Resign(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want the caller's timeout", err)
		}
		w.stop(voter)
	})
}
