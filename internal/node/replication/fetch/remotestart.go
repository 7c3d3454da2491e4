package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/replication/follower"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

// A follower does not copy what its leader has only in remote storage (KIP-405). It restarts its log after a remote segment,
// with that segment's leader epochs and producer snapshot:
//
//  1. remoteStart asks the leader for its log start and local start, and picks a segment whose last epoch the leader confirms.
//  2. A task reads the segment's state from the store. The partition meanwhile backs off as after any failed fetch, so the
//     fetcher never waits for the store.
//  3. The first fetch response that finds the task done restarts the log.

// askLocalStart is the timestamp for which ListOffsets returns the local start.
const askLocalStart int64 = -4

// errPrefixPending makes a partition back off without a log message.
var errPrefixPending = errors.New("waiting for the state of a remote segment")

// remoteStart is step 1.
type remoteStart struct {
	action follower.Action
	part   *copied
	last   bool // skip all that is uploaded, not only what the leader has deleted (KIP-1023)

	logStart, localStart int64                   // the leader's; -1 until it has told them
	candidates           []storage.RemoteSegment // the best one first
	listed               []storage.RemoteSegment // all that were considered
	epochEnds            map[int32]int64         // in the leader's log; -1 for an epoch that it lacks
}

// prefixLoad is step 2.
type prefixLoad struct {
	segment uuid.UUID
	cancel  context.CancelFunc
	done    chan struct{} // closed when prefix and err are set
	prefix  storage.PrefixState
	err     error
}

// startRemote takes a response after which the partition has to start from remote storage.
func (f *fetcher) startRemote(a follower.Action, p *copied) {
	if p.loading == nil {
		if _, err := f.remoteView(p.replica); err != nil { // questions to the leader would only hold up the other partitions
			f.retryRemote(a, p, err)
			return
		}
		f.astray = append(f.astray, &remoteStart{
			action: a, part: p, last: f.skipsUploaded(p), logStart: -1, localStart: -1, epochEnds: map[int32]int64{},
		})
		return
	}
	select {
	case <-p.loading.done:
	default:
		f.retryRemote(a, p, errPrefixPending)
		return
	}
	loaded := p.loading
	if p.loading = nil; loaded.err != nil {
		if errors.Is(loaded.err, storage.ErrNoCopy) {
			p.lostCopy = loaded.segment
		}
		f.retryRemote(a, p, loaded.err)
		return
	}
	f.restartAfter(a, p, loaded.prefix)
}

func (f *fetcher) restartAfter(a follower.Action, p *copied, prefix storage.PrefixState) {
	end := p.replica.Log().LogEnd()
	at, err := p.replica.RestartAfter(a.LeaderEpoch, prefix)
	if err == nil {
		p.remoteFailure = ""
		f.o.Logger.Info("continuing after the records in remote storage",
			"partition", p.replica.String(), "leader", f.key.leader,
			"log_end", end, "start", at.Offset)
	}
	f.done(a, p, at, err, cut{})
}

// skipsUploaded reports whether follower.fetch.last.tiered.offset.enable applies to a partition.
func (f *fetcher) skipsUploaded(p *copied) bool {
	log := p.replica.Log()
	return log.Prefix().Tiered() && log.LogStart() == log.LogEnd() &&
		f.host.Effective().Bool("follower.fetch.last.tiered.offset.enable")
}

// prefersRemote reports whether a partition starts from remote storage although its leader has sent records. It tries that once.
func (f *fetcher) prefersRemote(a follower.Action, p *copied) bool {
	if p.loading != nil {
		return true
	}
	if p.triedRemote || len(a.Records) == 0 || !f.skipsUploaded(p) || f.electable(a.Key) {
		return false
	}
	p.triedRemote = true
	segments, _ := f.remoteSegments(p.replica, p.replica.Log().LogEnd())
	return len(segments) > 0
}

func (f *fetcher) remoteView(r *partition.Replica) (storage.RemoteView, error) {
	if !r.Log().Prefix().Tiered() {
		return nil, errors.New("the topic does not use tiered storage on this broker")
	}
	view, loaded := f.o.Remote.View(r.TopicID(), r.ID())
	if !loaded {
		return nil, storage.ErrRemoteUnknown
	}
	return view, nil
}

// remoteSegments returns the copies that end above an offset, by base offset.
func (f *fetcher) remoteSegments(r *partition.Replica, offset int64) ([]storage.RemoteSegment, error) {
	view, err := f.remoteView(r)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(view.Copies(), func(s storage.RemoteSegment) bool {
		return s.End <= offset || len(s.Epochs) == 0
	}), nil
}

// retryRemote lets a partition back off, and logs why unless that is no news.
func (f *fetcher) retryRemote(a follower.Action, p *copied, err error) {
	if !errors.Is(err, errPrefixPending) && err.Error() != p.remoteFailure {
		p.remoteFailure = err.Error()
		f.o.Logger.Warn("cannot start a replica from remote storage yet; retrying",
			"partition", p.replica.String(), "leader", f.key.leader, "err", err)
	}
	at := p.replica.Place()
	f.core.Done(f.nowMs(), follower.Outcome{Action: a, Offset: at.Offset, LastEpoch: at.LastEpoch, LogStart: at.LogStart, Failed: true})
}

