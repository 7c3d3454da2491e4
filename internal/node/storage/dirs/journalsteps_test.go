package dirs

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/journal"
)

// valuePrefix begins the value of each record in TestJournalSimulation.
const valuePrefix = "record number "

// drawSteps leaves out about half of the rarer kinds of step, so that the others meet more often.
func (s *simulation) drawSteps() []func() {
	common := []func(){s.append, s.append, s.append, s.append, s.append, s.runRound, s.runRound, s.create, s.checkpoint}
	steps := slices.Repeat(common, pick(s.dice, 3, 3, 10))
	for _, step := range []func(){
		s.truncate, s.restartLog, s.compact, s.trim, s.delete, s.recreate, s.move, s.syncNames, s.tick, s.syncApart,
		s.writeCheckpoints, s.fillDisks, s.burst,
	} {
		steps = append(steps, slices.Repeat([]func(){step}, pick(s.dice, 0, 0, 1, 3))...)
	}
	for _, step := range []func(){
		s.stopCleanly, s.rest, s.refuseWriteback, s.damageJournal, s.runOtherProgram, s.replaceFolder, s.liveBriefly,
		s.tidyAway, s.tidyAfterCrash, s.crashRepeatedly,
	} {
		if s.oneIn(3) {
			steps = append(steps, step)
		}
	}
	return steps
}

func (s *simulation) listLive() []*modelPartition {
	return slices.DeleteFunc(slices.Clone(s.parts), func(p *modelPartition) bool { return p.log == nil })
}

// pickLive returns nil if no partition has a log.
func (s *simulation) pickLive() *modelPartition {
	live := s.listLive()
	if len(live) == 0 {
		return nil
	}
	return pick(s.dice, live...)
}

// pickSettled is pickLive for the removal of records. The log of a move that comes back would still have them.
func (s *simulation) pickSettled() *modelPartition {
	p := s.pickLive()
	if p != nil && p.moved {
		s.syncNames()
	}
	if p == nil || p.moved || s.isBroken() {
		return nil
	}
	return p
}

// insist repeats a call that a full disk has refused, once there is space.
func (s *simulation) insist(call func() error) bool {
	if s.succeeded(call()) {
		return true
	}
	if s.isBroken() {
		return false
	}
	s.freeSpace()
	return s.succeeded(call())
}

func (s *simulation) create() {
	if p := pick(s.dice, s.parts...); p.log == nil {
		s.createLog(p, uuid.Random(s.dice))
	}
}

func (s *simulation) createLog(p *modelPartition, id uuid.UUID) {
	dir := pick(s.dice, "/a", "/a", "/b")
	if p.mayComeBack { // two logs of one name are a matter for Settle
		dir = p.dir
	}
	s.note("create", p.name, dir)
	p.id, p.dir = id, dir
	var log *storage.Log
	if s.insist(func() (err error) {
		log, _, err = s.set.Create(p.name, id, s.set.ByPath(dir).ID, false)
		return err
	}) {
		log.Start(s.config, nil)
		p.log = log
	}
}

func (s *simulation) delete() {
	if p := s.pickSettled(); p != nil {
		s.deleteLog(p)
	}
}

func (s *simulation) deleteLog(p *modelPartition) bool {
	s.note("delete", p.name)
	s.freeSpace() // a removal in place is not atomic
	p.forget()
	p.mayComeBack = true
	return s.succeeded(s.set.Delete(p.name, false))
}

func (s *simulation) recreate() {
	p := s.pickSettled()
	if p == nil {
		return
	}
	id := uuid.Random(s.dice)
	if s.oneIn(2) {
		s.note("same id")
		id = p.id
	}
	if s.deleteLog(p) {
		s.createLog(p, id)
	}
}

// liveBriefly ends the life of a log before a checkpoint has seen it.
func (s *simulation) liveBriefly() {
	p := s.pickSettled()
	if p == nil || !s.deleteLog(p) {
		return
	}
	for range 2 {
		if s.oneIn(4) {
			s.fillDisks()
		}
		s.createLog(p, uuid.Random(s.dice))
		if s.isBroken() || !s.appendTo(p, false) {
			return
		}
		if s.oneIn(2) && !s.succeeded(p.log.Flush(-1)) {
			return
		}
		if s.oneIn(3) || !s.deleteLog(p) {
			break
		}
	}
	if s.oneIn(2) {
		s.arm(s.dice.IntN(12))
		s.syncNames()
	}
	s.observe()
	s.dead = true
}

