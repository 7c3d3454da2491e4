package quorum

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/base/clock"
	"weir/internal/metadata/kraft"
	"weir/internal/network/peer/peertest"
	"weir/internal/protocol/uuid"
)

func TestSearchPassesNoOtherNodeOffAsTheVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newNet(t)
		w.voters = 1
		moved := leader(t, w.start(1, cluster, newDisk(t)))
		defer w.stop(moved)
		upgraded, _ := moved.Answer(t.Context(), kraft.None, kraft.UpgradeRequest{Version: 1})
		set, version := moved.log.Voters()
		if version != 1 {
			t.Fatalf("the quorum is still static: %+v", upgraded)
		}
		const bootstrap = "192.0.2.1:9093"
		w.Set(moved.addr, peertest.Nobody())
		w.Set(bootstrap, peertest.Serves(moved.serve))
		tr := NewTransport(TransportOptions{
			NodeID: 3, ClusterID: cluster, Book: NewBook("CONTROLLER", nil), Bootstrap: []string{bootstrap},
			RequestTimeout: 2 * time.Second, Dial: w.Dial, Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler),
		})
		defer tr.Close()
		tr.Bind(moved.log)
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
			{"the voter", set.Voters()[0].Replica, current.Epoch, withCode(kraft.OK)},
		} {
			time.Sleep(searchInterval) // synctest's clock
			q := kraft.VoteRequest{Epoch: c.epoch, Candidate: kraft.Replica{ID: 3}, Voter: c.voter, PreVote: true}
			if got := tr.ask(kraft.Send{To: c.voter.ID, Body: q}); got != c.want {
				t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
			}
		}
	})
}
