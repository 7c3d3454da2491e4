package replication

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/base/wake"
	"weir/internal/replication/handover"
	"weir/internal/replication/runaway"
	"weir/internal/storage/checkpoint"
)

const (
	sizesTimeout = 5 * time.Second
	// A leader's sizes are requested again after sizesRefresh, and are not used after sizesExpiry.
	sizesRefresh, sizesExpiry = 10 * time.Second, time.Minute
)

// leaderSizes learns how large the logs of other brokers are, and which of them are short of space. It sends one
// request for all logs of a broker.
type leaderSizes struct {
	o    *Options
	wake chan struct{}

	mu      sync.Mutex // never held during a request
	wanted  map[int32]bool
	reports map[int32]sizeReport
}

type sizeReport struct {
	at    time.Time
	sizes map[checkpoint.TopicPartition]uint64
	short map[checkpoint.TopicPartition]bool // their disk is short of space
}

func newLeaderSizes(o *Options) *leaderSizes {
	return &leaderSizes{o: o, wake: make(chan struct{}, 1), wanted: map[int32]bool{}, reports: map[int32]sizeReport{}}
}

// find never waits for the leader. The size is zero if the leader has responded without it, as when an ACL is missing.
func (l *leaderSizes) find(leader int32, name checkpoint.TopicPartition) (size uint64, responded bool) {
	report := l.findReport(leader)
	return report.sizes[name], report.sizes != nil
}

// findReport returns the zero value unless the broker has responded recently. It requests a new report if one is due.
func (l *leaderSizes) findReport(leader int32) sizeReport {
	l.mu.Lock()
	defer l.mu.Unlock()
	report, found := l.reports[leader]
	age := l.o.Clock.Now().Sub(report.at)
	if !found || age >= sizesRefresh {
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
	for _, leader := range leaders {
		report, err := l.request(ctx, leader)
		if err != nil {
			l.o.Logger.Debug("cannot learn the sizes of a leader's logs", "leader", leader, "err", err)
		}
		l.mu.Lock()
		delete(l.wanted, leader)
		if err == nil {
			l.reports[leader] = report
		}
		l.mu.Unlock()
	}
}

func (l *leaderSizes) request(ctx context.Context, leader int32) (sizeReport, error) {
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
		at:    l.o.Clock.Now(),
		sizes: map[checkpoint.TopicPartition]uint64{},
		short: map[checkpoint.TopicPartition]bool{},
	}
	for _, dir := range described.Dirs {
		report.add(dir)
	}
	return report, nil
}

func (r sizeReport) add(dir kmsg.DescribeLogDirsResponseDir) {
	isShort := isShortOfSpace(dir)
	for _, t := range dir.Topics {
		for _, p := range t.Partitions {
			if p.IsFuture || p.Size <= 0 {
				continue
			}
			name := checkpoint.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			r.sizes[name] = uint64(p.Size)
			if isShort {
				r.short[name] = true
			}
		}
	}
}

// isShortOfSpace judges another broker's directory. Negative sizes are unknown.
func isShortOfSpace(dir kmsg.DescribeLogDirsResponseDir) bool {
	if dir.TotalBytes <= 0 || dir.UsableBytes < 0 {
		return false
	}
	var logs int64
	for _, t := range dir.Topics {
		for _, p := range t.Partitions {
			logs += p.Size
		}
	}
	free, total := uint64(dir.UsableBytes), uint64(dir.TotalBytes)
	return !handover.HasRoom(free, total) || runaway.MayRefuse(dir.TotalBytes, findRoom(free, total), logs)
}
