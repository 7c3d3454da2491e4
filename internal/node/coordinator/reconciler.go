package coordinator

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/query"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
)

// ReconcilerOptions are the parts of a Reconciler.
type ReconcilerOptions struct {
	// Reconcile compares the stored positions with Reconciler.End, and calls Retry if any must be compared again.
	Reconcile func()
	Image     func() *image.Image
	// Connect returns a connection to a broker, which may be this one.
	Connect func(node int32) Node
	Timeout time.Duration
	Clock   clock.Clock
	Logger  *slog.Logger
}

// Reconciler finds out where logs ended at a loss, for a coordinator that stores positions in them.
type Reconciler struct {
	*Job
	o ReconcilerOptions

	mu     sync.Mutex
	wanted map[image.PartitionID]lossRange
	ends   map[endKey]int64
}

// lossRange holds the leader epochs of the first and the last loss after a position was stored.
type lossRange struct{ first, last int32 }

type endKey struct {
	image.PartitionID
	lossRange
}

// NewReconciler returns an idle Reconciler.
func NewReconciler(o ReconcilerOptions) *Reconciler {
	r := &Reconciler{o: o, wanted: map[image.PartitionID]lossRange{}, ends: map[endKey]int64{}}
	r.Job = NewJob(o.Clock, o.Timeout, r.runRound, func(err error) {
		o.Logger.Warn("coordinator: cannot find out where a log ended after a power cut or unclean election; retrying", "err", err)
	})
	return r
}

// Apply starts a comparison if the image has a new loss.
func (r *Reconciler) Apply(img *image.Image, d *image.Delta) {
	if img.HasLosses() && slices.ContainsFunc(d.ChangedTopics(), d.AddsLoss) {
		r.mu.Lock()
		r.ends = map[endKey]int64{}
		r.mu.Unlock()
		r.Wake()
	}
}

// End returns the offset below which a partition's log has survived some losses. If that is not known yet, it has the leader asked.
func (r *Reconciler) End(id image.PartitionID, losses image.Losses) (end int64, known bool) {
	epochs := lossRange{losses[0].Epoch, losses.Last().Epoch}
	r.mu.Lock()
	defer r.mu.Unlock()
	end, known = r.ends[endKey{id, epochs}]
	if _, asking := r.wanted[id]; !known && !asking {
		r.wanted[id] = epochs
		r.Wake()
	}
	return end, known
}

func (r *Reconciler) runRound(ctx context.Context) (err error) {
	img := r.o.Image()
	requests := r.planRequests(img)
	for _, leader := range slices.Sorted(maps.Keys(requests)) {
		err = errors.Join(err, r.askLeader(ctx, img, leader, requests[leader].Topics))
	}
	r.o.Reconcile()
	return err
}

type epochTopics = wire.ByTopic[kmsg.OffsetForLeaderEpochRequestTopic]

func (r *Reconciler) planRequests(img *image.Image) map[int32]*epochTopics {
	r.mu.Lock()
	defer r.mu.Unlock()
	requests := map[int32]*epochTopics{}
	for _, id := range slices.SortedFunc(maps.Keys(r.wanted), image.PartitionID.Compare) {
		p, epochs := img.Partition(id), r.wanted[id]
		if p == nil {
			delete(r.wanted, id)
			continue
		}
		r.Retry()
		if p.Leader == image.NoLeader || p.LeaderEpoch < epochs.last {
			continue
		}
		if requests[p.Leader] == nil {
			requests[p.Leader] = &epochTopics{}
		}
		t, _ := img.TopicByID(id.Topic)
		row := requests[p.Leader].Of(id.Topic, kmsg.NewOffsetForLeaderEpochRequestTopic)
		row.Topic = t.Name
		row.Partitions = append(row.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{
			Partition: id.Partition, CurrentLeaderEpoch: p.LeaderEpoch, LeaderEpoch: epochs.first - 1,
		})
	}
	return requests
}

func (r *Reconciler) askLeader(ctx context.Context, img *image.Image, leader int32, topics []kmsg.OffsetForLeaderEpochRequestTopic) error {
	node := r.o.Connect(leader)
	defer node.Close()
	ctx, cancel := clock.WithTimeout(ctx, r.o.Clock, r.o.Timeout)
	defer cancel()
	req := &kmsg.OffsetForLeaderEpochRequest{ReplicaID: -1, Topics: topics}
	res, err := query.Call[*kmsg.OffsetForLeaderEpochResponse](ctx, node.Do, req)
	if err != nil {
		return fmt.Errorf("broker %d: %w", leader, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, row := range res.Topics {
		t, exists := img.Topic(row.Topic)
		for _, p := range row.Partitions {
			if !exists || p.ErrorCode != 0 || p.EndOffset < 0 {
				err = errors.Join(fmt.Errorf("broker %d returns no offset for %s-%d", leader, row.Topic, p.Partition), kerr.ErrorForCode(p.ErrorCode))
				continue
			}
			id := image.PartitionID{Topic: t.ID, Partition: p.Partition}
			r.ends[endKey{id, r.wanted[id]}] = p.EndOffset
			delete(r.wanted, id)
		}
	}
	return err
}
