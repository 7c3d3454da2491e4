package txnruntime

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"weir/internal/common/base/notice"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/txn"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/producer"
)

// Leaders gives access to the partitions that this broker leads.
type Leaders interface {
	Replica(id image.PartitionID) (*partition.Replica, error)
	// EndOpen writes a marker for a producer's open transaction, unless the producer has written anything since.
	EndOpen(ctx context.Context, r *partition.Replica, p *producer.Producer, commit bool) error
}

// resolver ends hanging transactions in the partitions that this broker leads. A transaction hangs if the partition has lost its
// marker, or the coordinator its record. So the resolver checks those that are open when a leadership begins or a coordinator's log
// has a loss.
type resolver struct {
	c       *Coordinator
	job     *coordinator.Job
	readers map[int32]*stateReader // used by the job alone

	mu     sync.Mutex
	checks map[image.PartitionID]*check
}

// check stands for the transactions of a partition that began below an offset.
type check struct {
	below int64
	due   time.Time
}

// suspect is an open transaction that may hang.
type suspect struct {
	producer.Producer
	partition   image.PartitionID
	replica     *partition.Replica
	leaderEpoch int32
}

func newResolver(c *Coordinator) *resolver {
	h := &resolver{c: c, readers: map[int32]*stateReader{}, checks: map[image.PartitionID]*check{}}
	h.job = coordinator.NewJob(c.o.Clock, c.o.Config.AbortEvery, h.runRound, func(err error) {
		notice.New(notice.TransactionsUnchecked, strconv.Itoa(int(c.o.NodeID)), "err", err).Report(c.o.Logger)
	})
	return h
}

// MayHang reports whether a producer has an open transaction in r that a loss may have separated from its coordinator.
// A write that continues such a transaction must be verified again, and one that begins the next must wait for its end.
func (c *Coordinator) MayHang(r *partition.Replica, producerID int64) bool {
	if producerID >= c.applied.Load().LostBelow() {
		return false
	}
	p, known := r.Log().Producers().Get(producerID)
	if !known || !p.InTxn() || p.Epoch < 0 {
		return false
	}
	if p.TxnStart < r.Status().EpochStart {
		return true
	}
	c.hanging.mu.Lock()
	defer c.hanging.mu.Unlock()
	planned := c.hanging.checks[image.PartitionID{Topic: r.TopicID(), Partition: r.ID()}]
	return planned != nil && p.TxnStart < planned.below
}

// checkInherited plans a check of the transactions that a new leader finds open. Without a loss, they first get time to end normally.
func (h *resolver) checkInherited(img *image.Image, r *partition.Replica) {
	status, first := r.Status(), r.Log().Offsets().FirstUnstable
	if _, used := img.Topic(Topic); !used || first < 0 || first >= status.EpochStart {
		return
	}
	id, due := image.PartitionID{Topic: r.TopicID(), Partition: r.ID()}, h.c.o.Clock.Now()
	if img.Losses(id).Last().Epoch != status.LeaderEpoch {
		due = due.Add(h.c.o.Config.AbortEvery)
	}
	h.plan(id, check{status.EpochStart, due})
}

// checkAll plans a check of every open transaction.
func (h *resolver) checkAll(img *image.Image) {
	for id, p := range img.PartitionsOn(h.c.o.NodeID) {
		if p.Leader == h.c.o.NodeID {
			h.plan(id, check{math.MaxInt64, h.c.o.Clock.Now()})
		}
	}
}

func (h *resolver) plan(id image.PartitionID, next check) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if old := h.checks[id]; old != nil {
		next.below = max(next.below, old.below)
		if old.due.Before(next.due) {
			next.due = old.due
		}
	}
	h.checks[id] = &next
	h.job.Wake()
}

func (h *resolver) runRound(ctx context.Context) error {
	h.mu.Lock()
	done := maps.Clone(h.checks)
	h.mu.Unlock()
	suspects, err := h.listSuspects(done)
	if len(suspects) > 0 {
		err = errors.Join(err, h.resolveAll(ctx, suspects, done))
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.checks, func(id image.PartitionID, c *check) bool { return done[id] == c })
	if len(h.checks) > 0 {
		h.job.Retry()
	} else {
		clear(h.readers)
	}
	return err
}

