package storage

import (
	"weir/internal/protocol/batch"
	"weir/internal/storage/segment"
)

// killEvidence lets recovery keep more of a log whose process died while the machine ran on (Evidence.Intact). No write
// was lost then. So a gap between segments is left to the audit, and a wrong CRC before the last writes to the repair.
//
// Recovery cuts nothing while it relies on this. If the files contradict it, recovery starts over without it.
type killEvidence struct {
	whole map[int64]int64 // by base offset; see segment.Known

	damage        error // of a batch that was kept
	transactional bool
}

func contradictsKill(err error) bool {
	_, damaged := corruptFile(err)
	return damaged
}

// gatherKillEvidence reads the indexes before recovery extends them. They show a log file that has become shorter.
func (ld *loader) gatherKillEvidence() error {
	ld.kill = &killEvidence{whole: map[int64]int64{}}
	for _, s := range ld.segments[ld.firstUnsafe():] {
		if err := s.SanityCheck(true); err != nil {
			return err
		}
		whole, err := s.LastIndexed()
		if err != nil {
			return err
		}
		ld.kill.whole[s.BaseOffset()] = whole
	}
	return nil
}

// tolerateDamage keeps a damaged batch out of the producer state. It fails if the log also has transactions, whose
// index could not be rebuilt.
func (r *replay) tolerateDamage(e segment.Entry) error {
	kill, ps := r.ld.kill, &r.ld.l.producers
	b, isBatch := e.Batch() // a message of an old format has no producer
	kill.transactional = kill.transactional || isBatch && (b.IsTransactional() || b.IsControl())
	if e.Pos < r.whole && !e.CheckCRC() {
		kill.damage = &segment.CorruptError{File: r.segment.LogPath(), Pos: e.Pos, Reason: "the CRC is wrong"}
		cause := ps.health.segmentError(ps.dir.Path(), "load producers", r.segment, r.next, kill.damage)
		if isBatch && b.ProducerID() != batch.NoProducerID && !ps.state.Suspended() {
			ps.suspendLocked(r.next, cause)
		}
	}
	if kill.transactional {
		return kill.damage
	}
	return nil
}

// confirmKill ends the recovery of segment i, which has reached offset end or failed with err.
func (ld *loader) confirmKill(i int, end int64, err error) error {
	file, isLast := ld.segments[i].LogPath(), i+1 == len(ld.segments)
	switch {
	case err != nil:
		return err
	case isLast && end < ld.past.RecoveryPoint:
		return &segment.CorruptError{File: file, Reason: "it ends below the recovery point"}
	case !isLast && end > ld.segments[i+1].BaseOffset():
		return &segment.CorruptError{File: file, Reason: "it reaches into the next segment"}
	}
	ld.producersAt = end
	ld.l.flusher.unsyncedNames = true // the process may have died before it synced them
	return nil
}
