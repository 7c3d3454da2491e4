package api

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/replication/partition"
)

// No batch of a producer may overtake one that was refused with a retriable error. Usually the log's check of sequence
// numbers ensures that. But a log accepts any sequence from a producer that it does not know, or whose last batches
// were lost, and clients take the success of a later batch for that of the earlier ones. So the broker remembers its
// refusals. They belong to no replica, which may not exist yet, and to no connection, since a retry may use a new one.

var errRetryInOrder = errors.New("an earlier batch of this producer is missing; retry from the oldest one")

const (
	// refusalLifetime exceeds the time for which clients keep a request in flight.
	refusalLifetime = time.Minute
	// retryTimeout is how long later batches wait for the retry of a refused one, which another broker may have taken.
	retryTimeout = 5 * time.Second
	// maxRefusals is how many refusals are remembered at least. At most twice as many are.
	maxRefusals = 1 << 15
)

// producerKey identifies a producer on a partition. The topic has a name or an id, as in the request.
type producerKey struct {
	topic      string
	topicID    uuid.UUID
	partition  int32
	producerID int64
}

// sequencedBatch identifies a batch of an idempotent producer.
type sequencedBatch struct {
	producerKey
	isIdempotent bool
	epoch        int16
	sequence     int32
}

// identifyBatch returns the zero value unless the records are a batch with a producer id.
func identifyBatch(t *kmsg.ProduceRequestTopic, q *kmsg.ProduceRequestTopicPartition) sequencedBatch {
	entry, _, err := batch.NextEntry(q.Records)
	if err != nil {
		return sequencedBatch{} // validation reports it
	}
	b, ok := entry.Batch()
	if !ok || !b.HasProducerID() {
		return sequencedBatch{}
	}
	key := producerKey{topic: t.Topic, topicID: t.TopicID, partition: q.Partition, producerID: b.ProducerID()}
	return sequencedBatch{producerKey: key, isIdempotent: true, epoch: b.ProducerEpoch(), sequence: b.BaseSequence()}
}

// checkOrder refuses a batch that would overtake a refused one without the log noticing.
func (p *Produce) checkOrder(r *partition.Replica, b sequencedBatch) error {
	if !b.isIdempotent {
		return nil
	}
	first, refused := p.refusals.find(b.producerKey, p.Clock)
	if !refused || !first.precedes(b) {
		return nil
	}
	if _, known := r.Log().Producers().Get(b.producerID); known {
		return nil
	}
	if err := r.CheckLeading(); err != nil {
		return err
	}
	return errRetryInOrder
}

// isRetry reports whether a batch is the earliest that was refused to its producer.
func (p *Produce) isRetry(b sequencedBatch) bool {
	if !b.isIdempotent {
		return false
	}
	first, refused := p.refusals.find(b.producerKey, p.Clock)
	return refused && first.epoch == b.epoch && first.sequence == b.sequence
}

// noteOutcome records what became of a batch. It must be called for every refusal.
func (p *Produce) noteOutcome(b sequencedBatch, errorCode int16) {
	if !b.isIdempotent {
		return
	}
	if errorCode == 0 {
		p.refusals.forget(b, p.Clock)
		return
	}
	mayExist := b.topic == "" || validTopicName(b.topic)
	if mayExist && kerr.TypedErrorForCode(errorCode).Retriable {
		p.refusals.add(b, p.Clock.Now())
	}
}

// refusedBatch is the earliest batch that a producer has to retry.
type refusedBatch struct {
	epoch    int16
	sequence int32
	at       time.Time
}

func (r refusedBatch) precedes(b sequencedBatch) bool {
	return r.epoch == b.epoch && batch.IsLaterSequence(b.sequence, r.sequence)
}

// refusedBatches holds the recent refusals of a broker. The zero value is ready.
type refusedBatches struct {
	inUse atomic.Bool // spares the lock while there are none

	mu     sync.RWMutex
	newer  map[producerKey]refusedBatch
	older  map[producerKey]refusedBatch // dropped when newer is full
	latest time.Time
}

func (s *refusedBatches) find(key producerKey, c clock.Clock) (refusedBatch, bool) {
	if !s.inUse.Load() {
		return refusedBatch{}, false
	}
	now := c.Now()
	s.mu.RLock()
	first, found := s.findLocked(key, now)
	allExpired := now.Sub(s.latest) > refusalLifetime
	s.mu.RUnlock()
	if allExpired {
		s.dropExpired(now)
	}
	return first, found
}

func (s *refusedBatches) findLocked(key producerKey, now time.Time) (refusedBatch, bool) {
	first, found := s.newer[key]
	if !found {
		first, found = s.older[key]
	}
	return first, found && now.Sub(first.at) <= refusalLifetime
}

func (s *refusedBatches) dropExpired(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.latest) > refusalLifetime {
		s.newer = nil
		s.older = nil
		s.inUse.Store(false)
	}
}

// add records a refusal. After retryTimeout, a later batch takes the place of the earliest. That is safe: it has been
// refused too, and a producer retries from its oldest unacknowledged batch.
func (s *refusedBatches) add(b sequencedBatch, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	first, found := s.findLocked(b.producerKey, now)
	isAwaited := found && now.Sub(first.at) <= retryTimeout
	if isAwaited && (first.precedes(b) || first.epoch > b.epoch) {
		return
	}
	if s.newer == nil || len(s.newer) == maxRefusals {
		s.older = s.newer
		s.newer = map[producerKey]refusedBatch{}
	}
	s.newer[b.producerKey] = refusedBatch{epoch: b.epoch, sequence: b.sequence, at: now}
	s.latest = now
	s.inUse.Store(true)
}

// forget follows an accepted batch. From then on the log checks the producer's sequence numbers.
func (s *refusedBatches) forget(b sequencedBatch, c clock.Clock) {
	if _, found := s.find(b.producerKey, c); !found {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.newer, b.producerKey)
	delete(s.older, b.producerKey)
}
