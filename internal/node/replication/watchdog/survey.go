package watchdog

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/replication/handover"
)

const (
	surveyTimeout handover.Ticks = 4
	// aliveWithin is shorter than the silence that raises an alarm, so brokers that are silent because they died are
	// never chosen as successors.
	aliveWithin handover.Ticks = 5
)

type quorumState = kmsg.DescribeQuorumResponseTopicPartition

// describeQuorum asks all voters, because a node that cannot write its metadata log does not learn of a new leader.
func (a *actor) describeQuorum(ctx context.Context) (*quorumState, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	set, _ := a.o.Log.Voters()
	voters := slices.DeleteFunc(slices.Clone(set.Voters()), func(v kraft.Voter) bool {
		return v.ID == a.o.NodeID && (a.o.Log.Leader().ID != v.ID || a.o.Log.Leader().Epoch == a.resigned)
	})
	var found atomic.Pointer[quorumState]
	clock.All(a.o.Clock, len(voters), len(voters), func(i int) {
		conn := a.o.ConnectController(voters[i].ID)
		defer conn.Close()
		req := kmsg.NewPtrDescribeQuorumRequest()
		req.Version = req.MaxVersion()
		req.Topics = []kmsg.DescribeQuorumRequestTopic{{
			Topic:      "__cluster_metadata",
			Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{Partition: 0}},
		}}
		res, err := a.send(ctx, conn, req, surveyTimeout)
		if err != nil {
			return
		}
		for _, t := range res.(*kmsg.DescribeQuorumResponse).Topics {
			if len(t.Partitions) == 1 && t.Partitions[0].ErrorCode == 0 {
				found.Store(&t.Partitions[0])
				cancel()
			}
		}
	})
	if q := found.Load(); q != nil {
		return q, nil
	}
	return nil, errors.New("no active controller responds")
}

// listAlive returns the nodes that have recently fetched metadata, by the quorum leader's clock.
func (w *Watchdog) listAlive(q *quorumState) handover.Brokers {
	nodes := slices.Concat(q.CurrentVoters, q.Observers)
	var now int64
	for _, n := range nodes {
		now = max(now, n.LastFetchTimestamp)
	}
	alive := handover.Brokers{}
	for _, n := range nodes {
		if n.LastFetchTimestamp > 0 && now-n.LastFetchTimestamp <= w.duration(aliveWithin).Milliseconds() {
			alive[n.ReplicaID] = true
		}
	}
	return alive
}

// dropBadDisks removes from nodes the brokers that do not report working disks with free space.
func (w *Watchdog) dropBadDisks(ctx context.Context, img *image.Image, nodes handover.Brokers) {
	var ids []int32
	for b := range img.Brokers() {
		if nodes[b.ID] {
			ids = append(ids, b.ID)
		}
	}
	good := make([]bool, len(ids))
	clock.All(w.o.Clock, len(ids), len(ids), func(i int) {
		conn := w.o.ConnectBroker(ids[i])
		defer conn.Close()
		req := kmsg.NewPtrDescribeLogDirsRequest()
		req.Version, req.Topics = req.MaxVersion(), []kmsg.DescribeLogDirsRequestTopic{}
		res, err := w.send(ctx, conn, req, surveyTimeout)
		good[i] = err == nil && !slices.ContainsFunc(res.(*kmsg.DescribeLogDirsResponse).Dirs, isBadDir)
	})
	for i, id := range ids {
		if !good[i] {
			delete(nodes, id)
		}
	}
}

// isBadDir ignores offline directories, whose replicas are in no ISR.
func isBadDir(d kmsg.DescribeLogDirsResponseDir) bool {
	return d.ErrorCode == kerr.RequestTimedOut.Code ||
		d.TotalBytes > 0 && d.UsableBytes >= 0 && !handover.HasRoom(uint64(d.UsableBytes), uint64(d.TotalBytes))
}
