package quorum

import (
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/network/peer/peertest"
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

func TestReasonsForNoLeaderFollowTheLatestVoteResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newNet(t)
		w.voters = 1
		voter := leader(t, w.start(1, cluster, newDisk(t)))
		defer w.stop(voter)
		book := NewBook("CONTROLLER", nil)
		book.noteReached(1, voter.addr)
		tr := NewTransport(TransportOptions{
			NodeID: 2, ClusterID: cluster, Book: book, RequestTimeout: 2 * time.Second,
			Dial: w.Dial, Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler),
		})
		defer tr.Close()
		tr.Bind(voter.log)
		epoch := voter.log.Leader().Epoch
		request := func(epoch int32, dir uuid.UUID) kraft.VoteRequest {
			return kraft.VoteRequest{
				Epoch: epoch, Candidate: kraft.Replica{ID: 2}, Voter: kraft.Replica{ID: 1, Dir: dir}, PreVote: true,
			}
		}
		wantReplaced := func(step string, q kraft.VoteRequest, want bool) {
			t.Helper()
			tr.ask(kraft.Send{To: 1, Body: q})
			if hint := tr.explainLocked(); strings.Contains(hint, "voters [1] have other directory ids") != want {
				t.Errorf("%s: the hint is %q", step, hint)
			}
		}
		lostDir := uuid.UUID{0xde, 0xad}
		wantReplaced("another disk", request(epoch, lostDir), true)
		wantReplaced("an old epoch, which proves nothing", request(epoch-1, lostDir), true)
		wantReplaced("the voter itself", request(epoch, uuid.Zero), false)
		wantReplaced("another disk again", request(epoch, lostDir), true)

		w.Set(voter.addr, peertest.Nobody())
		w.HangUpAll()
		wantReplaced("no response", request(epoch, lostDir), false)
		tr.offerVote(voter.addr, request(epoch, lostDir))
		if tr.health.errs[voter.addr] == "" {
			t.Errorf("the errors are %v", tr.health.errs)
		}
		w.Set(voter.addr, peertest.Serves(voter.serve))
		time.Sleep(10 * time.Second) // synctest's clock
		tr.offerVote(voter.addr, request(epoch, lostDir))
		if stale, ok := tr.health.errs[voter.addr]; ok {
			t.Errorf("the address responds, but is still reported with %q", stale)
		}
	})
}

func TestReasonForNoLeaderNamesTheAwaitedVoters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newNet(t)
		all := w.startAll(2)
		explain := func() string {
			tr := all[0].tr
			tr.mu.Lock()
			defer tr.mu.Unlock()
			return tr.explainLocked()
		}
		invalidVoterKey := kraft.VoteResponse{Head: kraft.Head{Code: kraft.InvalidVoterKey}}
		time.Sleep(time.Second) // synctest's clock
		all[0].tr.noteVoteResponse(kraft.Replica{ID: 3}, invalidVoterKey)
		if hint := explain(); !strings.Contains(hint, "waits for the voters [3]") {
			t.Errorf("with a static voter down, the hint is %q", hint)
		}
		all = append(all, w.start(3, cluster, newDisk(t)))
		leader(t, all...)
		all[0].tr.noteVoteResponse(kraft.Replica{ID: 9, Dir: uuid.UUID{9}}, invalidVoterKey)
		time.Sleep(5 * time.Second) // synctest's clock
		if hint := explain(); !strings.HasPrefix(hint, "start the voters that are down") {
			t.Errorf("after an election, the hint is %q", hint)
		}
		for _, m := range all {
			w.stop(m)
		}
	})
}
