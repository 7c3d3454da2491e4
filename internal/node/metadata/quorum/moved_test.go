package quorum

import (
	"log/slog"
	"slices"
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

// startDynamicVoter starts the only voter of a dynamic quorum.
func startDynamicVoter(t *testing.T, w *netw) (*member, kraft.Replica) {
	t.Helper()
	w.voters = 1
	m := leader(t, w.start(1, cluster, newDisk(t)))
	upgraded, _ := m.Answer(t.Context(), kraft.None, kraft.UpgradeRequest{Version: 1})
	set, version := m.log.Voters()
	if version != 1 {
		t.Fatalf("the quorum is still static: %+v", upgraded)
	}
	return m, set.Voters()[0].Replica
}

// newSearcher returns the transport of node 3, which has the voters of m.
func newSearcher(w *netw, m *member, bootstrap ...string) *Transport {
	tr := NewTransport(TransportOptions{
		NodeID: 3, ClusterID: cluster, Book: NewBook("CONTROLLER", nil), Bootstrap: bootstrap,
		RequestTimeout: 2 * time.Second, Dial: w.Dial, Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler),
	})
	tr.Bind(m.log)
	return tr
}

func TestSearchPassesNoOtherNodeOffAsTheVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newNet(t)
		moved, voter := startDynamicVoter(t, w)
		defer w.stop(moved)
		const bootstrap = "192.0.2.1:9093"
		w.Set(moved.addr, peertest.Nobody())
		w.Set(bootstrap, peertest.Serves(moved.serve))
		tr := newSearcher(w, moved, bootstrap)
		defer tr.Close()
		current, absent := moved.log.Leader(), kraft.Replica{ID: 2, Dir: uuid.UUID{2}}
		withCode := func(code kraft.Code) kraft.ResponseBody {
			return kraft.VoteResponse{Head: kraft.Head{Code: code, Leader: current}}
		}
		for _, c := range []struct {
			name  string
			voter kraft.Replica
			epoch int32
			want  kraft.ResponseBody
		}{
			// An emptied voter would take FencedLeaderEpoch for the absent voter's word.
			{"another node with a later epoch", absent, current.Epoch - 1, withCode(kraft.BrokerNotAvailable)},
			{"another node", absent, current.Epoch, nil},
			{"the voter", voter, current.Epoch, withCode(kraft.OK)},
		} {
			time.Sleep(searchInterval) // synctest's clock
			q := kraft.VoteRequest{Epoch: c.epoch, Candidate: kraft.Replica{ID: 3}, Voter: c.voter, PreVote: true}
			if got := tr.ask(kraft.Send{To: c.voter.ID, Body: q}); got != c.want {
				t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
			}
		}
	})
}

func TestSearchFindsAVoterBehindOtherNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newNet(t)
		moved, voter := startDynamicVoter(t, w)
		defer w.stop(moved)
		current := moved.log.Leader()
		w.Set(moved.addr, peertest.Serves(func(h wire.Header, req kmsg.Request) []byte {
			if vote, ok := req.(*kmsg.VoteRequest); ok && len(vote.Topics) > 0 {
				vote.Topics[0].Partitions[0].VoterDirectoryID[1]++ // as if the node had another disk
			}
			return moved.serve(h, req)
		}))
		w.firstVoter = 5
		ahead := w.start(5, cluster, newDisk(t))
		defer w.stop(ahead)
		ahead.Answer(t.Context(), kraft.None, kraft.VoteRequest{Epoch: current.Epoch + 5, PreVote: true})
		const found = "192.0.2.1:9093"
		w.Set(found, peertest.Serves(moved.serve))

		tr := newSearcher(w, moved, ahead.addr, found)
		defer tr.Close()
		tr.o.Book.noteReached(1, moved.addr)
		q := kraft.VoteRequest{Epoch: current.Epoch, Candidate: kraft.Replica{ID: 3}, Voter: voter, PreVote: true}
		if r, _ := tr.offerVote(ahead.addr, q); r.Code != kraft.FencedLeaderEpoch {
			t.Fatalf("the node with a later epoch responds with %+v", r)
		}
		want := kraft.VoteResponse{Head: kraft.Head{Leader: current}}
		if got := tr.ask(kraft.Send{To: 1, Body: q}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
		if got := tr.o.Book.Addresses(1); !slices.Contains(got, found) || slices.Contains(got, ahead.addr) {
			t.Errorf("the voter's addresses are %v", got)
		}

		w.Set(found, peertest.Serves(ahead.serve))
		w.Set(moved.addr, peertest.Serves(ahead.serve))
		w.HangUpAll()
		time.Sleep(10 * time.Second) // synctest's clock
		tr.ask(kraft.Send{To: 1, Body: q})
		if got := tr.o.Book.Addresses(1); slices.Contains(got, found) {
			t.Errorf("another node has taken the address, but the voter's are %v", got)
		}
	})
}