func (x *remoteStart) replica() *partition.Replica { return x.part.replica }

func (x *remoteStart) request(f *fetcher) kmsg.Request {
	switch {
	case x.logStart < 0:
		return f.listOffsets(x.part, askStart)
	case x.localStart < 0:
		return f.listOffsets(x.part, askLocalStart)
	}
	return f.epochEnd(x.part, x.candidates[0].LastEpoch())
}

func (f *fetcher) epochEnd(p *copied, leaderEpoch int32) kmsg.Request {
	req, rp := kmsg.NewPtrOffsetForLeaderEpochRequest(), kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
	req.SetVersion(4)
	rp.Partition, rp.CurrentLeaderEpoch, rp.LeaderEpoch = p.replica.ID(), p.epoch, leaderEpoch
	req.ReplicaID = f.o.NodeID
	req.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{
		Topic: p.replica.Topic(), Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{rp},
	}}
	return req
}

// epochEndIn returns the result of a request for one partition.
func epochEndIn(res *kmsg.OffsetForLeaderEpochResponse) (storage.EpochEnd, error) {
	if len(res.Topics) != 1 || len(res.Topics[0].Partitions) != 1 {
		return storage.EpochEnd{}, errors.New("the leader's response to OffsetForLeaderEpoch names another partition")
	}
	got := res.Topics[0].Partitions[0]
	return storage.EpochEnd{Epoch: got.LeaderEpoch, EndOffset: got.EndOffset}, kerr.ErrorForCode(got.ErrorCode)
}

func (x *remoteStart) take(f *fetcher, res kmsg.Response, err error) (more bool) {
	if err == nil {
		err = x.learn(f, res)
	}
	if err == nil && x.localStart < 0 {
		return true
	}
	// Two logs that have a record of the same epoch at the same offset are equal up to it.
	for ; err == nil && len(x.candidates) > 0; x.candidates = x.candidates[1:] {
		s := x.candidates[0]
		end, known := x.epochEnds[s.LastEpoch()]
		if !known {
			return true
		}
		if end >= s.End {
			x.part.loading, err = f.loadPrefix(x.part.replica, s, x.logStart), errPrefixPending
		}
	}
	if err == nil && f.skipGap(x) {
		return false
	}
	f.retryRemote(x.action, x.part, cmp.Or(err, fmt.Errorf("no known remote segment of the leader's log reaches its local start %d", x.localStart)))
	return false
}

// learn takes the response to the last request.
func (x *remoteStart) learn(f *fetcher, res kmsg.Response) error {
	switch res := res.(type) {
	case *kmsg.ListOffsetsResponse:
		offset, err := offsetIn(res)
		switch {
		case err != nil:
			return err
		case offset < 0:
			return errors.New("the leader does not know where its log starts")
		case x.logStart < 0:
			x.logStart = offset
			return nil
		}
		x.localStart = offset
		return x.listCandidates(f)
	case *kmsg.OffsetForLeaderEpochResponse:
		got, err := epochEndIn(res)
		asked := x.candidates[0].LastEpoch()
		if x.epochEnds[asked] = got.EndOffset; got.Epoch != asked {
			x.epochEnds[asked] = -1
		}
		return err
	}
	return fmt.Errorf("unexpected response %T", res)
}

// listCandidates finds the segments after which the leader has everything locally.
func (x *remoteStart) listCandidates(f *fetcher) (err error) {
	ours := x.part.replica.Log().LogEnd()
	if !x.last && x.localStart <= max(ours, x.logStart) {
		return errPrefixPending // the leader's log has changed; the next fetch shows how
	}
	x.candidates, err = f.remoteSegments(x.part.replica, max(x.localStart-1, x.logStart, ours))
	x.listed = slices.Clone(x.candidates)
	// A segment that starts after a break would skip records that may be only on the leader.
	reach := x.localStart
	for i, s := range x.candidates {
		if s.Base > reach {
			x.candidates = x.candidates[:i]
			break
		}
		if x.last {
			reach = max(reach, s.End)
		}
	}
	if x.last {
		slices.Reverse(x.candidates)
	}
	// A copy that the store has lost may have been uploaded again, so the others get their turn.
	next := 1 + slices.IndexFunc(x.candidates, func(s storage.RemoteSegment) bool { return s.ID == x.part.lostCopy })
	x.candidates = slices.Concat(x.candidates[next:], x.candidates[:next])
	return err
}

// loadPrefix starts the task that reads a segment's state.
func (f *fetcher) loadPrefix(r *partition.Replica, s storage.RemoteSegment, logStart int64) *prefixLoad {
	ctx, cancel := clock.WithTimeout(f.all.life, f.o.Clock, f.o.Fetch.Timeout)
	l := &prefixLoad{segment: s.ID, cancel: cancel, done: make(chan struct{})}
	clock.Go(f.o.Clock, func() {
		defer cancel()
		epochs, producers, err := f.o.Remote.ReadState(ctx, r.TopicID(), r.ID(), s)
		if err == nil {
			l.prefix, err = storage.NewPrefixState(logStart, s, epochs, producers)
		}
		if err != nil {
			l.err = fmt.Errorf("reading the state of remote segment %d: %w", s.Base, err)
		}
		close(l.done)
	})
	return l
}
