package replication

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/wake"
	"weir/internal/node/replication/handover"
	"weir/internal/node/replication/runaway"
	"weir/internal/node/storage/checkpoint"
)

const (
	sizesTimeout = 5 * time.Second
	// A leader's sizes are requested again after sizesRefresh, and are not used after sizesExpiry.
	sizesRefresh, sizesExpiry = 10 * time.Second, time.Minute
)

// leaderSizes learns how large the logs of other brokers are, and how much space their disks have. It sends one
// request for all logs of a broker.
type leaderSizes struct {
	o    *Options
	wake chan struct{}

	mu      sync.Mutex // never held during a request
	wanted  map[int32]bool
	reports map[int32]sizeReport
}

type sizeReport struct {
	at    time.Time // when it was requested
	sizes map[checkpoint.TopicPartition]uint64
	disks map[checkpoint.TopicPartition]*peerDisk
}

// peerDisk is the space of another broker's log directory. The zero value is a directory of unknown size.
type peerDisk struct {
	total, room int64
	isShort     bool
}

func (r sizeReport) findDisk(name checkpoint.TopicPartition) peerDisk {
	if d := r.disks[name]; d != nil {
		return *d
	}
	return peerDisk{}
}

func newLeaderSizes(o *Options) *leaderSizes {
	return &leaderSizes{o: o, wake: make(chan struct{}, 1), wanted: map[int32]bool{}, reports: map[int32]sizeReport{}}
}

// find never waits for the leader. The size is zero if the leader has responded without it, as when an ACL is missing.
func (l *leaderSizes) find(leader int32, name checkpoint.TopicPartition) (size uint64, responded bool) {
	report := l.findReport(leader, sizesRefresh)
	return report.sizes[name], report.sizes != nil
}

// findReport returns the zero value unless the broker has responded recently. It requests a new report if the last
// one is as old as refresh.
func (l *leaderSizes) findReport(leader int32, refresh time.Duration) sizeReport {
	l.mu.Lock()
	defer l.mu.Unlock()
	report, found := l.reports[leader]
	age := l.o.Clock.Now().Sub(report.at)
	if !found || age >= refresh {
		l.wanted[leader] = true
		wake.Signal(l.wake)
	}
	if !found || age >= sizesExpiry {
		return sizeReport{}
	}
	return report
}

func (l *leaderSizes) run(ctx context.Context) {
	for ctx.Err() == nil {
		l.refresh(ctx)
		clock.Select(ctx, l.o.Clock, l.wake, nil, nil)
	}
}

// refresh asks the leaders whose sizes are wanted. After a failure, the next call of find causes a retry.
func (l *leaderSizes) refresh(ctx context.Context) {
	l.mu.Lock()
	leaders := slices.Sorted(maps.Keys(l.wanted))
	l.mu.Unlock()
	var requests clock.WaitGroup // a silent broker must not delay the others' reports
	for _, leader := range leaders {
		requests.Go(l.o.Clock, func() { l.update(ctx, leader) })
	}
	requests.Wait(l.o.Clock)
}

func (l *leaderSizes) update(ctx context.Context, leader int32) {
	report, err := l.request(ctx, leader)
	if err != nil {
		l.o.Logger.Debug("cannot learn the sizes of a leader's logs", "leader", leader, "err", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.wanted, leader)
	if err == nil {
		l.reports[leader] = report
	}
}

func (l *leaderSizes) request(ctx context.Context, leader int32) (sizeReport, error) {
	began := l.o.Clock.Now()
	ctx, cancel := clock.WithTimeout(ctx, l.o.Clock, sizesTimeout)
	defer cancel()
	peer := l.o.Connect(leader, fmt.Sprintf("broker-%d-repair", l.o.NodeID))
	defer peer.Close()
	response, err := peer.Do(ctx, kmsg.NewPtrDescribeLogDirsRequest())
	if err != nil {
		return sizeReport{}, err
	}
	described, ok := response.(*kmsg.DescribeLogDirsResponse)
	if !ok {
		return sizeReport{}, fmt.Errorf("unexpected response %T", response)
	}
	report := sizeReport{
		at:    began,
		sizes: map[checkpoint.TopicPartition]uint64{},
		disks: map[checkpoint.TopicPartition]*peerDisk{},
	}
	for _, dir := range described.Dirs {
		report.add(dir)
	}
	return report, nil
}

func (r sizeReport) add(dir kmsg.DescribeLogDirsResponseDir) {
	space := new(measurePeerDisk(dir))
	for _, t := range dir.Topics {
		for _, p := range t.Partitions {
			if p.IsFuture {
				continue
			}
			name := checkpoint.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			r.sizes[name] = uint64(max(p.Size, 0))
			r.disks[name] = space
		}
	}
}

// measurePeerDisk treats negative sizes as unknown.
func measurePeerDisk(dir kmsg.DescribeLogDirsResponseDir) peerDisk {
	if dir.TotalBytes <= 0 || dir.UsableBytes < 0 {
		return peerDisk{}
	}
	var logs int64
	for _, t := range dir.Topics {
		for _, p := range t.Partitions {
			logs += p.Size
		}
	}
	free, total := uint64(dir.UsableBytes), uint64(dir.TotalBytes)
	room := findRoom(free, total)
	isShort := !handover.HasRoom(free, total) || runaway.MayRefuse(dir.TotalBytes, room, logs)
	return peerDisk{total: dir.TotalBytes, room: room, isShort: isShort}
}
