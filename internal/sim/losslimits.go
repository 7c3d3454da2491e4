package sim

import (
	"slices"

	"weir/internal/coordinator/txn"
	"weir/internal/protocol/batch"
)

// The limits of docs/internals/lost-tails.md. A run ends when it has met one and a promise is broken.
var (
	ambiguousCommit = allowance{name: "a commit before version 2 is dated after the loss that followed it", perSeed: 0.0002}
	commitAhead     = allowance{name: "an offset is dated after the loss that followed it", perSeed: 0.0002}
	flushedRestore  = allowance{name: "a flushed log is restored and fences no producer", perSeed: 0.0002}
	tornCommit      = allowance{name: "a commit before version 2 is aborted although nothing was lost", perSeed: 0.0005}
)

// excuseFlushedRestore ends the run if a wipe or rollback has taken flushed records since a transaction began.
func (w *World) excuseFlushedRestore(began moment) {
	if w.set.Flushed && w.count.Wipes+w.count.Rollbacks > 0 && w.check.lostSince(began) {
		w.endChecks(flushedRestore)
	}
}

// preparedCommit is where and when the last PrepareCommit of a producer id was committed.
type preparedCommit struct {
	epoch    int32
	at       moment
	complete bool
}

// learnState takes a batch of __transaction_state that is committed now.
func (o *outcomes) learnState(b batch.Batch) {
	for r, err := range b.Records(nil) {
		o.w.must(err)
		stored, _, err := txn.ParseRecord(r.Key, r.Value)
		o.w.must(err)
		switch x, meta := stored.Txn, &o.w.check.meta; {
		case x == nil:
		case x.Status == txn.PrepareCommit:
			o.prepared[x.ProducerID] = preparedCommit{epoch: b.LeaderEpoch(), at: moment(meta.next - 1)}
			o.interrupted = o.interrupted || b.LeaderEpoch() < meta.image.Losses(o.w.states).Last().Epoch
		case x.Status == txn.CompleteCommit:
			p := o.prepared[x.ProducerID]
			p.complete = true
			o.prepared[x.ProducerID] = p
		}
	}
}

func (o *outcomes) noteUncleanElection() {
	for _, p := range o.prepared {
		o.interrupted = o.interrupted || !p.complete
	}
}

// excuseTornCommit ends the run if a coordinator may have aborted a commit, because it could not tell that nothing was lost.
func (o *outcomes) excuseTornCommit() {
	if o.interrupted && o.w.set.TxnVersion < 2 && o.w.check.meta.image.LostBelow() > 0 {
		o.w.endChecks(tornCommit)
	}
}

// resumesCommit reports whether a producer's commit marker was decided before a loss, which a wrong clock may have hidden.
func (o *outcomes) resumesCommit(pid int64) bool {
	w := o.w
	p, prepared := o.prepared[pid]
	states := w.check.byID[w.states]
	return w.set.TxnVersion < 2 && w.count.ClockSteps > 0 && prepared && (p.epoch < states.unclean || w.check.byID[w.output].lostSince(p.at))
}

// isDatedAhead reports whether a wrong clock has made the commit of an offset look newer than a loss that followed it.
func (o *offsets) isDatedAhead(k offsetKey, offset int64) bool {
	t := o.input(k)
	for _, stored := range o.w.check.meta.image.Losses(t.id) {
		ahead := func(c *offsetCommit) bool {
			return c.offset >= offset && c.epoch < stored.Epoch && c.wallMs > stored.TimeMs
		}
		if o.w.count.ClockSteps > 0 && slices.ContainsFunc(o.commits[k], ahead) {
			return true
		}
	}
	return false
}
