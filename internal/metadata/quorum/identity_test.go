package quorum

import (
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/metadata/kraft"
	"weir/internal/network/peer/peertest"
	"weir/internal/protocol/wire"
)

// Connections that were made while the addresses were mixed up must not outlive that.
func TestQuorumFormsOnceSwappedAddressesAreRight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newNet(t)
		var all []*member
		for id := range int32(3) {
			all = append(all, w.start(id+1, cluster, newDisk(t)))
		}
		synctest.Wait()
		var misdirected atomic.Int32
		for i, m := range all {
			wrong := all[(i+1)%len(all)]
			w.Set(m.addr, peertest.Serves(func(h wire.Header, req kmsg.Request) []byte {
				if vote, ok := req.(*kmsg.VoteRequest); ok && len(vote.Topics) > 0 || req.Key() == int16(kmsg.Fetch) {
					misdirected.Add(1)
				}
				return wrong.serve(h, req)
			}))
		}
		w.HangUpAll()
		time.Sleep(30 * time.Second) // synctest's clock
		for _, m := range all {
			if m.Active() {
				t.Errorf("node %d leads with the votes of the wrong nodes", m.id)
			}
			w.Set(m.addr, peertest.Serves(m.serve))
		}
		if n := misdirected.Load(); n > 0 {
			t.Errorf("%d votes and fetches reached the wrong node", n)
		}
		leader(t, all...)
		for _, m := range all {
			if _, err := m.Do(t.Context(), registration(10+m.id)); err != nil {
				t.Errorf("through node %d: %v", m.id, err)
			}
		}
		for _, m := range all {
			w.stop(m)
		}
	})
}

func TestLeaderStaysReachableAtItsBootstrapAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newNet(t)
		w.voters = 1
		active := leader(t, w.start(1, cluster, newDisk(t)))
		defer w.stop(active)
		observer := w.start(2, cluster, newDisk(t)) // supplies a log
		defer w.stop(observer)
		const public = "192.0.2.1:9093"
		w.Set(public, peertest.Serves(active.serve))
		book := NewBook("CONTROLLER", nil)
		tr := NewTransport(TransportOptions{
			NodeID:         2,
			ClusterID:      cluster,
			Book:           book,
			Bootstrap:      []string{public},
			RequestTimeout: 2 * time.Second,
			Dial:           w.Dial,
			Clock:          clock.System{},
			Logger:         slog.New(slog.DiscardHandler),
		})
		defer tr.Close()
		tr.Bind(observer.log)
		tr.ask(kraft.Send{To: kraft.None, Body: kraft.FetchRequest{Replica: kraft.Replica{ID: 2}, Epoch: active.log.Leader().Epoch, MaxBytes: 1}})
		if got := book.Addresses(1); !slices.Equal(got, []string{active.addr, public}) {
			t.Errorf("the leader's addresses are %v", got)
		}
	})
}
