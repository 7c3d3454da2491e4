package manager

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/tier"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/config"
	"weir/internal/node/coordinator"
	"weir/internal/node/metadata/image"
)

const (
	fetchBytes          = 4 << 20
	fetchPartitionBytes = 1 << 20
	// The timestamps by which ListOffsets asks for the ends of a log.
	latestOffset, earliestOffset int64 = -1, -2
)

var errNoPartition = errors.New("the response lacks the partition")

// follower reads the feeds that one broker leads, as a consumer.
type follower struct {
	m      *Manager
	feeds  []*feed
	stop   context.CancelFunc
	node   coordinator.Node
	failed map[*feed]*retry
}

// assignFollowers gives each leader of needed feeds a follower. Only Run calls it.
func (m *Manager) assignFollowers(ctx context.Context) {
	m.mu.Lock()
	m.updateFeedsLocked()
	img, feeds := m.mu.image, sortedValues(m.mu.feeds)
	m.topicMissing = m.mu.topic.partitions == 0 && slices.ContainsFunc(slices.Collect(maps.Values(m.mu.members)), func(p *member) bool {
		return config.Tiered(img.Configs(image.ResourceTopic, p.name.Topic))
	})
	m.mu.Unlock()
	wanted := map[int32][]*feed{}
	for _, f := range feeds {
		if p := img.Partition(f.id); p != nil && p.Leader != image.NoLeader {
			wanted[p.Leader] = append(wanted[p.Leader], f)
		}
	}
	for _, leader := range slices.Sorted(maps.Keys(m.followers)) {
		if f := m.followers[leader]; !slices.Equal(f.feeds, wanted[leader]) {
			f.stop()
			delete(m.followers, leader)
		}
	}
	for _, leader := range slices.Sorted(maps.Keys(wanted)) {
		if m.followers[leader] != nil {
			continue
		}
		ctx, stop := context.WithCancel(ctx)
		f := &follower{m: m, feeds: wanted[leader], stop: stop, failed: map[*feed]*retry{}}
		m.followers[leader] = f
		m.start(func() {
			f.node = m.o.Connect(leader, fmt.Sprintf("broker-%d-remote-log-metadata-reader", m.o.NodeID))
			defer f.node.Close()
			for ctx.Err() == nil {
				f.poll(ctx)
			}
		})
	}
}

// poll sends one round of requests. A feed that has failed is left out for a while, so that it does not hold up the others.
func (f *follower) poll(ctx context.Context) {
	now, wait := f.m.o.Clock.Now(), f.m.o.FetchWait
	var fresh, positioned []*feed
	for _, x := range f.feeds {
		switch r := f.failed[x]; {
		case r != nil && now.Before(r.at):
			wait = min(wait, r.at.Sub(now))
		case x.position().next == unknown:
			fresh = append(fresh, x)
		default:
			positioned = append(positioned, x)
		}
	}
	if len(fresh) > 0 {
		f.findEnds(ctx, fresh)
		wait = 0
	}
	if len(positioned) == 0 {
		clock.Sleep(ctx, f.m.o.Clock, wait)
		return
	}
	f.fetch(ctx, positioned, int32(wait.Milliseconds())+1)
}

// findEnds asks where feeds start and end. A fetch would not do for the end: the high watermark of a new leader may be
// below what was committed, and only ListOffsets says so (KIP-207).
func (f *follower) findEnds(ctx context.Context, feeds []*feed) {
	starts, startErrs := f.listOffsets(ctx, feeds, earliestOffset)
	ends, endErrs := f.listOffsets(ctx, feeds, latestOffset)
	for i, x := range feeds {
		if err := cmp.Or(startErrs[i], endErrs[i]); err != nil {
			f.record(ctx, x, err)
		} else {
			f.m.advance(x, startPosition, position{next: starts[i], lastEpoch: -1, end: ends[i]}, nil)
		}
	}
}

