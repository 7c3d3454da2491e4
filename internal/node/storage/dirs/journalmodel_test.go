package dirs

import (
	"bytes"
	"math"
	"slices"
	"strings"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// modelPartition is what TestJournalSimulation knows of a partition.
type modelPartition struct {
	name checkpoint.TopicPartition
	log  *storage.Log // nil if it has none, or the node is down
	dir  string       // of its last log
	id   uuid.UUID    // zero while it is deleted

	records   []modelRecord // all that the log may hold, in order
	acked     int64         // the records below must survive
	committed int64         // nothing below is truncated
	epoch     int32

	// unsettled has the records that a start has not found. If their removal is not synced, a power cut may bring them
	// back, until a record from settledAt on is acknowledged.
	unsettled []modelRecord
	settledAt int64
	hasGap    bool // a recovery has kept one, which later starts report again
	promoted  bool // its open files have the names of a move's copy

	// deleted has the records of the logs that were deleted. Those may come back until the names are synced.
	deleted     []modelRecord
	mayComeBack bool
	moved       bool // likewise, the log may come back in its old directory
}

// modelRecord is a batch of one record.
type modelRecord struct {
	offset  int64
	raw     []byte
	leaving bool // its removal has begun
}

// excuses says what a start need not find.
type excuses struct {
	lossIn       string // the logs below this path may have lost their ends
	otherProgram bool   // this is the start of that program
	distrusted   bool   // it has run since, or the journal is damaged
}

// observe takes everything below CommitLimit as acknowledged.
func (s *simulation) observe() {
	for _, p := range s.parts {
		if p.log != nil && !s.dead {
			p.acked = max(p.acked, p.log.CommitLimit())
		}
		settles := func(r modelRecord) bool { return r.offset >= p.settledAt && r.offset < p.acked && !r.leaving }
		if slices.ContainsFunc(p.records, settles) {
			p.unsettled = nil
		}
	}
}

// beginRemoval lets records go. The function that it returns says that they must not come back.
func (p *modelPartition) beginRemoval(goes func(offset int64) bool) (finish func()) {
	for i := range p.records {
		p.records[i].leaving = p.records[i].leaving || goes(p.records[i].offset)
	}
	return func() {
		p.records = slices.DeleteFunc(p.records, func(r modelRecord) bool { return goes(r.offset) })
	}
}

// checkStart compares the logs with the model, and then makes the model agree with them.
func (s *simulation) checkStart(e excuses) {
	fuse := s.fuse
	s.fuse = 0
	var ids []uuid.UUID
	for _, d := range s.set.Dirs() {
		ids = append(ids, d.ID)
	}
	vouches := s.set.WasFlushed(simEpoch, ids)
	for _, p := range s.parts {
		dir := p.dir
		lost := s.checkPartition(p)
		switch {
		case lost < 0:
		case e.lossIn == "" || !strings.HasPrefix(dir, e.lossIn):
			s.fail("%s has lost the acknowledged offset %d", p.name, lost)
		case vouches:
			s.fail("%s has lost offset %d, but the directories vouch for it", p.name, lost)
		default:
			s.note("lost and not vouched")
		}
	}
	switch {
	case vouches && e.distrusted:
		s.fail("the directories vouch for their logs, although a journal is outdated or damaged")
	case vouches:
		s.note("vouched")
	case s.mustVouch:
		s.fail("the directories do not vouch for their logs, although nothing is lost")
	}
	s.fuse = fuse
}

// checkPartition returns the first acknowledged offset that is lost, or -1.
func (s *simulation) checkPartition(p *modelPartition) (lost int64) {
	log, dir := s.set.Log(p.name)
	var found []modelRecord
	if log != nil {
		found = s.readLog(log)
	}
	isOld := log != nil && (p.id.IsZero() || !log.TopicID().IsZero() && log.TopicID() != p.id ||
		len(found) > 0 && holds(p.deleted, found[0]))
	if isOld && !p.mayComeBack {
		s.fail("%s was deleted and is back", p.name)
	}
	// A replay may have recreated only a part of the old log.
	if isOld || p.moved || p.mayComeBack && log != nil && len(found) == 0 {
		s.mustVouch = false
	}
	if isOld {
		log, found = nil, nil
	}
	cameBack := false
	for _, r := range found {
		cameBack = cameBack || holds(p.unsettled, r)
		if !holds(p.records, r) && !holds(p.unsettled, r) {
			s.fail("%s has a record at offset %d that was removed, or never appended", p.name, r.offset)
		}
	}
	lost = -1
	for _, r := range slices.Backward(p.records) {
		switch {
		case holds(found, r):
		case r.leaving:
			p.unsettled = append(p.unsettled, r)
		case r.offset >= p.acked && s.wasUnlisted(p.name, dir): // recovery keeps such a log's gaps, and reports them
			p.hasGap = p.hasGap || log != nil && r.offset < log.LogEnd()
		case !cameBack && len(found) > 0 && r.offset < found[len(found)-1].offset:
			s.fail("%s lacks offset %d, but has later ones", p.name, r.offset)
		case r.offset < p.acked:
			lost = r.offset
		}
	}
	s.mustVouch = s.mustVouch && !p.hasGap
	if log == nil {
		p.forget()
		return lost
	}
	p.log, p.dir, p.records, p.settledAt, p.promoted = log, dir.Path, found, log.LogEnd(), false
	p.acked = min(p.acked, log.LogEnd())
	p.committed = max(min(p.committed, log.LogEnd()), log.LogStart(), log.LocalStart())
	return lost
}

// wasUnlisted reports whether this start has found no recovery point of a log.
func (s *simulation) wasUnlisted(name checkpoint.TopicPartition, dir *Dir) bool {
	return slices.ContainsFunc(s.set.loads, func(l *loading) bool {
		_, listed := l.recovery[name]
		return l.dir == dir && !listed
	})
}

func (p *modelPartition) forget() {
	p.deleted = slices.Concat(p.deleted, p.records, p.unsettled)
	p.unsettled, p.hasGap = nil, false
	p.log, p.id, p.records, p.acked, p.committed = nil, uuid.Zero, nil, 0, 0
}

func holds(records []modelRecord, r modelRecord) bool {
	return slices.ContainsFunc(records, func(have modelRecord) bool {
		return have.offset == r.offset && bytes.Equal(have.raw, r.raw)
	})
}

// readLog also checks the log's leader epochs against its batches.
func (s *simulation) readLog(log *storage.Log) (found []modelRecord) {
	for next := max(log.LogStart(), log.LocalStart()); next < log.LogEnd(); {
		read, err := log.Read(next, math.MaxInt32, log.LogEnd(), true)
		s.require(err)
		var raw []byte
		for _, region := range read.Regions {
			raw, err = region.AppendTo(raw)
			s.require(err)
		}
		read.Release()
		if len(raw) == 0 {
			break
		}
		for len(raw) > 0 {
			b, rest, err := batch.Next(raw)
			s.require(err)
			s.checkEpoch(log, b)
			found = append(found, modelRecord{offset: b.BaseOffset(), raw: raw[:len(raw)-len(rest)]})
			next, raw = b.NextOffset(), rest
		}
	}
	return found
}

func (s *simulation) checkEpoch(log *storage.Log, b batch.Batch) {
	epoch := int32(-1)
	for _, e := range log.Epochs() {
		if e.StartOffset <= b.BaseOffset() {
			epoch = e.Epoch
		}
	}
	if epoch != b.LeaderEpoch() {
		s.fail("%s: offset %d has epoch %d, against %v", log.Dir(), b.BaseOffset(), b.LeaderEpoch(), log.Epochs())
	}
}
