package quorum

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/network/peer"
	"weir/internal/node/network/peer/peertest"
)

// staysSilent is in place of a code for a voter that does not respond.
const staysSilent = -2

// newOldVoter serves the versions of Apache Kafka 3.9, and responds to a fetch with this code, leader and epoch.
func newOldVoter(t *testing.T, code int16, leader kraft.LeaderAndEpoch) peertest.Host {
	t.Helper()
	return peertest.Serves(func(h wire.Header, req kmsg.Request) []byte {
		switch q := req.(type) {
		case *kmsg.ApiVersionsRequest:
			return peertest.Versions(h, req, map[kmsg.Key]wire.Range{kmsg.Vote: {Max: 1}, kmsg.Fetch: {Max: 17}})
		case *kmsg.FetchRequest:
			if epoch := q.Topics[0].Partitions[0].CurrentLeaderEpoch; q.ReplicaState.ID != kraft.None || epoch != 0 {
				t.Errorf("the fetch is from node %d in epoch %d", q.ReplicaState.ID, epoch)
			}
			if code == staysSilent {
				return nil
			}
			p := kmsg.NewFetchResponseTopicPartition()
			p.ErrorCode = code
			p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = leader.ID, leader.Epoch
			res := q.ResponseKind().(*kmsg.FetchResponse)
			res.Topics = []kmsg.FetchResponseTopic{
				{TopicID: q.Topics[0].TopicID, Partitions: []kmsg.FetchResponseTopicPartition{p}},
			}
			res.Brokers = []kmsg.FetchResponseBroker{{NodeID: 3, Host: "leader", Port: 9093}}
			return wire.AppendResponse(nil, h, res)
		}
		t.Errorf("the voter has received a %T", req)
		return nil
	})
}

func TestFetchReplacesThePreVoteOfAnOldVoter(t *testing.T) {
	fenced := kerr.FencedLeaderEpoch.Code
	later := kraft.LeaderAndEpoch{ID: 3, Epoch: 6}
	own := kraft.LeaderAndEpoch{ID: kraft.None, Epoch: 5}
	for name, c := range map[string]struct {
		code       int16
		told, want kraft.LeaderAndEpoch
		wantError  bool
	}{
		"later epoch":   {code: fenced, told: later, want: later},
		"same epoch":    {code: fenced, told: kraft.LeaderAndEpoch{ID: 3, Epoch: 5}, want: own},
		"earlier epoch": {code: fenced, told: kraft.LeaderAndEpoch{ID: 3, Epoch: 4}, want: own},
		"new voter":     {code: kerr.NotLeaderForPartition.Code, told: kraft.LeaderAndEpoch{ID: kraft.None}, want: own},
		"no error":      {told: later, wantError: true},
		"no response":   {code: staysSilent, wantError: true},
		"other error":   {code: kerr.InvalidRequest.Code, told: later, wantError: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tr := NewTransport(TransportOptions{
					NodeID: 1, ClusterID: cluster, Book: NewBook("CONTROLLER", nil), RequestTimeout: 2 * time.Second,
					Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler),
				})
				defer tr.Close()
				voter := peer.New(peer.Options{
					Node: kraft.None, Addresses: func() []string { return []string{"127.0.0.1:9093"} },
					Dial: peertest.New(t, newOldVoter(t, c.code, c.told)).Dial, Clock: tr.o.Clock, Logger: tr.o.Logger,
				})
				defer voter.Close()
				preVote := kraft.VoteRequest{Epoch: own.Epoch, Candidate: kraft.Replica{ID: 1}, PreVote: true}
				ctx, cancel := clock.WithTimeout(t.Context(), tr.o.Clock, tr.o.RequestTimeout)
				defer cancel()
				got, nodes, err := tr.exchange(ctx, voter, preVote)
				var want kraft.ResponseBody
				if !c.wantError {
					want = kraft.VoteResponse{Head: kraft.Head{Code: kraft.UnsupportedVersion, Leader: c.want}}
				}
				if got != want || (err != nil) != c.wantError {
					t.Errorf("got %+v and the error %v, want %+v", got, err, want)
				}
				if err == nil && (len(nodes) != 1 || nodes[0].Host != "leader") {
					t.Errorf("it learns the addresses %+v", nodes)
				}
			})
		})
	}
}
