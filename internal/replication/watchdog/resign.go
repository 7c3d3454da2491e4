package watchdog

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/metadata/kraft"
	"weir/internal/metadata/kraft/rpc"
	"weir/internal/replication/handover"
)

// resign gives up the leadership of the quorum if the metadata disk stalls and the healthy voters are a majority.
// It does so once per fault, or controllers that are all slow would pass the leadership round forever.
func (a *actor) resign(ctx context.Context, h *Health) (err error) {
	if !h.MetadataFault().Stalls() {
		a.resigned = 0
		return nil
	}
	leader := a.o.Log.Leader()
	if leader.ID != a.o.NodeID || a.resigned != 0 {
		return nil
	}
	set, _ := a.o.Log.Voters()
	successors := a.listHealthyVoters(ctx, set.Voters())
	if len(successors) <= set.Len()/2 {
		return errors.New("too few other controllers are healthy")
	}
	a.resigned = leader.Epoch
	a.log(slog.LevelWarn, "resigning as leader of the metadata quorum", slog.String("cause", h.cause()))
	a.spawn(func() { a.o.Log.Resign(leader.Epoch) })

	// That call waits for the disk, so notify the voters from here. This is safe: it only makes them start an election.
	// The first successor is notified last, when the others are ready to grant its pre-vote.
	const version = 1
	req, _ := rpc.EncodeRequest(kraft.EndRequest{Leader: leader, Successors: successors}, a.o.ClusterID, version)
	for _, voter := range slices.Backward(successors) {
		err = errors.Join(err, a.sendToVoter(ctx, voter.ID, req))
	}
	return err
}

func (w *Watchdog) listHealthyVoters(ctx context.Context, voters []kraft.Voter) (out []kraft.Replica) {
	responds := make([]bool, len(voters))
	clock.All(w.o.Clock, len(voters), len(voters), func(i int) {
		id := voters[i].ID
		responds[i] = id != w.o.NodeID && w.sendToVoter(ctx, id, &kmsg.ApiVersionsRequest{Version: 2}) == nil
	})
	healthy := handover.Brokers{}
	for i, v := range voters {
		healthy[v.ID] = responds[i]
	}
	if w.o.Replicas != nil { // a dedicated controller may be unable to reach brokers
		w.dropBadDisks(ctx, w.o.Image(), healthy)
	}
	for _, v := range voters {
		if healthy[v.ID] {
			out = append(out, v.Replica)
		}
	}
	return out
}

func (w *Watchdog) sendToVoter(ctx context.Context, id int32, req kmsg.Request) error {
	conn := w.o.ConnectController(id)
	defer conn.Close()
	_, err := w.send(ctx, conn, req, surveyTimeout)
	return err
}
