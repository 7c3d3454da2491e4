package manager

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/archive"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
)

// attempt is what a job knows of an unfinished copy.
type attempt struct {
	since   time.Time // when it was abandoned, or first seen
	running bool
	// abandoned means that this job began it and has never sent the record that finishes it. So nobody will.
	abandoned bool
}

// debt is the copy quota (KIP-956): bytes that were admitted ahead of the rate. Segments are admitted whole.
type debt struct {
	bytes float64
	at    time.Time
}

func (d *debt) repay(now time.Time, bytesPerSecond int64) {
	d.bytes, d.at = max(0, d.bytes-now.Sub(d.at).Seconds()*float64(bytesPerSecond)), now
}

// admitCopyLocked reports whether the quota and the store's health allow a job's next upload now.
func (m *Manager) admitCopyLocked(j *job, now time.Time, limits limits) bool {
	// What one tick pays off is allowed as a burst. Otherwise small segments would not reach the rate.
	if m.mu.quota.bytes > float64(limits.bytesPerSecond)*m.o.Tick.Seconds() {
		return false
	}
	// A few attempts must still be made, since a store may refuse only the probe.
	if h := &m.mu.health; h.down {
		if now.Before(h.nextTrial) {
			return false
		}
		h.nextTrial = now.Add(m.o.MaxBackoff)
	}
	m.mu.quota.bytes += float64(j.nextBytes)
	return true
}

var errStalled = errors.New("the upload has made no progress")

// copyNext copies the job's oldest segment that is due. ctx is the manager's.
func (m *Manager) copyNext(ctx context.Context, j *job) error {
	s, err := m.snapshot(j)
	if err != nil {
		return err
	}
	ready, _ := s.copyable(m.o.Clock.Now())
	if len(ready) == 0 || m.forgetReturned(j, s, ready[0].Base) {
		return nil
	}
	var u *storage.Upload
	if err = m.checkSameStore(ctx, j, s); err == nil {
		err = m.checkMayUpload(j)
	}
	if err == nil {
		u, err = j.replica.OpenUpload(j.ctx, j.epoch, ready[0].Base)
	}
	testID := uuid.Zero
	if err == nil {
		testID = m.findTestID(j, s.feeds[0], u)
		err = m.copySegment(ctx, j, s.feeds[0], u, testID)
		u.Close()
	}
	switch {
	case err == nil && !testID.IsZero(): // the real attempt follows at once
	case err == nil:
		m.count(j, func(a *tier.Activity) { a.Copies, a.CopiedBytes = a.Copies+1, a.CopiedBytes+u.Size })
	case j.ctx.Err() == nil && j.replica.CheckEpoch(j.epoch) == nil && !errors.Is(err, storage.ErrChanged):
		m.count(j, func(a *tier.Activity) { a.Copies, a.CopyErrors = a.Copies+1, a.CopyErrors+1 })
		if !errors.As(err, new(writeError)) {
			notice.Report(m.o.Logger, notice.RemoteCopyFailed, j.name.Topic, "partition", j.name.Index, "segment", ready[0].Base, "err", err)
		}
	}
	return err
}

// recordedFailures is how many attempts in a row may fail before the next ones only test the store.
const recordedFailures = 3

// findTestID returns the id of a failed attempt under which to test the store, or zero if a new attempt is due. Each new one
// grows the metadata topic, and a long outage must not use up the disk space that the uploads after it need. A test upload is never
// finished, because a request that timed out could still overwrite its objects.
func (m *Manager) findTestID(j *job, f *feed, u *storage.Upload) uuid.UUID {
	m.mu.Lock()
	refused, failures := j.refused, j.retries[copying].failures
	m.mu.Unlock()
	if view := f.view(j.id); view != nil && refused != nil && failures >= recordedFailures {
		if s := view.Lookup(u.Base, refused.ID); s != nil && s.State == tier.CopyStarted {
			return s.ID
		}
	}
	return uuid.Zero
}