// crashRepeatedly ends several runs while their journals still hold the copies of an earlier one.
func (s *simulation) crashRepeatedly() {
	s.burst()
	for round := 0; round < 4 && !s.isBroken(); round++ {
		s.observe()
		pick(s.dice, s.kill, s.cutPower, s.cutPower)()
		s.note("crash before the sync")
		s.restart(excuses{})
		if s.oneIn(2) {
			s.arm(s.dice.IntN(12))
		}
		for steps := s.dice.IntN(4); steps > 0 && !s.isBroken(); steps-- {
			pick(s.dice, s.truncate, s.recreate, s.move, s.compact, s.trim, s.burst, s.checkpoint, s.checkpoint)()
			s.observe()
		}
	}
}

func (s *simulation) syncNames() {
	s.note("sync names")
	s.set.SyncNames()
	if s.isBroken() || s.volumes != nil {
		return
	}
	for _, p := range s.parts {
		p.mayComeBack, p.moved = false, false
	}
}

func (s *simulation) append() {
	if p := s.pickLive(); p != nil {
		s.appendTo(p, !s.oneIn(4))
	}
}

func (s *simulation) appendTo(p *modelPartition, deferSync bool) bool {
	size := s.dice.IntN(pick(s.dice, 50, 50, 400, 1500))
	if s.seed%4 == 1 { // then old bytes can follow new ones without a seam
		size = 100
	}
	if s.seed%16 == 0 && s.oneIn(20) {
		size = 260 << 10 // too much for the journal
	}
	if s.oneIn(8) {
		p.epoch++
	}
	end := p.log.LogEnd()
	s.note("append", p.name, end, size, deferSync)
	raw := s.buildBatch(end, p.epoch, size)
	p.records = append(p.records, modelRecord{offset: end, raw: raw})
	_, err := p.log.Append(raw, storage.Append{LeaderEpoch: p.epoch, TxnVersion: -1, DeferSync: deferSync})
	if !s.isBroken() && p.log.LogEnd() == end {
		p.records = p.records[:len(p.records)-1]
	}
	return s.succeeded(err)
}

func (s *simulation) buildBatch(offset int64, epoch int32, size int) []byte {
	builder := batch.NewBuilder(batch.NewOptions())
	value := fmt.Appendf(nil, "%s%06d%s", valuePrefix, s.serial, bytes.Repeat([]byte{byte(s.serial) | 1}, size))
	builder.Append(s.clock.Now().UnixMilli(), nil, value, nil)
	raw := builder.Build()
	b, _, err := batch.Next(raw)
	s.require(err)
	b.SetBaseOffset(offset)
	b.SetLeaderEpoch(epoch)
	return raw
}

func (s *simulation) runRound() {
	s.overlaps = s.oneIn(3)
	s.syncLogs(slices.DeleteFunc(s.listLive(), func(*modelPartition) bool { return s.oneIn(5) }))
	s.overlaps = false
}

// syncLogs does what partition.SyncAll does.
func (s *simulation) syncLogs(parts []*modelPartition) {
	s.note("round")
	ends := map[*storage.Log]int64{}
	for _, p := range parts {
		if p.log.AwaitsFlush() {
			ends[p.log] = p.log.LogEnd()
		}
	}
	s.syncTogether(parts)
	s.overlaps = false
	for _, p := range parts {
		end, waits := ends[p.log]
		switch {
		case !waits:
		case p.log.CommitLimit() >= end:
			s.note("journaled", p.name, end)
		case s.succeeded(p.log.SyncApart(end)):
			s.note("declined", p.name, end)
			if p.log.CommitLimit() < end {
				s.fail("%s is synced, but its commit limit has not risen", p.name)
			}
		}
	}
}

func (s *simulation) syncTogether(parts []*modelPartition) {
	for _, d := range s.set.Dirs() {
		var logs []*storage.Log
		for _, p := range parts {
			if p.log == nil || p.log.ChooseJournal() != d.journal.Load() {
				continue
			}
			if isInPlace := p.log.ClaimInPlace(len(parts) > 1); isInPlace {
				s.note("in place", p.name)
			} else {
				logs = append(logs, p.log)
			}
		}
		turn := pick(s.dice, journal.FirstTry, journal.Retry)
		if postponed := storage.SyncTogether(d.journal.Load(), logs, turn); slices.Contains(postponed, true) {
			s.note("postponed")
		}
	}
}

