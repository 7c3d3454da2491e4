package txnruntime

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
	"weir/internal/node/coordinator/txn"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage/checkpoint"
)

// question is about one transaction, to its coordinator on another broker
// (AddPartitionsToTxnManager).
type question struct {
	t          kmsg.AddPartitionsToTxnRequestTransaction
	partitions []checkpoint.TopicPartition
	answer     chan []*kerr.Error
}

// ErrStalled is the only error of Ask as a whole.
var ErrStalled = errors.New("the transaction's coordinator did not respond in time")

// Ask asks the coordinator of a transactional id, on whatever broker it is, whether
// partitions are part of the producer's transaction, or with add makes them part of
// it. The errors are those of the partitions, nil where all is well; when the
// coordinator cannot be asked, it is COORDINATOR_NOT_AVAILABLE or NETWORK_EXCEPTION.
// If finding that out has taken most of a client's request timeout, Ask returns ErrStalled instead.
func (c *Coordinator) Ask(
	ctx context.Context, id string, producerID int64, epoch int16, partitions []checkpoint.TopicPartition, add bool,
) ([]*kerr.Error, error) {
	producer := txn.Identity{ProducerID: producerID, Epoch: epoch}
	until := func(deadline time.Time) time.Duration { return deadline.Sub(c.o.Clock.Now()) }
	endingDeadline := c.o.Clock.Now().Add(c.o.EndingWait)
	stallDeadline := c.o.Clock.Now().Add(c.getCommitTimeout())
	var moveDeadline time.Time
	var movePause, endingPause backoff.Delay[time.Duration]
	for {
		img := c.o.Image()
		rows := c.askOnce(ctx, img, id, producer, partitions, add, until(endingDeadline))
		if slices.ContainsFunc(rows, isUnknown) {
			if doubt := c.confirmCoordinator(ctx, img, c.Partition(id)); doubt != nil {
				rows = all(partitions, doubt)
			}
		}
		var pause time.Duration
		switch {
		case slices.ContainsFunc(rows, isUnanswered) && until(stallDeadline) <= 0:
			return nil, ErrStalled
		case slices.ContainsFunc(rows, isMoving):
			if moveDeadline.IsZero() {
				moveDeadline = c.o.Clock.Now().Add(moveTimeout)
			}
			pause = min(movePause.Next(10*time.Millisecond, 100*time.Millisecond), until(moveDeadline))
		case add && slices.Contains(rows, kerr.ConcurrentTransactions): // waiting here delays no other producer
			pause = min(endingPause.Next(time.Millisecond, c.o.EndingBackoff), until(endingDeadline))
		}
		if pause <= 0 {
			return rows, nil
		}
		clock.Sleep(ctx, c.o.Clock, pause)
		if ctx.Err() != nil {
			return rows, nil
		}
	}
}

// moveTimeout is how long Ask follows a coordinator that moves. An error would make some clients back off for five seconds.
const moveTimeout = time.Second

// isMoving reports whether an error can end with the coordinator's failover.
func isMoving(err *kerr.Error) bool {
	return err == kerr.NetworkException || err == kerr.NotCoordinator || err == kerr.CoordinatorLoadInProgress
}

func isUnanswered(err *kerr.Error) bool {
	return err == kerr.CoordinatorNotAvailable || err == kerr.NetworkException
}