// copySegment makes one attempt under a new id, or a test upload under the given id.
func (m *Manager) copySegment(ctx context.Context, j *job, f *feed, u *storage.Upload, testID uuid.UUID) error {
	s := &tier.Segment{
		Partition: j.name, StartOffset: u.Base, EndOffset: u.End - 1, MaxTimestamp: u.TimestampMs, Epochs: u.Epochs, Size: u.Size,
		TxnIndexEmpty: len(u.TxnIndex) == 0, Broker: m.o.NodeID, EventTime: m.o.Clock.Now().UnixMilli(),
		ArrivedMs: u.ArrivedMs,
	}
	if err := s.Check(); err != nil {
		return err
	}
	m.mu.Lock()
	if s.ID = testID; testID.IsZero() {
		s.ID = uuid.Random(m.o.Rand)
	}
	j.attempts[s.ID] = attempt{running: true}
	m.mu.Unlock()
	finishing := false
	var refused *tier.Segment
	defer func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		j.attempts[s.ID] = attempt{since: m.o.Clock.Now(), abandoned: !finishing}
		j.refused = refused
	}()

	if testID.IsZero() {
		if err := m.write(j.ctx, f, tier.CopyStarted, s); err != nil {
			return err
		}
	}
	err := m.upload(ctx, j, s, u)
	if err == nil {
		err = m.checkStillCopying(j)
	} else {
		refused = s
	}
	if finishing = err == nil && testID.IsZero(); finishing {
		err = m.finish(j, f, s)
	}
	var now *tier.Segment
	view := f.view(j.id)
	if view != nil {
		now = view.Lookup(s.StartOffset, s.ID)
	}
	// Another leader may have deleted the segment before its objects were stored, and then nobody else knows of them.
	if deleted := view != nil && (now == nil || now.State >= tier.DeleteStarted); deleted || !finishing && j.ctx.Err() != nil {
		m.deleteAbandoned(ctx, j, s)
		return storage.ErrChanged
	}
	if err == nil && finishing {
		m.o.Logger.Info("copied a segment to remote storage", "partition", j.name, "start", s.StartOffset, "end", s.EndOffset, "bytes", s.Size, "id", s.ID)
	}
	return err
}

// checkStillCopying fails if the replica has changed its role or its settings during an upload.
func (m *Manager) checkStillCopying(j *job) error {
	if !copies(j.replica.Log().Config()) {
		return storage.ErrChanged
	}
	return j.replica.CheckEpoch(j.epoch)
}

// upload stores the objects, and sets the segment's custom metadata.
func (m *Manager) upload(ctx context.Context, j *job, s *tier.Segment, u *storage.Upload) error {
	uploading, cancel := context.WithCancelCause(j.ctx)
	defer cancel(nil)
	log := &watchedReader{Reader: u, timeout: m.o.StoreTimeout}
	log.timer = m.o.Clock.AfterFunc(m.o.StoreTimeout, func() { cancel(errStalled) })
	defer log.timer.Stop()
	copied, err := m.o.Archive.Copy(uploading, s, archive.Data{Log: log, Indexes: archive.Indexes{
		archive.OffsetIndex: u.OffsetIndex, archive.TimeIndex: u.TimeIndex, archive.TxnIndex: u.TxnIndex,
		archive.ProducerSnapshot: u.ProducerSnapshot, archive.LeaderEpochs: u.EpochCheckpoint,
	}})
	if err == nil { // again, because brokers that begin together may each have recorded their own key pair
		err = m.checkMayUpload(j)
	}
	switch {
	case err == nil:
		s.Custom = copied.Custom
		m.setStoreError(nil)
	case j.ctx.Err() != nil:
	case errors.Is(context.Cause(uploading), errStalled):
		err = fmt.Errorf("%w for %v", errStalled, m.o.StoreTimeout)
		fallthrough
	default:
		m.suspectStore(ctx)
	}
	return err
}

// watchedReader postpones a timer with each read. A large segment may thus take long, but may not stand still.
type watchedReader struct {
	io.Reader
	timer   clock.Timer
	timeout time.Duration
}

func (r *watchedReader) Read(p []byte) (int, error) {
	r.timer.Reset(r.timeout)
	return r.Reader.Read(p)
}

func (m *Manager) deleteAbandoned(ctx context.Context, j *job, s *tier.Segment) {
	if ctx.Err() != nil {
		return
	}
	if err := m.deleteObjects(ctx, s); err != nil && ctx.Err() == nil {
		m.o.Logger.Warn("cannot delete the objects of an abandoned upload", "partition", j.name, "start", s.StartOffset, "id", s.ID, "err", err)
	}
}
