package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/replication/handover"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

// upkeepEvery is how often the logs that have changed, or wait for something, are asked what is due.
const upkeepEvery = 500 * time.Millisecond

// CheckpointFailed is logged when a periodic checkpoint is not written. The next one is the retry.
const CheckpointFailed = "cannot write a checkpoint"

// duty is something that is done every so often.
type duty struct {
	every time.Duration
	next  time.Time
	do    func(now time.Time)
}

// Run fetches from leaders and runs the tasks of every disk, until ctx ends.
func (m *Manager) Run(ctx context.Context) error {
	tasks := []func(context.Context){m.dispatcher.run, m.fetchers.Run, m.ledger.runAssignments, m.leaderSizes.run}
	for _, d := range m.disks.online() {
		tasks = append(tasks, d.listTasks()...)
	}
	var running clock.WaitGroup
	for _, task := range tasks {
		running.Go(m.o.Clock, func() { task(ctx) })
	}
	for awaitTick(ctx, &m.o) {
		m.dispatcher.retry()
	}
	running.Wait(m.o.Clock)
	return nil
}

// awaitTick returns false when ctx ends.
func awaitTick(ctx context.Context, o *Options) bool {
	return clock.WaitAtMost(ctx, o.Clock, nil, cmp.Or(o.Pace.Tick, upkeepEvery))
}

// runCheckpoints keeps the journal empty enough.
func (d *disk) runCheckpoints(ctx context.Context) {
	for d.dir.Online() && clock.WaitAtMost(ctx, d.o.Clock, d.dir.JournalFilled(), cmp.Or(d.o.Pace.Tick, upkeepEvery)) {
		d.dir.CheckpointJournal(ctx)
	}
}

// duties returns the periodic work of a disk, in one list for each goroutine. When many logs roll together, their
// flushes take minutes. Neither the checkpoints nor the freeing of space may wait for that.
func (d *disk) duties(now time.Time) [][]duty {
	in := d.o.Intervals
	flushes := []duty{{do: d.flush}}
	checkpoints := []duty{
		d.checkpointDuty(now, in.HighWatermarks, d.dir.WriteHighWatermarks),
		d.checkpointDuty(now, in.RecoveryPoints, d.dir.WriteRecoveryPoints),
		d.checkpointDuty(now, in.LogStarts, d.dir.WriteLogStarts),
	}
	// What deletes by age uses a time that is guarded against jumps of the clock.
	byDeletionTime := func(do func(time.Time)) func(time.Time) {
		return func(time.Time) { do(d.o.DeletionTime()) }
	}
	cleanup := []duty{
		{do: d.cleanUp},
		{do: d.recordSizes},
		d.newSyncWaitDuty(now),
		{every: in.Retention, next: now.Add(in.InitialDelay), do: byDeletionTime(d.retain)},
		{every: in.Retention, next: now.Add(in.InitialDelay), do: byDeletionTime(d.expireCopies)},
		{every: in.Producers, next: now.Add(in.Producers), do: byDeletionTime(d.expireProducers)},
	}
	return [][]duty{flushes, cleanup, checkpoints}
}

func (d *disk) checkpointDuty(now time.Time, every time.Duration, write func() error) duty {
	return duty{every: every, next: now.Add(every), do: func(time.Time) {
		err := write()
		if err != nil && !errors.Is(err, storage.ErrClosed) {
			d.o.Logger.Error(CheckpointFailed, "err", err)
		}
	}}
}

func (d *disk) runDuties(ctx context.Context, duties []duty) {
	for awaitTick(ctx, d.o) && d.dir.Online() {
		now := d.o.Clock.Now()
		for i := range duties {
			duty := &duties[i]
			if now.Before(duty.next) {
				continue
			}
			duty.next = now.Add(duty.every)
			duty.do(now)
		}
	}
}

// flush syncs rolled segments and what flush.ms asks for. It visits only the logs that have changed or wait for that.
func (d *disk) flush(now time.Time) {
	for _, r := range d.m.takeChanged(d.changed) {
		d.maintain(r, now)
	}
	d.renewFlushMark()
}