// burst fills a small journal. It calls nothing that a checkpoint blocks.
func (s *simulation) burst() {
	for range 8 {
		if p := s.pickLive(); p != nil && !s.isBroken() && s.appendTo(p, true) {
			s.syncTogether([]*modelPartition{p})
		}
	}
}

func (s *simulation) syncApart() {
	if p := s.pickLive(); p != nil {
		s.note("sync apart", p.name)
		s.succeeded(p.log.SyncApart(p.log.LogEnd()))
	}
}

// overlap works while a round or a checkpoint syncs a file. A round that waited for a checkpoint would hang here.
func (s *simulation) overlap(syncing string) {
	p := s.pickLive()
	isStoring := strings.Contains(syncing, checkpoint.RecoveryPointFile)
	if p == nil || !isJournal(syncing) && !isStoring && !strings.HasSuffix(syncing, ".log") {
		return
	}
	s.note("overlap", syncing)
	s.overlaps = false
	defer func() { s.overlaps = true }()
	isFlushing := !isJournal(syncing) && strings.Contains(syncing, p.name.String())
	switch {
	case isStoring:
		s.burst()
	case isFlushing:
		s.syncTogether(s.listLive())
	case !p.moved && s.oneIn(6):
		s.deleteLog(p)
	case isJournal(syncing):
		s.appendTo(p, true)
	case !p.moved && s.oneIn(4):
		s.truncateLog(p)
	default:
		for range pick(s.dice, 1, 6) { // so many can get ahead of the checkpoint
			s.appendTo(p, true)
			s.syncTogether(s.listLive())
			if s.isBroken() {
				break
			}
		}
	}
	s.observe()
}

func (s *simulation) checkpoint() {
	s.clock.Advance(pick(s.dice, time.Second, time.Second, s.longPause))
	if s.oneIn(12) {
		s.clock.Advance(checkpointAge)
	}
	s.overlaps = s.oneIn(2)
	s.checkpointAll()
	s.overlaps = false
}

func (s *simulation) checkpointAll() {
	s.note("checkpoint")
	for _, d := range s.set.Dirs() {
		select {
		case <-d.JournalFilled():
			s.note("wrapped")
		default:
		}
		d.CheckpointJournal(context.Background())
		s.succeeded(s.set.Failure(d))
	}
}

// rest leaves the node quiet. The journal must then lose all records, and take new ones afterwards.
func (s *simulation) rest() {
	const pause = checkpointAge / 6
	s.freeSpace()
	for waited := time.Duration(0); waited < 2*checkpointAge && !s.isBroken(); waited += pause {
		s.clock.Advance(pause)
		s.checkpointAll()
	}
	if s.isBroken() {
		return
	}
	paths, content := s.readJournals()
	for _, path := range paths {
		if bytes.Contains(content[path], []byte(valuePrefix)) {
			s.fail("%s still holds records after %v", path, 2*checkpointAge)
		}
	}
	s.note("erased")
	p := s.pickLive()
	if p == nil || !s.appendTo(p, true) || !s.succeeded(p.log.SyncApart(p.log.LogEnd())) {
		return
	}
	if !s.appendTo(p, true) || len(p.records[len(p.records)-1].raw) > 200 {
		return
	}
	s.syncTogether([]*modelPartition{p})
	if !s.isBroken() && p.log.AwaitsFlush() {
		s.fail("an empty journal has declined a small record of %s", p.name)
	}
}

func (s *simulation) tick() {
	s.note("tick")
	s.clock.Advance(pick(s.dice, time.Second, time.Minute))
	for _, p := range s.listLive() {
		s.succeeded(p.log.Tick(s.clock.Now()))
	}
	s.set.Tick(s.clock.Now())
}

func (s *simulation) writeCheckpoints() {
	s.note("write checkpoints")
	s.succeeded(pick(s.dice, s.set.WriteRecoveryPoints, s.set.WriteHighWatermarks)())
}

func (s *simulation) stopCleanly() {
	s.note("clean stop")
	s.freeSpace()
	if !s.succeeded(s.set.Close(int64(s.serial))) {
		s.dead, s.mustVouch = true, false // the journal may be gone already
		return
	}
	if paths, _ := s.readJournals(); len(paths) > 0 {
		s.fail("a clean stop has left %v", paths)
	}
	if slices.Contains(append(s.ls("/a"), s.ls("/b")...), journal.GuardFolder) {
		s.fail("a clean stop has left a guard")
	}
	s.observe()
	s.mustVouch = false
	pick(s.dice, s.kill, s.cutPower)()
	s.restart(excuses{})
}

func (s *simulation) truncate() {
	if p := s.pickSettled(); p != nil {
		s.truncateLog(p)
	}
}

