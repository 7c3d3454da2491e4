package fetch

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/replication/follower"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/epoch"
)

// After a loss or an unclean election, no remote segment of the leader's log may end at or above its local start. The next
// upload would, but below min.insync.replicas the leader commits nothing that it could upload. So a follower that has waited
// in vain starts at the leader's local start, with the leader's epochs. Of the earlier producers it learns only those
// whose transactions were aborted across that offset.

// askLastTiered is the timestamp for which ListOffsets returns the last offset in remote storage, from lastTieredVersion on.
const (
	askLastTiered     int64 = -5
	lastTieredVersion int16 = 9
)

// gapWait is since when a follower has found no segment for a local start of its leader.
type gapWait struct {
	localStart int64
	since      time.Time
}

// gapStart asks the leader for the epochs of its prefix, the newest first, then for the aborted transactions at its local
// start, and then for its last remote offset.
type gapStart struct {
	action follower.Action
	part   *copied

	logStart, localStart int64            // the leader's
	newer                storage.EpochEnd // the epoch whose start is asked for next; its end is -1 at first
	entries              []epoch.Entry    // the newest first
	complete             bool
	rejected             []storage.RemoteSegment

	fetched      bool // the leader has responded to the read at its local start
	abortedKnown bool // that response had a batch, and so lists the aborts
	aborted      []storage.AbortedTxn
}

// skipGap takes an inquiry that found no segment, and reports whether a gapStart continues it.
func (f *fetcher) skipGap(x *remoteStart) bool {
	p, now := x.part, f.o.Clock.Now()
	if x.localStart <= max(p.replica.Log().LogEnd(), x.logStart) {
		return false
	}
	if p.gap.localStart != x.localStart {
		p.gap = gapWait{x.localStart, now}
	}
	if now.Sub(p.gap.since) < f.o.Fetch.Timeout || f.host.Image().Features().ListOffsetsVersion() < lastTieredVersion {
		return false
	}
	p.gap.since = now
	f.astray = append(f.astray, &gapStart{
		action: x.action, part: p, logStart: x.logStart, localStart: x.localStart, rejected: x.listed,
		newer: storage.EpochEnd{Epoch: p.epoch + 1, EndOffset: -1},
	})
	return true
}

func (x *gapStart) replica() *partition.Replica { return x.part.replica }

func (x *gapStart) request(f *fetcher) kmsg.Request {
	switch {
	case !x.complete:
		return f.epochEnd(x.part, x.newer.Epoch-1)
	case !x.fetched:
		return x.readCommitted(f)
	}
	return f.listOffsets(x.part, askLastTiered)
}

// readCommitted asks for the first local batch as a consumer does, because a follower gets no list of aborted transactions.
func (x *gapStart) readCommitted(f *fetcher) kmsg.Request {
	r, req, p := x.part.replica, kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	req.SetVersion(f.host.Image().Features().FetchVersion())
	p.Partition, p.CurrentLeaderEpoch, p.FetchOffset, p.PartitionMaxBytes = r.ID(), x.part.epoch, x.localStart, 1
	req.ReplicaID, req.IsolationLevel, req.MaxBytes = -1, int8(partition.ReadCommitted), 1
	req.Topics = []kmsg.FetchRequestTopic{{Topic: r.Topic(), TopicID: r.TopicID(), Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return req
}

// learnAborted goes on without the list if the leader cannot give one: it may need this follower to commit the batch.
func (x *gapStart) learnAborted(res *kmsg.FetchResponse) error {
	if len(res.Topics) != 1 || len(res.Topics[0].Partitions) != 1 {
		return cmp.Or(kerr.ErrorForCode(res.ErrorCode), errors.New("the leader's response to Fetch names another partition"))
	}
	got := res.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(got.ErrorCode); err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return err
	}
	x.fetched, x.abortedKnown = true, len(got.RecordBatches) > 0
	for _, t := range got.AbortedTransactions {
		if t.FirstOffset < x.localStart {
			x.aborted = append(x.aborted, storage.AbortedTxn{ProducerID: t.ProducerID, FirstOffset: t.FirstOffset})
		}
	}
	return nil
}

func (x *gapStart) take(f *fetcher, res kmsg.Response, err error) (more bool) {
	if err == nil {
		switch res := res.(type) {
		case *kmsg.OffsetForLeaderEpochResponse:
			if err = x.learnEpoch(res); err == nil {
				return true
			}
		case *kmsg.FetchResponse:
			if err = x.learnAborted(res); err == nil {
				return true
			}
		case *kmsg.ListOffsetsResponse:
			err = x.restart(f, res)
		default:
			err = fmt.Errorf("unexpected response %T", res)
		}
	}
	if err != nil {
		f.retryRemote(x.action, x.part, err)
	}
	return false
}

// learnEpoch takes the end of an epoch, which is the start of the one after it.
func (x *gapStart) learnEpoch(res *kmsg.OffsetForLeaderEpochResponse) error {
	got, err := epochEndIn(res)
	switch {
	case err != nil:
		return err
	case got.Epoch < 0 || got.Epoch >= x.newer.Epoch || got.EndOffset < 0:
		return errors.New("the leader does not know the epochs of its remote records")
	case got.EndOffset == x.newer.EndOffset && len(x.entries) > 0: // every epoch before a history ends where that begins
		x.complete = true
		return nil
	case x.newer.EndOffset >= 0:
		x.entries = append(x.entries, epoch.Entry{Epoch: x.newer.Epoch, StartOffset: got.EndOffset})
	}
	x.newer, x.complete = got, got.EndOffset <= x.logStart || got.Epoch == 0
	if got.Epoch == 0 && got.EndOffset > x.logStart {
		x.entries = append(x.entries, epoch.Entry{StartOffset: x.logStart})
	}
	return nil
}

// restart ends the action, unless the leader knows of later remote records than this broker: then the view is merely behind.
func (x *gapStart) restart(f *fetcher, res *kmsg.ListOffsetsResponse) error {
	last, err := offsetIn(res)
	if err != nil {
		return err
	}
	view, err := f.remoteView(x.part.replica)
	if err != nil {
		return err
	}
	now := slices.DeleteFunc(view.Copies(), func(s storage.RemoteSegment) bool { return s.End < x.localStart })
	if !slices.EqualFunc(now, x.rejected, func(a, b storage.RemoteSegment) bool { return a.ID == b.ID }) {
		return errPrefixPending // the next attempt may find a segment
	}
	slices.Reverse(x.entries)
	history, known := epoch.Build(x.entries), x.logStart
	for _, end := range view.Ranges(history, x.logStart) {
		known = max(known, end)
	}
	if known <= last {
		return fmt.Errorf("the leader's remote segments reach offset %d, and this broker has not read of them yet", last)
	}
	f.o.Logger.Warn("no remote segment reaches the leader's local start; "+
		"starting there without the state of earlier producers",
		"partition", x.part.replica.String(), "leader", f.key.leader, "start", x.localStart, "aborted_transactions_known", x.abortedKnown)
	f.restartAfter(x.action, x.part, storage.PrefixState{
		LogStart: x.logStart, End: x.localStart, Epochs: history.Below(x.localStart), Producers: storage.AbortedSnapshot(x.aborted),
	})
	return nil
}
