package copier

import (
	"errors"
	"time"

	"weir/internal/addon/mirror/track"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/replication/mirrored"
	"weir/internal/node/replication/partition"
)

// tailRead is how many bytes of the log are read at a time.
const tailRead = 1 << 20

func (p *part) log() track.Log {
	l := p.replica.Log()
	o := l.Offsets()
	return track.Log{
		Start: o.LogStart, LocalStart: l.LocalStart(), Committed: o.HighWatermark, End: o.LogEnd,
		DeleteRetention: clock.Duration(l.Config().DeleteRetentionMs, time.Millisecond), RetentionMs: l.Config().RetentionMs,
	}
}

// hasOpenTransaction also counts one whose marker is not committed yet.
func (p *part) hasOpenTransaction() bool { return p.replica.Log().FirstUnstable() >= 0 }

// logWithTransactions is log for a response, which needs to know the transactions without a marker.
func (p *part) logWithTransactions() (track.Log, error) {
	log := p.log()
	if !p.hasOpenTransaction() {
		return log, nil
	}
	var err error
	log.Open, err = mirrored.Of(p.replica).OpenTransactions()
	return log, err
}

// beganEmpty reports whether the log holds nothing from before the topic became a mirror.
func (p *part) beganEmpty(t *mirror.Topic) bool {
	if int(p.replica.ID()) >= len(t.Starts) {
		return true
	}
	l := p.replica.Log()
	epoch, known := l.EpochAt(l.LogStart())
	return l.LogStart() == l.LogEnd() || known && epoch >= t.Starts[p.replica.ID()].Epoch
}

// readTail reads the log's entries from one offset to another. It fails with wholelog.ErrPending while
// remote ones are loaded.
func (p *part) readTail(from, end int64) (*track.Tail, error) {
	buf := p.c.o.Buffers.Get()
	defer p.c.o.Buffers.Put(buf)
	tail := new(track.Tail)
	var data []byte
	for from < end {
		read, err := p.c.o.Read(p.replica, partition.ReadRequest{
			Offset: from, MaxBytes: tailRead, MinOne: true, Isolation: partition.ReadLogEnd, CurrentLeaderEpoch: p.epoch, LastFetchedEpoch: partition.None,
		})
		data = data[:0]
		for i := 0; err == nil && i < len(read.Regions); i++ {
			data, err = read.Regions[i].AppendTo(data)
		}
		if read.Release(); err != nil {
			return nil, err
		}
		began := from
		for e, rest, cut := batch.NextEntry(data); cut == nil; e, rest, cut = batch.NextEntry(rest) {
			if err := tail.Add(e, buf); err != nil {
				return nil, err
			}
			from = e.LastOffset() + 1
		}
		if from <= began { // compaction has left nothing more
			break
		}
	}
	return tail, nil
}

// write carries out a step on a log that ends at end.
func (p *part) write(step track.Step, end int64) error {
	// An append covers a gap too, but it cannot end the transactions before it, nor be of any length.
	if step.SkipTo > end && (step.Append == nil || p.hasOpenTransaction() || step.SkipTo-end > batch.MaxSpan) {
		if err := mirrored.Of(p.replica).SkipTo(p.epoch, step.SkipTo); err != nil {
			return err
		}
	}
	if step.Append == nil {
		return nil
	}
	return mirrored.Of(p.replica).Append(p.epoch, step.Append)
}

// maintain does the writes that need no source, and reports whether none is left for later. A new log start needs commitLogStart.
func (p *part) maintain() (done bool, err error) {
	p.mu.Lock()
	state, start, copies := p.topic.State, p.core.DeleteBefore(), p.link != nil && p.core.StopReason().Cause == ""
	p.mu.Unlock()
	switch log := p.replica.Log(); {
	case state.HasCuts():
		_, err := mirrored.Of(p.replica).AbortOpen(p.epoch)
		return err == nil, err
	case state == mirror.Stopping: // needsFlush is final only once the replica has that state too
		t := mirrored.Of(p.replica).Topic()
		return t != nil && t.State == state, nil
	case copies && start > log.LogStart():
		return false, mirrored.Of(p.replica).FollowLogStart(p.epoch, start)
	}
	return true, nil
}

func (p *part) commitLogStart() error {
	if !p.replica.Log().LogStartPending() {
		return nil
	}
	return p.replica.CommitLogStart()
}

// setLocalError sets the result of the last writes that need no source. An error is not shown if it only means that the replica
// has not seen the same image.
func (p *part) setLocalError(err error) {
	if errors.As(err, new(*mirrored.StateError)) || errors.As(err, new(*partition.NotLeaderError)) {
		err = nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.localErr = err
}

// mustWaitLocked reports whether the followers have to catch up before the next fetch. Once they do, they must have everything:
// one that is always a little behind would drop out of the ISR.
func (p *part) mustWaitLocked() bool {
	progress, err := mirrored.Of(p.replica).Progress(p.epoch)
	p.ahead = progress.Unreplicated > 0 && (p.ahead || progress.Unreplicated-p.lastWrite > p.c.o.MaxUnreplicated)
	return err != nil || p.writing || p.ahead || !progress.Enough
}
