package replication

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/replication/fetch"
	"weir/internal/replication/partition"
)

// successorPoll is how often a former leader asks whether its successor already leads.
const successorPoll = 30 * time.Millisecond

// watchSuccessors drops the tails that will never be fetched, until stop is called. Apache Kafka and older releases
// lead at once, and waiting for them would hold up this broker's clients for nothing.
func (t *transfers) watchSuccessors(ctx context.Context, replicas []*partition.Replica) (stop func()) {
	bySuccessor := map[int32][]*partition.Replica{}
	for _, r := range replicas {
		if successor, _, pending := r.PendingTail(); pending {
			bySuccessor[successor] = append(bySuccessor[successor], r)
		}
	}
	if len(bySuccessor) == 0 {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var tasks clock.WaitGroup
	for _, id := range slices.Sorted(maps.Keys(bySuccessor)) {
		tasks.Go(t.o.Clock, func() { t.watchSuccessor(ctx, id, bySuccessor[id]) })
	}
	return func() {
		cancel()
		tasks.Wait(t.o.Clock)
	}
}

func (t *transfers) watchSuccessor(ctx context.Context, id int32, replicas []*partition.Replica) {
	successor := t.o.Connect(id, fmt.Sprintf("broker-%d-transfer", t.o.NodeID))
	defer successor.Close()
	for len(replicas) > 0 && ctx.Err() == nil {
		clock.Sleep(ctx, t.o.Clock, t.transferTime(successorPoll))
		for len(replicas) > 0 && ctx.Err() == nil {
			r := replicas[0]
			epoch, pending := r.TailEpoch()
			if pending && !t.hasLeftEpoch(ctx, successor, r, epoch) {
				break
			}
			dropped := r.DropTail()
			if dropped {
				t.o.Logger.Warn("the new leader did not wait for a transfer, and may lack records written with acks=1",
					"topic", r.Topic(), "partition", r.ID(), "leader", id)
			}
			replicas = replicas[1:]
		}
	}
}

// hasLeftEpoch reports whether another broker's replica is known to be in a later leader epoch.
func (t *transfers) hasLeftEpoch(ctx context.Context, broker Peer, r *partition.Replica, epoch int32) bool {
	row := kmsg.OffsetForLeaderEpochRequestTopicPartition{
		Partition: r.ID(), CurrentLeaderEpoch: epoch, LeaderEpoch: epoch,
	}
	topic := kmsg.OffsetForLeaderEpochRequestTopic{Topic: r.Topic()}
	topic.Partitions = append(topic.Partitions, row)
	req := &kmsg.OffsetForLeaderEpochRequest{Version: 4, ReplicaID: t.o.NodeID}
	req.Topics = append(req.Topics, topic)
	res, err := broker.Do(ctx, req)
	if err != nil {
		return false // the transfer's timeout reports a broker that does not respond
	}
	_, err = fetch.EpochEndIn(res.(*kmsg.OffsetForLeaderEpochResponse))
	return errors.Is(err, kerr.FencedLeaderEpoch)
}