func (s *simulation) truncateLog(p *modelPartition) {
	to := max(p.committed, p.log.LogEnd()-1-s.dice.Int64N(6))
	s.note("truncate", p.name, to)
	s.cutLog(p, to, to, func() error { return p.log.DropFrom(to) })
}

func (s *simulation) restartLog() {
	p := s.pickSettled()
	if p == nil {
		return
	}
	at := pick(s.dice, p.committed, p.log.LogEnd()+s.dice.Int64N(3))
	s.note("restart log", p.name, at)
	s.freeSpace()
	s.cutLog(p, 0, at, func() error { return p.log.RestartAt(at) })
	p.committed = at
}

// cutLog runs a call that removes the records from an offset on, and leaves the log with a new end.
func (s *simulation) cutLog(p *modelPartition, from, end int64, cut func() error) {
	finish := p.beginRemoval(func(offset int64) bool { return offset >= from })
	if !s.insist(cut) {
		s.mustVouch = false // the recovery point may still be above the end
		return
	}
	finish()
	p.acked = min(p.acked, end)
}

// commit raises the high watermark as far as the records are durable.
func (s *simulation) commit(p *modelPartition) {
	p.committed = p.log.SetHighWatermark(p.log.CommitLimit())
}

func (s *simulation) trim() {
	p := s.pickSettled()
	if p == nil {
		return
	}
	s.commit(p)
	start := s.dice.Int64N(p.committed + 1)
	s.note("trim", p.name, start)
	finish := p.beginRemoval(func(offset int64) bool { return offset < start })
	if !s.insist(func() error {
		_, err := p.log.SetLogStart(start)
		return err
	}) {
		return
	}
	finish()
	_, err := p.log.Retain(s.clock.Now())
	s.succeeded(err)
}

// compact replaces the last closed segments by one that has some of their records.
func (s *simulation) compact() {
	p := s.pickSettled()
	if p == nil {
		return
	}
	s.freeSpace()
	if !s.succeeded(p.log.Roll()) || !s.succeeded(p.log.Flush(-1)) || !s.succeeded(s.set.WriteRecoveryPoints()) {
		return
	}
	s.commit(p)
	run, err := p.log.BeginCompaction()
	s.require(err)
	old := run.Segments()
	old = old[max(0, len(old)-1-s.dice.IntN(3)):]
	if len(old) == 0 || len(p.records) == 0 {
		return
	}
	base := old[0].BaseOffset()
	s.note("compact", p.name, base, len(old))
	with, err := run.Create(base)
	if !s.succeeded(err) {
		return
	}
	dropped := map[int64]bool{}
	for i, r := range p.records {
		dropped[r.offset] = r.offset >= base && i < len(p.records)-1 && s.oneIn(2)
		if r.offset < base || dropped[r.offset] {
			continue
		}
		if _, err := with.Append(r.raw, r.offset); !s.succeeded(err) {
			return
		}
	}
	finish := p.beginRemoval(func(offset int64) bool { return dropped[offset] })
	if s.succeeded(run.Replace(old, with, s.clock.Now().UnixMilli())) {
		s.note("compacted")
		finish()
	}
}

// move copies a log to the other directory, as package replication does.
func (s *simulation) move() {
	p := s.pickSettled()
	if p == nil || p.mayComeBack || len(p.records) == 0 {
		return
	}
	s.freeSpace()
	if p.log.IsNew() { // if it came back without its topic id, the operator would have to choose
		s.syncNames()
	}
	if s.isBroken() {
		return
	}
	target := map[string]string{"/a": "/b", "/b": "/a"}[p.dir]
	s.note("move", p.name, target)
	future, _, err := s.set.Create(p.name, p.id, s.set.ByPath(target).ID, true)
	if !s.succeeded(err) {
		return
	}
	future.Start(s.config, nil)
	if !s.succeeded(future.RestartAt(p.log.LogStart())) {
		return
	}
	for _, r := range p.records {
		_, err := future.Append(r.raw, storage.Append{LeaderEpoch: p.epoch, TxnVersion: -1, DeferSync: !s.oneIn(8)})
		if !s.succeeded(err) {
			return
		}
	}
	if !s.succeeded(future.Flush(-1)) || !s.succeeded(future.Inherit(p.log)) {
		return
	}
	p.moved = true
	if s.succeeded(s.set.Promote(p.name, future)) {
		s.note("moved")
		p.log, p.dir, p.promoted = future, target, true
	}
}