func (d *disk) maintain(r *partition.Replica, now time.Time) {
	log := r.Log()
	if d.m.diskOf(r) != d { // it has moved or was closed since it was listed
		return
	}
	d.m.report(r, log.Tick(now))
	r.CommitFlushed()
	if log.Health().HasSuspects() {
		d.repairer.Wake()
	}
	d.trimProducers(r)
	d.m.report(r, log.ResumeRetention(d.o.DeletionTime))

	settled, err := d.m.settlePrefix(replicaKey(r), log)
	d.m.report(r, err)
	if settled && log.Audit(r.Status().LeaderEpoch).Damage != nil {
		d.m.ledger.retryLater(replicaKey(r))
	}
	if log.NeedsUpkeep() {
		d.m.disks.byLog(log).changed.Add(log)
	}
}

// cleanUp removes what has been deleted.
func (d *disk) cleanUp(now time.Time) {
	d.reclaim(now)
	d.dir.Tick(now)
	d.m.drops.start(d)
}

// reclaim skips retention's timer and file.delete.delay.ms if the disk is short of space. Reads under way keep their
// files open.
func (d *disk) reclaim(now time.Time) {
	free, total, err := d.o.FS.Free(d.dir.Path)
	d.dir.RecordSpace(free, total)
	if err != nil { // a directory that fails is reported by its logs
		return
	}
	hasSuspects := d.judgeTopics(now, free, total)
	isShort := hasSuspects || !handover.HasRoom(free, total) || d.dir.UsesReserve()
	d.retainEarly(now, isShort)
	if !isShort {
		return
	}
	d.dir.ExpediteDeletions()
	for _, r := range d.listReplicas() {
		d.m.report(r, r.Log().Reclaim())
	}
}

// retain deletes segments by age, size and log start offset.
func (d *disk) retain(now time.Time) { d.retainReplicas(d.listReplicas(), now) }

func (d *disk) retainReplicas(replicas []*partition.Replica, now time.Time) {
	for _, r := range replicas { // so that one checkpoint stores all new log starts
		r.Log().PrepareRetention(now)
	}
	for _, r := range replicas {
		_, err := r.Log().Retain(now)
		d.m.report(r, err)
	}
}

// expireCopies deletes the copies of truncated and damaged records that have been kept long enough.
func (d *disk) expireCopies(now time.Time) {
	err := errors.Join(d.salvage.Expire(d.dir.Path, now), d.repairer.ExpireEvidence(d.dir.Path, now))
	if err != nil {
		d.o.Logger.Error("cannot delete expired copies of truncated records", "dir", d.dir.Path, "err", err)
	}
}

func (d *disk) expireProducers(now time.Time) {
	afterMs := d.m.Effective().Long("producer.id.expiration.ms")
	expired := 0
	for _, r := range d.listReplicas() {
		expired += r.Log().Producers().Expire(now, afterMs)
	}
	if expired > 0 {
		setting := fmt.Sprintf("producer.id.expiration.ms=%d", afterMs)
		d.o.Logger.Info("producer ids have expired", "entries", expired, "setting", setting, "dir", d.dir.Path)
	}
}

// Tick does one round of flushes, removals and retries on every disk. It lets tests do without Run.
func (m *Manager) Tick(now time.Time) {
	for _, d := range m.disks.online() {
		d.flush(now)
		d.cleanUp(now)
	}
	m.dispatcher.retry()
}

// Retain is like Tick, for retention.
func (m *Manager) Retain(now time.Time) {
	for _, d := range m.disks {
		d.retain(now)
	}
}

// ExpireProducers is like Tick, for producer.id.expiration.ms.
func (m *Manager) ExpireProducers(now time.Time) {
	for _, d := range m.disks {
		d.expireProducers(now)
	}
}

// DeletionTime returns the time to pass to Retain and ExpireProducers.
func (m *Manager) DeletionTime() time.Time { return m.o.DeletionTime() }
