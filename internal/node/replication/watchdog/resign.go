package watchdog

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/sorted"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/kraft/rpc"
	"weir/internal/node/replication/handover"
)

// resignAgainAfter paces a drained node that keeps winning the elections.
const resignAgainAfter handover.Ticks = 20

// resign gives up the leadership of the quorum where another voter would do better.
func (a *actor) resign(ctx context.Context, h *Health) error {
	if h.MetadataFault().Stalls() {
		return a.resignForDisk(ctx, h)
	}
	a.resigned = 0
	if h.drained {
		return a.resignForDrain(ctx, h)
	}
	return nil
}

// resignForDrain needs a successor that is not drained. This node can still vote for it.
func (a *actor) resignForDrain(ctx context.Context, h *Health) error {
	leader, img := a.o.Log.Leader(), a.o.Image()
	set, _ := a.o.Log.Voters()
	isSuccessor := func(v kraft.Voter) bool { return v.ID != a.o.NodeID && !img.IsDrained(v.ID) }
	isTooSoon := a.resignedAt > 0 && h.now-a.resignedAt < resignAgainAfter
	if leader.ID != a.o.NodeID || isTooSoon || !slices.ContainsFunc(set.Voters(), isSuccessor) {
		return nil
	}
	healthy := a.listHealthyVoters(ctx, set.Voters())
	hasSuccessor := slices.ContainsFunc(healthy, func(r kraft.Replica) bool { return !img.IsDrained(r.ID) })
	if !hasSuccessor || len(healthy)+1 <= set.Len()/2 {
		return errors.New("too few other controllers are healthy")
	}
	a.resignedAt = h.now
	a.log(slog.LevelInfo, "resigning as leader of the metadata quorum", slog.String("cause", h.cause()))
	var drained []int32 // two of them would pass the leadership to each other for ever
	for id := range sorted.All(img.Drains()) {
		drained = append(drained, id)
	}
	a.spawn(func() { a.o.Log.ResignAvoiding(leader.Epoch, drained) })
	return nil
}

// resignForDisk needs the healthy voters to be a majority.
// It resigns once per fault, or controllers that are all slow would pass the leadership round forever.
func (a *actor) resignForDisk(ctx context.Context, h *Health) (err error) {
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
	a.spawn(func() { a.o.Log.ResignAvoiding(leader.Epoch, nil) })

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
