package api

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/coordinator/txn"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/producer"
)

// verificationKey waives verification when it is false, except where it is also how
// a partition becomes part of its transaction.
const verificationKey = "transaction.partition.verification.enable"

// Verification is how the partitions of a transactional Produce are verified, or
// from Produce v12 on added to their transaction, before anything is appended
// (KIP-890).
type Verification struct {
	Txns    TxnAsks
	Configs Configs
	// Backoff and BackoffMax are add.partitions.to.txn.retry.backoff.ms and …max.ms:
	// the longest pause before a hanging transaction is checked again, and for how long it is.
	Backoff, BackoffMax time.Duration
	Clock               clock.Clock
}

// verified is the outcome of one partition's verification.
type verified struct {
	guard producer.Guard
	err   error
	text  string // for the answer's row, empty for none
}

// verification is the verification of one request.
type verification struct {
	s     *produceState
	v     *Verification
	id    string
	is    txn.Identity
	add   bool
	parts []verifying
	rows  map[*kmsg.ProduceRequestTopicPartition]*verified

	stalled error // of Ask, if a partition has needed its response
}

// verifying is one partition with a transactional batch.
type verifying struct {
	tp    checkpoint.TopicPartition
	topic *image.Topic
	batch batch.Batch
	row   *verified

	replica *partition.Replica // of the current round
}

// verify asks the coordinator about the transactional batches of a request, before any is appended. An error refuses
// the whole request.
func (s *produceState) verify(ctx context.Context) error {
	x := &verification{
		s: s, v: &s.handler.Verification, id: *s.req.TransactionID, is: txn.NoIdentity(), add: s.req.Version >= 12,
		rows: map[*kmsg.ProduceRequestTopicPartition]*verified{},
	}
	if err := x.collect(); err != nil {
		return err
	}
	enabled := x.v.Configs.Effective().Bool(verificationKey)
	s.isUnverified = !enabled && !x.add
	if len(x.parts) == 0 || s.isUnverified {
		return nil
	}
	// Ask itself waits while the producer's previous transaction is ending. This loop waits for one that hangs in a
	// partition, which only this broker can see.
	began, pause := x.v.Clock.Now(), backoff.Delay[time.Duration]{}
	for x.round(ctx) && x.add && ctx.Err() == nil && x.v.Clock.Now().Sub(began) < x.v.BackoffMax {
		clock.Sleep(ctx, x.v.Clock, pause.Next(x.v.Backoff/8, x.v.Backoff))
	}
	if x.stalled != nil {
		// This closes the connection. On Apache Kafka the client's own timeout does that, which makes the client ask
		// another broker for metadata. After an error code it would retry here, where the leader may be cut off.
		return fmt.Errorf("a transactional write was not stored: %w", x.stalled)
	}
	for i := range x.parts {
		x.parts[i].row.explain(x.add, s.req.Version)
	}
	s.verified = x.rows
	return nil
}

// collect finds the partitions with transactional batches.
func (x *verification) collect() error {
	for i := range x.s.req.Topics {
		t := &x.s.req.Topics[i]
		topic, err := x.s.lookup(t)
		if err != nil {
			continue // its rows say so
		}
		for j := range t.Partitions {
			q := &t.Partitions[j]
			b, err := batch.Single(q.Records, x.s.req.Version)
			if err != nil || !b.IsTransactional() {
				continue
			}
			is := txn.Identity{ProducerID: b.ProducerID(), Epoch: b.ProducerEpoch()}
			if x.is != txn.NoIdentity() && x.is != is {
				return kerr.InvalidProducerIDMapping // of the whole request, as in Kafka
			}
			x.is = is
			row := &verified{}
			x.rows[q] = row
			x.parts = append(x.parts, verifying{tp: checkpoint.TopicPartition{Topic: topic.Name, Partition: q.Partition}, topic: topic, batch: b, row: row})
		}
	}
	return nil
}

// round starts the verification of each partition and asks the coordinator for
// those that need it. It reports whether a hanging transaction is in the way.
func (x *verification) round(ctx context.Context) (hanging bool) {
	var ask []checkpoint.TopicPartition
	var asking []*verifying
	for i := range x.parts {
		p := &x.parts[i]
		x.start(p)
		if x.needsCoordinator(p) {
			ask = append(ask, p.tp)
			asking = append(asking, p)
		}
	}
	if len(ask) == 0 {
		return false
	}
	refusals, stalled := x.v.Txns.Ask(ctx, x.id, x.is.ProducerID, x.is.Epoch, ask, x.add)
	if slices.ContainsFunc(asking, func(p *verifying) bool { return p.row.err == nil }) {
		x.stalled = stalled
	}
	for i, err := range refusals {
		p := asking[i]
		if err == nil && p.row.guard != producer.NoGuard && x.v.Txns.MayHang(p.replica, x.is.ProducerID) {
			err = kerr.ConcurrentTransactions // an earlier transaction has lost its marker
			hanging = hanging || p.row.err == nil
		}
		if err == nil || p.row.err != nil {
			continue
		}
		p.row.err = err
	}
	return hanging
}

// start begins the verification of a partition.
func (x *verification) start(p *verifying) {
	*p.row = verified{}
	p.replica, p.row.err = find(x.s.img, x.s.handler.Replicas, p.topic, p.tp.Partition)
	if p.row.err == nil {
		p.row.err = x.s.call.reserveProducerID(p.replica, p.batch)
	}
	if p.row.err == nil {
		p.row.guard, p.row.err = p.replica.StartVerification(x.is.ProducerID, p.batch.BaseSequence(), x.is.Epoch, x.add)
	}
}

func (x *verification) needsCoordinator(p *verifying) bool {
	if p.row.err != nil {
		// A coordinator that accepts an epoch which is stale here has lost its tail. It learns of that from the refusal
		// of its marker.
		return x.add && errors.Is(p.row.err, producer.ErrInvalidEpoch)
	}
	return p.row.guard != producer.NoGuard || x.v.Txns.MayHang(p.replica, x.is.ProducerID)
}

// explain translates the coordinator's error for the producer. A producer does not retry a write after the
// coordinator's own temporary errors, so those become NOT_ENOUGH_REPLICAS, which it does retry.
func (r *verified) explain(add bool, version int16) {
	k, ok := r.err.(*kerr.Error) //nolint:errorlint // A wrapped error has its explanation already.
	if !ok {
		return
	}
	switch k {
	case kerr.ProducerFenced:
		r.err = kerr.InvalidProducerEpoch
	case kerr.TransactionAbortable:
		if version > 10 {
			return
		}
		r.err, r.text = kerr.InvalidTxnState, "Partition was not added to the transaction"
	case kerr.InvalidTxnState:
		r.text = "Partition was not added to the transaction"
	case kerr.ConcurrentTransactions:
		if !add {
			r.again(k)
		}
	case kerr.NetworkException, kerr.CoordinatorLoadInProgress, kerr.CoordinatorNotAvailable, kerr.NotCoordinator:
		r.again(k)
	}
}

func (r *verified) again(k *kerr.Error) {
	r.err = kerr.NotEnoughReplicas
	r.text = "Unable to verify the partition has been added to the transaction. Underlying error: " + k.Message
}
