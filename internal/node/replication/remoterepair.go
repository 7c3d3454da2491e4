package replication

import (
	"context"
	"errors"
	"fmt"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/mirrored"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/audit"
)

// A replica that must lead although it has lost files repairs them from remote storage. The image's goroutine cannot wait for
// the store, so a task downloads, and each Tick places the partition again until that has ended.

// download is such a task. Its result holds for one log in one leader epoch.
type download struct {
	log         *storage.Log
	leaderEpoch int32

	done   chan struct{} // closed when prefix and err are set
	prefix storage.PrefixState
	err    error
}

// errPrefixPending says that a download has not ended yet.
var errPrefixPending = errors.New("waiting for the state of a remote segment")

// pollDownload starts read in a task, and returns errPrefixPending until it can return the result, once.
func (b *workBatch) pollDownload(
	k image.PartitionID, log *storage.Log, leaderEpoch int32, read func(context.Context) (storage.PrefixState, error),
) (storage.PrefixState, error) {
	if d := b.m.ledger.get(k).download; d != nil {
		select {
		case <-d.done:
		default:
			return storage.PrefixState{}, errPrefixPending
		}
		if b.m.ledger.update(k, func(s *state) { s.download = nil }); d.log == log && d.leaderEpoch == leaderEpoch {
			return d.prefix, d.err
		}
	}
	if ctx := b.m.fetchers.Lifetime(); ctx != nil {
		d := &download{done: make(chan struct{}), log: log, leaderEpoch: leaderEpoch}
		b.m.ledger.update(k, func(s *state) { s.download = d })
		clock.Go(b.o.Clock, func() {
			defer close(d.done)
			d.prefix, d.err = read(ctx)
		})
	}
	return storage.PrefixState{}, errPrefixPending
}

// awaitRemote has a partition placed again, and logs each new reason for the wait.
func (b *workBatch) awaitRemote(k image.PartitionID, cause error) {
	b.m.ledger.retryLater(k)
	if s := b.m.ledger.get(k); !errors.Is(cause, errPrefixPending) && cause.Error() != s.remoteFailure {
		b.m.ledger.update(k, func(s *state) { s.remoteFailure = cause.Error() })
		b.o.Logger.Warn("a replica waits for remote storage; retrying",
			"topic", s.topic, "partition", k.Partition, "err", cause)
	}
}

// settlePrefix compares a log with its remote segments, and reports whether it did.
func (m *Manager) settlePrefix(k image.PartitionID, log *storage.Log) (bool, error) {
	p := m.image.Load().Partition(k)
	return log.SettlePrefix(p != nil && len(p.Replicas) == 1)
}

// repairOrAccept restores a lost producer snapshot from remote storage, and accepts any other loss.
func (b *workBatch) repairOrAccept(img *image.Image, p *placement, s state) error {
	log, _ := b.o.Dirs.Log(p.name())
	if log == nil || !log.Audit(p.part.LeaderEpoch).Findings.Has(audit.PrefixState) {
		return b.acceptLoss(p, s.cause)
	}
	err := b.restoreProducers(p, log)
	switch {
	case err == nil:
		b.o.Logger.Warn("restored a producer snapshot from remote storage", "partition", p.name().String())
		b.forgetLoss(p)
		return b.enforce(img, p)
	case errors.Is(err, storage.ErrNoCopy):
		return b.acceptLoss(p, fmt.Errorf("%w; %w", s.cause, err))
	case storage.DiskFailed(err):
		b.o.Dirs.Report(err)
		return err
	}
	if b.awaitRemote(p.key(), err); s.replica != nil {
		return nil // it has the state in memory
	}
	return fmt.Errorf("%w; waiting for its copy in remote storage", s.cause)
}

func (b *workBatch) restoreProducers(p *placement, log *storage.Log) error {
	if _, err := b.m.settlePrefix(p.key(), log); err != nil {
		return err
	}
	if !log.Prefix().Tiers().Settled { // its epochs choose the segment
		return storage.ErrRemoteUnknown
	}
	prefix, err := b.pollDownload(p.key(), log, p.part.LeaderEpoch, log.Prefix().DownloadProducers)
	if err != nil {
		return err
	}
	return log.RestoreProducers(prefix)
}

// remoteMetadataTopic lists the remote segments. While it does not exist, there are none to wait for.
const remoteMetadataTopic = "__remote_log_metadata"

// mayHaveLostAll reports whether a replica is about to lead with an empty tiered log for which no other replica vouches.
func (b *workBatch) mayHaveLostAll(r *partition.Replica, p *image.Partition) bool {
	log := r.Log()
	if !log.Prefix().Tiered() || log.LogEnd() > log.LogStart() || r.Status().Leading || p.LeaderEpoch == 0 {
		return false
	}
	if t := mirrored.Of(r).Topic(); t != nil && !t.State.HasCuts() { // its source refills it
		return false
	}
	_, listed := b.m.image.Load().Topic(remoteMetadataTopic)
	return listed && (p.Recovering || len(p.Replicas) == 1)
}

// resumeAfterRemote continues such a log after its last remote segment, and reports whether the replica may lead now.
func (b *workBatch) resumeAfterRemote(r *partition.Replica, p *image.Partition) bool {
	if !b.mayHaveLostAll(r, p) {
		return true
	}
	r.Retire(&partition.NotLeaderError{Topic: r.Topic(), Partition: r.ID(), Leader: partition.None, LeaderEpoch: r.Status().LeaderEpoch})
	k, log := replicaKey(r), r.Log()
	reversal, _ := mirrored.Of(r).Start() // earlier epochs may hold records that it has dropped
	last, err := log.Prefix().NewestCopy(reversal.Epoch, p.LeaderEpoch)
	if err == nil && last.End <= log.LogEnd() {
		return true
	}
	var prefix storage.PrefixState
	if err == nil {
		prefix, err = b.pollDownload(k, log, p.LeaderEpoch, func(ctx context.Context) (storage.PrefixState, error) {
			return log.Prefix().DownloadState(ctx, last)
		})
	}
	if err == nil {
		err = r.ResumeAfter(prefix)
	}
	if err != nil {
		b.awaitRemote(k, err)
		return false
	}
	notice.Report(b.o.Logger, notice.RemoteTailLost, r.Topic(),
		"partition", r.ID(), "log_start", prefix.LogStart, "log_end", prefix.End)
	return b.m.isOpen(r)
}
