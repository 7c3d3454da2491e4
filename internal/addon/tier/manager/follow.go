package manager

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/addon/tier"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/config"
	"weir/internal/common/protocol/query"
	"weir/internal/node/metadata/image"
)

const (
	fetchBytes          = 4 << 20
	fetchPartitionBytes = 1 << 20
)

// follower reads the feeds that one broker leads, as a consumer.
type follower struct {
	m      *Manager
	feeds  []*feed
	stop   context.CancelFunc
	leader query.Client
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
			node := m.o.Connect(leader, fmt.Sprintf("broker-%d-remote-log-metadata-reader", m.o.NodeID))
			defer node.Close()
			f.leader = node.Do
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
	f.fetch(ctx, positioned, wait+time.Millisecond)
}

// findEnds asks where feeds start and end. A fetch would not do for the end: the high watermark of a new leader may be
// below what was committed, and only ListOffsets says so (KIP-207).
func (f *follower) findEnds(ctx context.Context, feeds []*feed) {
	var partitions []query.Partition
	for _, x := range feeds {
		p := query.Partition{Topic: tier.MetadataTopic, Index: x.id.Partition, LeaderEpoch: f.m.leaderEpoch(x)}
		partitions = append(partitions, p)
	}
	leader := f.leader.WithTimeout(f.m.o.Clock, f.m.o.RequestTimeout)
	// Each result repeats the error of its request.
	starts, _ := leader.ListOffsets(ctx, query.Lookup{Timestamp: query.Earliest}, partitions...)
	ends, _ := leader.ListOffsets(ctx, query.Lookup{Timestamp: query.Latest}, partitions...)
	for i, x := range feeds {
		if err := cmp.Or(starts[i].Err, ends[i].Err); err != nil {
			f.record(ctx, x, err)
		} else {
			f.m.advance(x, startPosition, position{next: starts[i].Value, lastEpoch: -1, end: ends[i].Value}, nil)
		}
	}
}

func (f *follower) fetch(ctx context.Context, feeds []*feed, wait time.Duration) {
	positions, from := make([]position, len(feeds)), make([]query.Position, len(feeds))
	for i, x := range feeds {
		at := x.position()
		positions[i] = at
		from[i] = query.Position{
			Index: x.id.Partition, Offset: at.next, LeaderEpoch: f.m.leaderEpoch(x), LastEpoch: at.lastEpoch,
		}
	}
	leader := f.leader.WithTimeout(f.m.o.Clock, f.m.o.RequestTimeout+f.m.o.FetchWait)
	results := leader.Fetch(ctx, query.Fetch{
		Topic: tier.MetadataTopic, TopicID: feeds[0].id.Topic,
		MaxBytes: fetchBytes, PartitionBytes: fetchPartitionBytes, Wait: wait,
	}, from...)
	for i, x := range feeds {
		f.record(ctx, x, f.apply(x, positions[i], results[i]))
	}
}

// apply takes one partition of a fetch response.
func (f *follower) apply(x *feed, at position, fetched query.Fetched) error {
	row, err := fetched.Row, fetched.Err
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