func (c *Coordinator) askOnce(
	ctx context.Context, img *image.Image, id string, producer txn.Identity, partitions []checkpoint.TopicPartition,
	add bool, wait time.Duration,
) []*kerr.Error {
	leader, exists := leaderOf(img, checkpoint.TopicPartition{Topic: Topic, Partition: c.Partition(id)})
	switch {
	case !exists || leader < 0:
		return all(partitions, kerr.CoordinatorNotAvailable)
	case leader == c.o.NodeID && add:
		return all(partitions, c.add(ctx, id, producer, partitions, 2, wait))
	case leader == c.o.NodeID:
		rows, err := c.Verify(ctx, id, producer.ProducerID, producer.Epoch, partitions)
		if err != nil {
			return all(partitions, err)
		}
		return rows
	}
	q := &question{t: kmsg.NewAddPartitionsToTxnRequestTransaction(), partitions: partitions, answer: make(chan []*kerr.Error, 1)}
	q.t.TransactionalID, q.t.VerifyOnly = id, !add
	q.t.ProducerID, q.t.ProducerEpoch = producer.ProducerID, producer.Epoch
	topics := map[string]int{}
	for _, p := range partitions {
		i, ok := topics[p.Topic]
		if !ok {
			t := kmsg.NewAddPartitionsToTxnRequestTransactionTopic()
			t.Topic = p.Topic
			q.t.Topics, i = append(q.t.Topics, t), len(q.t.Topics)
			topics[p.Topic] = i
		}
		q.t.Topics[i].Partitions = append(q.t.Topics[i].Partitions, p.Partition)
	}
	queued := c.asks.Put(leader, q)
	if !queued {
		return all(partitions, kerr.CoordinatorNotAvailable)
	}
	rows, err := clock.Receive(ctx, c.o.Clock, q.answer, nil)
	if err != nil {
		return all(partitions, kerr.NetworkException)
	}
	return rows
}

// all is the same error for each partition.
func all(partitions []checkpoint.TopicPartition, err *kerr.Error) []*kerr.Error {
	out := make([]*kerr.Error, len(partitions))
	for i := range out {
		out[i] = err
	}
	return out
}

// inquire asks what has come. A request names a transactional id once: what else is
// asked of it goes with the next one.
func (c *Coordinator) inquire(n Node, waiting []*question) (later []*question) {
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	named := map[string]bool{}
	var qs []*question
	for _, q := range waiting {
		if named[q.t.TransactionalID] {
			later = append(later, q)
			continue
		}
		named[q.t.TransactionalID] = true
		qs = append(qs, q)
		req.Transactions = append(req.Transactions, q.t)
	}
	ctx, cancel := clock.WithTimeout(c.life, c.o.Clock, c.o.Timeout)
	defer cancel()
	r, err := n.Do(ctx, req)
	if err != nil {
		c.o.Logger.Warn("cannot reach a transaction's coordinator", "err", err)
		for _, q := range qs {
			q.answer <- all(q.partitions, kerr.NetworkException)
		}
		return later
	}
	res := r.(*kmsg.AddPartitionsToTxnResponse)
	for _, q := range qs {
		q.answer <- q.rows(res)
	}
	return later
}

// rows finds the answer to a question.
func (q *question) rows(res *kmsg.AddPartitionsToTxnResponse) []*kerr.Error {
	whole := kindOfCode(res.ErrorCode)
	if whole == kerr.ClusterAuthorizationFailed {
		whole = kerr.InvalidTxnState
	}
	if whole != nil {
		return all(q.partitions, whole)
	}
	out := all(q.partitions, kerr.NetworkException) // what is not in the answer
	index := make(map[checkpoint.TopicPartition]int, len(q.partitions))
	for i, p := range slices.Backward(q.partitions) {
		index[p] = i
	}
	for _, t := range res.Transactions {
		if t.TransactionalID != q.t.TransactionalID {
			continue
		}
		for _, topic := range t.Topics {
			for _, p := range topic.Partitions {
				if i, ok := index[checkpoint.TopicPartition{Topic: topic.Topic, Partition: p.Partition}]; ok {
					out[i] = kindOfCode(p.ErrorCode)
				}
			}
		}
	}
	return out
}

func kindOfCode(code int16) *kerr.Error {
	if code == 0 {
		return nil
	}
	if e, ok := errors.AsType[*kerr.Error](kerr.ErrorForCode(code)); ok {
		return e
	}
	return kerr.UnknownServerError
}
