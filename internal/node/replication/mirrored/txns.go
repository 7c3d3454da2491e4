package mirrored

import (
	"cmp"
	"slices"
	"time"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
)

// OpenTransactions lists the transactions that have no marker in the log, the oldest first. The list is committed if
// Progress is Settled.
func (m Mirror) OpenTransactions() ([]mirror.Transaction, error) {
	open, err := m.replica.Log().Producers().OpenTransactions()
	return transactions(open), err
}

func transactions(open []producer.Producer) (list []mirror.Transaction) {
	for _, p := range open {
		list = append(list, mirror.Transaction{ProducerID: p.ID, ProducerEpoch: p.Epoch, FirstOffset: p.TxnStart})
	}
	return list
}

// AbortOpen appends an abort marker for each mirrored transaction that is still open, and returns those. The topic must have its
// cuts. Any leader may repeat the call, also once producers write. Errors: *partition.NotLeaderError, *StateError, storage errors.
func (m Mirror) AbortOpen(epoch int32) (aborted []mirror.Transaction, err error) {
	err = m.write(epoch, mirror.State.HasCuts, func(log *storage.Log, m Mirror) error {
		cut, ok := m.cutOf(m.topic.Cuts)
		if !ok {
			return nil
		}
		open, err := log.Producers().OpenTransactions()
		if err != nil {
			return err
		}
		for _, p := range open {
			if !isMirrored(log, p.TxnStart, cut) {
				continue
			}
			a := storage.Append{LeaderEpoch: epoch, Origin: producer.OriginCoordinator, Assign: true}
			if _, err := log.Append(abortMarker(&p, m.replica.Now().UnixMilli()), a); err != nil {
				return err
			}
			m.replica.NoteAppended()
			m.replica.StartSyncAndNotify()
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
func (m Mirror) AbortedAtCut() ([]mirror.Transaction, error) {
	t, log := m.topic, m.replica.Log()
	if t == nil {
		return nil, nil
	}
	cut, ok := m.cutOf(t.Cuts)
	if !ok {
		return nil, nil
	}
	list, err := m.OpenTransactions() // first, so that one that is aborted meanwhile is found below
	if err != nil {
		return nil, err
	}
	if from := max(cut.Offset, log.LocalStart()); from < log.LogEnd() {
		aborted, err := log.Local().AbortedTransactions(from, from+1)
		if err != nil {
			return nil, err
		}
		for _, a := range aborted {
			p, _ := log.Producers().Get(a.ProducerID)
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
func (m Mirror) TrimProducers(now time.Time, afterMs int64) {
	log := m.replica.Log()
	if m.topic == nil {
		return
	}
	if int64(log.Producers().Count()) > 2*m.producers.Load()+fewProducers {
		log.Producers().Expire(now, afterMs)
		m.producers.Store(int64(log.Producers().Count()))
	}
}
