package replication

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"weir/internal/common/base/notice"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/fitness"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/audit"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/dirs"
)

// This file gives package fitness the reasons that a replica's files show, and carries out its verdicts.

// enforce carries out the verdict on a replica, and returns why it must stay offline, or nil.
func (b *workBatch) enforce(img *image.Image, p *placement) error {
	b.m.ledger.add(p.key(), p.topic.Name)
	s := b.examine(img, p)
	if a := s.verdict.Action; a != fitness.Close && a != fitness.SetAside && b.logIsGone(p) {
		adopted, err := b.m.moves.adoptCopy(p.name())
		if err != nil {
			return err
		}
		if adopted {
			s = b.examine(img, p)
		}
	}
	if s.reasons.Has(fitness.LacksPrefix) {
		b.m.ledger.retryLater(p.key()) // the verdict also depends on fetches, uploads, free space and other brokers
		if err := b.reconcilePrefix(p, s.replica); err != nil {
			return err
		}
		s = b.m.ledger.get(p.key())
	}
	switch s.verdict.Action {
	case fitness.Close:
		return s.explain()
	case fitness.SetAside:
		return b.setAside(p, s)
	case fitness.AcceptLoss:
		return b.repairOrAccept(img, p, s)
	}
	return nil
}

// reconcilePrefix notes whether a follower can get its oldest records back. It gives them up if its leader has, or if
// they are in remote storage now. r is nil while the replica is closed.
func (b *workBatch) reconcilePrefix(p *placement, r *partition.Replica) error {
	log, _ := b.o.Dirs.Log(p.name())
	if log == nil {
		return nil // its directory has just failed
	}
	_, _, roomErr := b.m.refills.findRoom(p.key(), p.name(), log.Dir())
	s := b.m.ledger.update(p.key(), func(s *state) {
		s.hasRoom = roomErr == nil
		if s.prefixHolder != nil && *s.prefixHolder != p.part.Leader {
			s.prefixHolder = nil // it may return without its prefix
		}
	})
	if roomErr == nil {
		b.m.refills.endWait(p.name())
	} else if s.prefixHolder != nil && !errors.Is(roomErr, errSizeUnknown) {
		b.m.refills.reportWait(p.name(), fmt.Errorf("the replica lacks its oldest segments; %w", roomErr))
	}
	if r == nil || r.Status().Leader != p.part.Leader {
		return nil
	}
	leaderStart, known := r.LeaderLogStart()
	if !known {
		return nil
	}
	if log.Prefix().CopiedFrom(leaderStart) < log.LocalStart() {
		b.m.ledger.update(p.key(), func(s *state) { s.prefixHolder = new(p.part.Leader) })
		return nil
	}
	if err := log.AcceptLoss(); err != nil {
		return err
	}
	b.forgetLoss(p)
	return nil
}

// findHealthy returns a replica that is open and leaves enforce nothing to do, or nil. It spares a failover most lookups.
func (b *workBatch) findHealthy(img *image.Image, p *placement) *partition.Replica {
	s := b.m.ledger.get(p.key())
	if s.replica == nil || s.reasons != 0 || b.o.Remote == nil && tiered(img, p.topic.Name) ||
		s.replica.Log().Audit(p.part.LeaderEpoch).Damage != nil {
		return nil
	}
	return s.replica
}

// explain says why a replica is closed.
func (s *state) explain() error {
	switch {
	case s.reasons.Has(fitness.Recovering):
		return ErrRecovering
	case s.reasons.Has(fitness.Tiered):
		return errors.New("the topic uses tiered storage (remote.storage.enable), which is not configured on this broker: " +
			"the replica is left untouched; configure it, or reassign the replica")
	case s.reasons.Has(fitness.Broken):
		return fmt.Errorf("%w; offline until the broker restarts", s.cause)
	}
	return fmt.Errorf("%w; the partition is fetched again once another replica leads (see docs/operate/recovery.md)", s.cause)
}

func tiered(img *image.Image, topic string) bool {
	return config.Tiered(img.Configs(image.ResourceTopic, topic))
}

// examine updates the reasons that the image and the files show. Damage stays a reason until it is set aside or accepted.
func (b *workBatch) examine(img *image.Image, p *placement) state {
	found, cause := b.findReason(img, p)
	if found == fitness.LacksPrefix && !b.m.ledger.get(p.key()).reasons.Has(found) {
		b.o.Logger.Warn("a replica lacks its oldest segments", "partition", p.name().String(), "err", cause)
	}
	if found != fitness.LacksPrefix && b.m.ledger.get(p.key()).reasons.Has(fitness.LacksPrefix) {
		b.m.refills.endWait(p.name())
	}
	return b.m.ledger.update(p.key(), func(s *state) {
		if cause != nil && !s.reasons.Has(fitness.Broken|fitness.Unreadable) {
			s.cause = cause
		}
		s.reasons = s.reasons&^(fitness.Recovering|fitness.Tiered|fitness.Partial|fitness.LacksPrefix) | found
	})
}

