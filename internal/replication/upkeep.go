package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"weir/internal/base/clock"
	"weir/internal/replication/fitness"
	"weir/internal/replication/partition"
	"weir/internal/storage"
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

// Run fetches from leaders, proposes ISR changes, and maintains, moves and repairs the logs, until ctx ends.
func (m *Manager) Run(ctx context.Context) error {
	var tasks clock.WaitGroup
	for _, task := range []func(context.Context){
		m.fetchers.run, m.runProposals, m.runAssignments, m.runDuties, m.runMoves, m.repairer.Run, m.repairer.RunScrub,
	} {
		tasks.Go(m.o.Clock, func() { task(ctx) })
	}
	tasks.Wait(m.o.Clock)
	return nil
}

func (m *Manager) runDuties(ctx context.Context) {
	duties := m.duties(m.o.Clock.Now())
	for clock.WaitAtMost(ctx, m.o.Clock, nil, cmp.Or(m.o.Pace.Tick, upkeepEvery)) {
		now := m.o.Clock.Now()
		for i := range duties {
			if d := &duties[i]; !now.Before(d.next) {
				d.next = now.Add(d.every)
				d.do(now)
			}
		}
	}
}

func (m *Manager) duties(now time.Time) []duty {
	write := func(f func() error) func(time.Time) {
		return func(time.Time) {
			if err := f(); err != nil && !errors.Is(err, storage.ErrClosed) {
				m.o.Logger.Error(CheckpointFailed, "err", err)
			}
		}
	}
	i := m.o.Intervals
	return []duty{
		{do: m.Tick},
		{every: i.Retention, next: now.Add(i.InitialDelay), do: func(time.Time) { m.Retain(m.DeletionTime()) }},
		{every: i.Retention, next: now.Add(i.InitialDelay), do: func(time.Time) { m.ExpireCopies() }},
		{every: i.HighWatermarks, next: now.Add(i.HighWatermarks), do: write(m.o.Dirs.WriteHighWatermarks)},
		{every: i.RecoveryPoints, next: now.Add(i.RecoveryPoints), do: write(m.o.Dirs.WriteRecoveryPoints)},
		{every: i.LogStarts, next: now.Add(i.LogStarts), do: write(m.o.Dirs.WriteLogStarts)},
		{every: i.Producers, next: now.Add(i.Producers), do: func(time.Time) { m.ExpireProducers(m.DeletionTime()) }},
	}
}

// Tick flushes what flush.ms and flush.messages ask for, and removes what was deleted long enough
// ago.
func (m *Manager) Tick(now time.Time) {
	for _, r := range m.takeChanged(m.changed) {
		m.report(r, r.Log().Tick(now))
		r.CommitFlushed()
		if r.Log().Health().HasSuspects() {
			m.repairer.Wake()
		}
		m.trimProducers(r)
		m.report(r, r.Log().ResumeRetention(m.DeletionTime))
		settled, err := m.settlePrefix(replicaKey(r), r.Log())
		if m.report(r, err); settled && r.Log().Audit(r.Status().LeaderEpoch).Damage != nil {
			m.ledger.retryLater(replicaKey(r))
		}
		if log := r.Log(); log.NeedsUpkeep() {
			m.changed.Add(log)
		}
	}
	m.storeFlushMark()
	m.reclaim()
	m.o.Dirs.Tick(now)
	m.placeAgain(m.ledger.takeRetries())
	m.startDrops()
}

// DeletionTime returns the time to pass to Retain and ExpireProducers.
func (m *Manager) DeletionTime() time.Time { return m.o.DeletionTime() }

// Retain deletes segments by age, size and log start offset.
func (m *Manager) Retain(now time.Time) {
	m.Each(func(r *partition.Replica) { r.Log().PrepareRetention(now) })
	m.Each(func(r *partition.Replica) {
		_, err := r.Log().Retain(now)
		m.report(r, err)
	})
}

// ExpireProducers forgets producers that have been silent for
// producer.id.expiration.ms.
func (m *Manager) ExpireProducers(now time.Time) {
	after := m.Effective().Long("producer.id.expiration.ms")
	expired := 0
	m.Each(func(r *partition.Replica) { expired += r.Log().Producers().Expire(now, after) })
	if expired > 0 {
		m.o.Logger.Info("producer ids have expired", "entries", expired, "setting", fmt.Sprintf("producer.id.expiration.ms=%d", after))
	}
}

// fullEvery is how often a full disk is told of: every producer runs into it
// again and again.
const fullEvery = 10 * time.Second

func (m *Manager) full(r *partition.Replica, err error) {
	if _, ok := m.fullLines.Admit(m.o.Clock.Now()); ok {
		msg := "disk is full: produce requests are refused until space is freed; reads and deletions continue"
		if !errors.Is(err, storage.ErrNoSpace) {
			msg = "out of file descriptors: requests that open a file fail; raise the limit (ulimit -n)"
		}
		m.o.Logger.Error(msg, "topic", r.Topic(), "partition", r.ID(), "err", err)
	}
}

// report takes an error of a log: a shortage of space or descriptors is waited out, a failed disk
// takes the directory offline, a missing file its partition, and a damaged segment is repaired.
func (m *Manager) report(r *partition.Replica, err error) {
	if err == nil {
		return // before the variables below, which are allocated
	}
	var disk *storage.DiskError
	var corrupt *storage.CorruptError
	switch {
	case errors.Is(err, storage.ErrClosed):
	case storage.Transient(err):
		m.full(r, err)
	case errors.As(err, &corrupt) && !storage.Unusable(err) && r.Log().Health().Suspect(corrupt):
		m.repairer.Wake()
	case corrupt != nil:
		m.withdraw(r, err)
	case storage.DiskFailed(err):
		m.fail(r, err, fitness.Unavailable)
		m.o.Dirs.Report(err)
	case errors.As(err, &disk):
		m.withdraw(r, err)
	default:
		m.o.Logger.Error("log maintenance failed", "topic", r.Topic(), "partition", r.ID(), "err", err)
	}
}
