package partition

import (
	"cmp"
	"slices"
	"time"

	"weir/internal/metadata/mirror"
	"weir/internal/protocol/batch"
	"weir/internal/protocol/records"
	"weir/internal/storage"
	"weir/internal/storage/producer"
)

// OpenTransactions lists the transactions that have no marker in the log, the oldest first. The list is committed if
// MirrorProgress is Settled.
func (r *Replica) OpenTransactions() ([]mirror.Transaction, error) {
	open, err := r.Log().OpenTransactions()
	return transactions(open), err
}

func transactions(open []producer.Producer) (list []mirror.Transaction) {
	for _, p := range open {
		list = append(list, mirror.Transaction{ProducerID: p.ID, ProducerEpoch: p.Epoch, FirstOffset: p.TxnStart})
	}
	return list
}

// followDeletedTransactions applies the leader's log start before its records if that may end a mirrored transaction. Otherwise
// the producer's next marker would decide about records whose own marker the leader has skipped.
func (r *Replica) followDeletedTransactions(log *storage.Log, q FollowerAppend) error {
	o := log.Offsets()
	if len(q.Records) == 0 || !hasOpenTransaction(o) || o.FirstUnstable >= min(q.LogStart, r.mirroredEnd()) {
		return nil
	}
	if err := followOffsets(log, q.HighWatermark, q.LogStart); err != nil {
		return err
	}
	return log.CommitLogStart()
}

// AbortOpen appends an abort marker for each mirrored transaction that is still open, and returns those. The topic must have its
// cuts. Any leader may repeat the call, also once producers write. Errors: *NotLeaderError, *MirrorError, storage errors.
func (r *Replica) AbortOpen(epoch int32) (aborted []mirror.Transaction, err error) {
	err = r.writeAsMirror(epoch, mirror.State.HasCuts, func(log *storage.Log, m *mirrored) error {
		cut, ok := r.cutOf(m.topic.Cuts)
		if !ok {
			return nil
		}
		open, err := log.OpenTransactions()
		if err != nil {
			return err
		}
		for _, p := range open {
			if !isMirrored(log, p.TxnStart, cut) {
				continue
			}
			a := storage.Append{LeaderEpoch: epoch, Origin: producer.OriginCoordinator, Assign: true}
			if _, err := log.Append(abortMarker(&p, r.clock.Now().UnixMilli()), a); err != nil {
				return err
			}
			r.appended()
			r.Tell()
			aborted = append(aborted, transactions([]producer.Producer{p})...)
		}
		return nil
	})
	return aborted, err
}

// abortMarker keeps both epochs, as an administrator's abort does.
func abortMarker(p *producer.Producer, nowMs int64) []byte {
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.Transactional, o.Control = p.ID, p.Epoch, true, true
	b := batch.NewBuilder(o)
	end := records.EndTxn{CoordinatorEpoch: max(p.CoordinatorEpoch, 0)}
	b.Append(nowMs, end.ControlKey(), end.ControlValue(), nil)
	return b.Build()
}

// AbortedAtCut lists the transactions that were open at the cut, the oldest first, whichever leader aborts them. The epoch of one
// that is aborted is -1 once its producer has expired.
func (r *Replica) AbortedAtCut() ([]mirror.Transaction, error) {
	t, log := r.Mirror(), r.Log()
	if t == nil {
		return nil, nil
	}
	cut, ok := r.cutOf(t.Cuts)
	if !ok {
		return nil, nil
	}
	list, err := r.OpenTransactions() // first, so that one that is aborted meanwhile is found below
	if err != nil {
		return nil, err
	}
	if from := max(cut.Offset, log.LocalStart()); from < log.LogEnd() {
		aborted, err := log.AbortedTransactions(from, from+1)
		if err != nil {
			return nil, err
		}
		for _, a := range aborted {
			p, _ := log.Producer(a.ProducerID)
			list = append(list, mirror.Transaction{ProducerID: a.ProducerID, ProducerEpoch: p.Epoch, FirstOffset: a.FirstOffset})
		}
	}
	list = slices.DeleteFunc(list, func(x mirror.Transaction) bool { return x.FirstOffset >= cut.Offset })
	slices.SortFunc(list, func(a, b mirror.Transaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return slices.Compact(list), nil
}

// fewProducers is how many producers a mirror may gain before TrimProducers looks at them.
const fewProducers = 64

// TrimProducers expires a mirror's producers if their number has doubled since it last did. Open transactions never expire.
func (r *Replica) TrimProducers(now time.Time, afterMs int64) {
	m, log := r.mirror.Load(), r.Log()
	if m == nil {
		return
	}
	if int64(log.ProducerCount()) > 2*m.producers.Load()+fewProducers {
		log.ExpireProducers(now, afterMs)
		m.producers.Store(int64(log.ProducerCount()))
	}
}
