package sim

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// deleteSometimes deletes records up to recent offsets, which often lie inside a batch or beyond a follower's log.
func (w *World) deleteSometimes() {
	if w.healed {
		return
	}
	w.after(w.between(30, 200), w.deleteSometimes)
	t := w.check.parts[1+w.dice.IntN(len(w.check.parts)-1)] // the first partition keeps all its records
	kept := 6
	if w.set.coordinated() { // the group reads on, so some records go before, some during and some after their delivery
		t, kept = w.check.parts[1], 40
	}
	if to, _ := w.leaderOf(t.id); to > 0 {
		w.deleteRecords(t, to, max(t.end()-int64(w.dice.IntN(kept)), 0), func(error) {})
	}
}

func (w *World) deleteRecords(t *truth, leader int32, before int64, then func(error)) {
	req := kmsg.NewPtrDeleteRecordsRequest()
	req.Version, req.TimeoutMillis = req.MaxVersion(), 2*patientMs
	req.Topics = []kmsg.DeleteRecordsRequestTopic{{
		Topic:      t.topic,
		Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: t.id.Partition, Offset: before}},
	}}
	t.deleted = max(t.deleted, before)
	w.count.Deletions++
	w.logger.Info("- deleting", "partition", t.name, "before", before, "leader", leader)
	w.request(laneKey{-2, leader, deleteKind}, req, func(a answer, err error) {
		if err == nil {
			err = kerr.ErrorForCode(a.res.(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0].ErrorCode)
		}
		then(err)
	})
}

// deleteWhileIdle requires a deletion to reach all replicas although no append wakes their fetches.
func (w *World) deleteWhileIdle() {
	t, done := w.check.parts[0], false
	before, was := t.end(), t.newest
	w.deleteRecords(t, was.Leader, before, func(err error) {
		done = true
		if err != nil {
			if t.newest == was {
				w.fail("%s: DeleteRecords fails in a healthy, idle cluster: %v", t.name, err)
			}
			return
		}
		for _, id := range t.newest.ISR {
			if log := w.node(id).logOf(t); log != nil && log.LogStart() < before {
				w.fail("%s: DeleteRecords before %d succeeded, but node %d starts at %d", t.name, before, id, log.LogStart())
			}
		}
	})
	w.run(w.clock.Now().Add(2*time.Second), func() bool { return done })
}

// pastDeletions returns the offset at which a consumer continues that has fallen behind the log start.
func (t *truth) pastDeletions() int64 { return min(t.deleted, t.end()) }