// listSuspects returns the transactions of the checks that are due. It removes those from done that must be repeated.
func (h *resolver) listSuspects(done map[image.PartitionID]*check) (suspects []suspect, failure error) {
	now := h.c.o.Clock.Now()
	for _, id := range slices.SortedFunc(maps.Keys(done), image.PartitionID.Compare) {
		c := done[id]
		r, err := h.c.o.Leaders.Replica(id)
		if err != nil || !r.Status().Leading || r.IsCopy() { // the next leader checks them, or the copy's source
			continue
		}
		epoch, end := r.Status().LeaderEpoch, r.Log().LogEnd()
		open, err := r.Log().Producers().OpenTransactions()
		if err != nil {
			failure = err
		}
		if err != nil || c.due.After(now) {
			delete(done, id)
			continue
		}
		h.mu.Lock()
		c.below = min(c.below, end) // or each later transaction would have the logs read again
		h.mu.Unlock()
		for _, p := range open {
			if p.TxnStart < c.below {
				suspects = append(suspects, suspect{p, id, r, epoch})
			}
		}
	}
	return suspects, failure
}

// resolveAll ends the suspects that hang. It removes the partitions from done that have to be checked again.
func (h *resolver) resolveAll(ctx context.Context, suspects []suspect, done map[image.PartitionID]*check) (failure error) {
	producers := make([]txn.Identity, len(suspects))
	for i, s := range suspects {
		producers[i] = txn.Identity{ProducerID: s.ID, Epoch: s.Epoch}
	}
	histories, unread := h.c.readHistories(ctx, h.readers, producers)
	for i, s := range suspects {
		verdict, id := judge(histories, producers[i], s.name())
		var err error
		switch {
		case verdict == txn.Running || s.hasEnded():
			continue
		case verdict == txn.Unmentioned && unread != nil:
			err = unread
		case verdict == txn.Unlisted && s.ID < h.c.o.Image().LostBelow():
			err = h.addAgain(ctx, &s, id)
		case verdict != txn.Ending:
			err = h.end(ctx, &s, verdict == txn.Committed)
		}
		if err != nil {
			failure = err
		}
		if err != nil || verdict == txn.Ending {
			delete(done, s.partition)
		}
	}
	return failure
}

// judge returns the verdict on an open transaction, and its transactional id if that is known.
func judge(histories []*txn.History, is txn.Identity, p checkpoint.TopicPartition) (txn.Verdict, string) {
	for _, h := range histories {
		if verdict := h.Judge(is, p); verdict != txn.Unmentioned {
			return verdict, h.TransactionalID(is.ProducerID)
		}
	}
	return txn.Unmentioned, ""
}

func (s *suspect) name() checkpoint.TopicPartition {
	return checkpoint.TopicPartition{Topic: s.replica.Topic(), Partition: s.replica.ID()}
}

// hasEnded reports whether the transaction or the leadership is over.
func (s *suspect) hasEnded() bool {
	p, _ := s.replica.Log().Producers().Get(s.ID)
	return p.TxnStart != s.TxnStart || s.replica.CheckEpoch(s.leaderEpoch) != nil
}

// addAgain leaves the outcome to the producer or its timeout. An abort would take records out of a transaction that
// the producer can still commit.
func (h *resolver) addAgain(ctx context.Context, s *suspect, id string) error {
	refused, err := h.c.Ask(ctx, id, s.ID, s.Epoch, []checkpoint.TopicPartition{s.name()}, true)
	if err == nil && refused[0] != nil {
		err = refused[0]
	}
	if err != nil {
		return fmt.Errorf("add %s to the transaction of %q: %w", s.replica, id, err)
	}
	h.c.o.Logger.Info("transaction coordinator: added a partition to its open transaction again",
		"id", id, "partition", s.replica.String(), "first_offset", s.TxnStart)
	return nil
}

func (h *resolver) end(ctx context.Context, s *suspect, commit bool) error {
	if err := h.c.o.Leaders.EndOpen(ctx, s.replica, &s.Producer, commit); err != nil {
		return err
	}
	notice.New(notice.TransactionResolved, s.replica.Topic(),
		"partition", s.replica.String(), "producer_id", s.ID, "first_offset", s.TxnStart, "committed", commit).Report(h.c.o.Logger)
	return nil
}