func (f *follower) listOffsets(ctx context.Context, feeds []*feed, timestamp int64) ([]int64, []error) {
	topic := kmsg.ListOffsetsRequestTopic{Topic: tier.MetadataTopic}
	for _, x := range feeds {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp, p.CurrentLeaderEpoch = x.id.Partition, timestamp, f.m.leaderEpoch(x)
		topic.Partitions = append(topic.Partitions, p)
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID, req.Topics = -1, []kmsg.ListOffsetsRequestTopic{topic}
	res, err := request[*kmsg.ListOffsetsResponse](ctx, f.m, f.node, req, 0)
	offsets, errs := make([]int64, len(feeds)), make([]error, len(feeds))
	for i, x := range feeds {
		if errs[i] = err; err != nil {
			continue
		}
		errs[i] = errNoPartition
		for _, t := range res.Topics {
			for _, p := range t.Partitions {
				if p.Partition == x.id.Partition && (p.ErrorCode != 0 || p.Offset >= 0) {
					offsets[i], errs[i] = p.Offset, kerr.ErrorForCode(p.ErrorCode)
				}
			}
		}
	}
	return offsets, errs
}

func (f *follower) fetch(ctx context.Context, feeds []*feed, waitMs int32) {
	topic := kmsg.FetchRequestTopic{Topic: tier.MetadataTopic, TopicID: feeds[0].id.Topic}
	positions := make([]position, len(feeds))
	for i, x := range feeds {
		positions[i] = x.position()
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.PartitionMaxBytes, p.CurrentLeaderEpoch = x.id.Partition, fetchPartitionBytes, f.m.leaderEpoch(x)
		p.FetchOffset, p.LastFetchedEpoch = positions[i].next, positions[i].lastEpoch
		topic.Partitions = append(topic.Partitions, p)
	}
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.SessionEpoch, req.MaxWaitMillis, req.MinBytes, req.MaxBytes = -1, -1, waitMs, 1, fetchBytes
	req.Topics = []kmsg.FetchRequestTopic{topic}
	res, err := request[*kmsg.FetchResponse](ctx, f.m, f.node, req, f.m.o.FetchWait)
	rows := map[int32]*kmsg.FetchResponseTopicPartition{}
	if err == nil {
		err = kerr.ErrorForCode(res.ErrorCode)
		for _, t := range res.Topics {
			for i := range t.Partitions {
				rows[t.Partitions[i].Partition] = &t.Partitions[i]
			}
		}
	}
	for i, x := range feeds {
		if err != nil {
			f.record(ctx, x, err)
		} else {
			f.record(ctx, x, f.apply(x, positions[i], rows[x.id.Partition]))
		}
	}
}

// apply takes one partition of a fetch response.
func (f *follower) apply(x *feed, at position, row *kmsg.FetchResponseTopicPartition) error {
	if row == nil {
		return errNoPartition
	}
	err := kerr.ErrorForCode(row.ErrorCode)
	if errors.Is(err, kerr.OffsetOutOfRange) || err == nil && row.DivergingEpoch.EndOffset >= 0 {
		f.m.reload(x, at)
		return errors.New("the partition has lost records, and is read again")
	}
	if err != nil {
		return err
	}
	buffers := f.m.o.Buffers.Get()
	segments, to, bad, err := parseBatches(row.RecordBatches, at, buffers)
	f.m.o.Buffers.Put(buffers)
	if bad.count > 0 {
		notice.Report(f.m.o.Logger, notice.RemoteMetadataDamaged, tier.MetadataTopic,
			"partition", x.id.Partition, "offset", bad.offset, "records", bad.count,
			"cause", fmt.Sprint("skipped: ", bad.cause))
	}
	if len(row.RecordBatches) == 0 && to.next < to.end && row.HighWatermark < to.end {
		// Either a new leader is catching up, or an unclean election has removed the end. ListOffsets tells them apart.
		f.m.reload(x, at)
		return kerr.OffsetNotAvailable
	}
	f.m.advance(x, at, to, segments)
	return err
}

// record notes the outcome of a request for a feed.
func (f *follower) record(ctx context.Context, x *feed, err error) {
	if err == nil || ctx.Err() != nil {
		delete(f.failed, x)
		return
	}
	r := f.failed[x]
	if r == nil {
		r = &retry{}
		f.failed[x] = r
	}
	// Clients wait for a feed, and most failures end with an election, so the pauses start short and stay so.
	if f.m.postpone(r, f.m.o.Backoff/16, f.m.o.Backoff); f.m.isLasting(r, err) {
		notice.Report(f.m.o.Logger, notice.RemoteMetadataUnavailable, tier.MetadataTopic, "partition", x.id.Partition, "operation", "read", "err", err)
		if !x.failing.Swap(true) {
			f.m.publish(f.m.listUnloaded(), false)
		}
	}
}

// leaderEpoch lets a deposed leader of a feed refuse a request.
func (m *Manager) leaderEpoch(f *feed) int32 {
	if p := m.image().Partition(f.id); p != nil {
		return p.LeaderEpoch
	}
	return -1
}

// advance applies records to a feed and publishes the views that they change.
func (m *Manager) advance(f *feed, from, to position, segments []*tier.Segment) {
	changed, loaded := f.advance(from, to, segments)
	if loaded || len(changed) > 0 {
		m.publish(changed, loaded)
	}
}

// reload has a feed read again from its start. Its partitions have no view meanwhile.
func (m *Manager) reload(f *feed, at position) {
	wasLoaded := f.loaded.Load()
	if f.reset(at) && wasLoaded {
		notice.Report(m.o.Logger, notice.RemoteMetadataDamaged, tier.MetadataTopic,
			"partition", f.id.Partition, "offset", at.next, "cause", "its log was truncated")
		m.publish(nil, true)
	}
}