func (b *workBatch) findReason(img *image.Image, p *placement) (fitness.Reasons, error) {
	name := p.name()
	switch {
	case b.o.Dirs.Loading(name):
		return fitness.Recovering, nil
	case b.o.Remote == nil && tiered(img, name.Topic):
		return fitness.Tiered, nil
	}
	if log, _ := b.o.Dirs.Log(name); log != nil {
		if r, _ := b.m.Replica(p.topic.ID, p.id); r == nil && b.o.Remote != nil && log.TopicID() == p.topic.ID {
			overrides, _ := b.view.inherited.ApplyFloors(img, name.Topic)
			c, _ := b.view.settings.StoredTopic(overrides) // open warns
			c.ProtectState(name.Topic)
			log.Start(c, b.o.Remote) // the audit depends on whether the log is tiered
		}
		report := log.Audit(p.part.LeaderEpoch)
		proven := slices.ContainsFunc(report.Findings.Permanent(), func(f audit.Finding) bool { return !f.Inferred })
		switch {
		case report.Damage == nil:
			return 0, nil
		case report.Findings.Permanent().OnlyPrefix() && (proven || !log.Prefix().Tiered()):
			return fitness.LacksPrefix, report.Damage
		case proven:
			return fitness.Incomplete, report.Damage
		}
		return fitness.Partial, report.Damage
	}
	if f, ok := b.findFailure(name); ok && errors.As(f.Err, new(*storage.CorruptError)) {
		return fitness.Unreadable, f.Err
	}
	if future, _ := b.o.Dirs.FutureLog(name); future != nil && b.logIsGone(p) {
		return fitness.Partial, fmt.Errorf("its log is gone, and the unfinished copy in %s ends at offset %d", future.Dir(), future.LogEnd())
	}
	return 0, nil
}

// findFailure returns the partition's log that could not be opened, in a directory that works.
func (b *workBatch) findFailure(name checkpoint.TopicPartition) (dirs.Failure, bool) {
	for _, f := range b.o.Dirs.Failures() {
		if f.Partition == name && filepath.Base(f.Path) == name.String() && b.o.Dirs.ByID(f.Dir.ID) == f.Dir {
			return f, true
		}
	}
	return dirs.Failure{}, false
}

// logIsGone reports whether a partition has no log, not even in a directory that may come back.
func (b *workBatch) logIsGone(p *placement) bool {
	if log, _ := b.o.Dirs.Log(p.name()); log != nil {
		return false
	}
	if _, failed := b.findFailure(p.name()); failed {
		return false
	}
	if len(b.o.Dirs.OfflineDirs()) == 0 {
		return true
	}
	dir := b.m.ledger.get(p.key()).home // newer than the image's, after a move
	if dir == uuid.Zero {
		dir = p.part.Directory(b.o.NodeID)
	}
	return slices.ContainsFunc(b.o.Dirs.Dirs(), func(d *dirs.Dir) bool { return d.ID == dir })
}

// acceptLoss keeps the copy of a move as a stray, since that may hold what the log has lost.
func (b *workBatch) acceptLoss(p *placement, cause error) error {
	log, _ := b.o.Dirs.Log(p.name())
	if log == nil {
		return cause // its directory has just failed
	}
	b.o.Logger.Error("no usable replica has what this one lost; serving what is left", "err", cause)
	if found := log.Audit(p.part.LeaderEpoch).Findings; slices.ContainsFunc(found, audit.Finding.SegmentMissing) {
		details := []any{"partition", p.name().String(), "cause", found.String()}
		if found.OnlyPrefix() {
			details = append(details, "local_start", log.LocalStart())
		}
		notice.Report(b.o.Logger, notice.RecordsLost, p.topic.Name, details...)
	}
	if err := b.o.Dirs.MarkStray(p.name(), true); err != nil {
		return err
	}
	if err := log.AcceptLoss(); err != nil {
		return err
	}
	b.forgetLoss(p)
	return nil
}

func (b *workBatch) forgetLoss(p *placement) {
	b.m.refills.endWait(p.name())
	b.m.ledger.update(p.key(), func(s *state) { s.set(fitness.Incomplete|fitness.Partial|fitness.LacksPrefix, 0) })
}

// setAside keeps a replica's log, and the copy of a move, as strays. The replica is then opened with an empty log.
func (b *workBatch) setAside(p *placement, s state) error {
	name := p.name()
	log, _ := b.o.Dirs.Log(name)
	failure, failed := b.findFailure(name)
	dir := failure.Path
	if log != nil {
		dir = log.Dir()
	}
	if err := b.m.refills.reserve(p.key(), name, dir); err != nil {
		return fmt.Errorf("%w; cannot fetch it again: %w", s.cause, err)
	}
	if s.replica != nil {
		b.m.fail(s.replica, s.cause, fitness.Refilling)
	}
	if log != nil && s.reasons.Has(fitness.Unreadable) {
		if err := log.Flush(-1); err != nil { // the journal will not keep the last records of a stray log
			b.o.Logger.Warn("cannot flush a damaged log before it is set aside", "partition", name.String(), "err", err)
		}
		log.Abandon()
	}
	b.o.Logger.Error("setting aside a damaged log; fetching it again",
		"partition", name.String(), "dir", dir, "leader", p.part.Leader, "damage", s.cause)
	kept, err := b.keepAsStrays(name, log != nil || failed)
	if storage.Transient(err) {
		return err
	}
	if err != nil {
		s = b.m.ledger.update(p.key(), func(s *state) { s.reasons, s.cause = s.reasons|fitness.Broken, err })
		return s.explain()
	}
	b.m.ledger.update(p.key(), func(s *state) {
		s.reasons &= fitness.HandedOver
		if s.home, s.cause = uuid.Zero, nil; s.active {
			s.reasons |= fitness.Refilling
		}
	})
	if kept != "" {
		owner := b.m.disks.byDir(b.o.Dirs.ByPath(filepath.Dir(kept)))
		owner.repairer.NoteSetAside(kept, name.Topic, name.Partition, s.cause)
	}
	return nil
}

// keepAsStrays returns the new path of the log, or without one that of the copy.
func (b *workBatch) keepAsStrays(name checkpoint.TopicPartition, hasLog bool) (string, error) {
	future, _ := b.o.Dirs.FutureLog(name)
	switch err := b.o.Dirs.MarkStray(name, true); {
	case err == nil && hasLog:
		return b.o.Dirs.SetAside(name)
	case err != nil || future == nil:
		return "", err
	}
	return future.Dir(), nil
}
