package replication

import (
	"strconv"
	"sync"
	"sync/atomic"

	"weir/internal/common/base/notice"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/racks"
	"weir/internal/node/replication/partition"
)

// rackState is weir.min.insync.racks as this broker applies it.
type rackState struct {
	m       *Manager
	o       *Options
	recount atomic.Bool // the rule or a partition has changed since short was counted

	mu    sync.Mutex
	short RackCounts // last reported
}

// RackCounts counts the led partitions that are in sync in fewer racks than weir.min.insync.racks.
type RackCounts struct {
	OutOfSync int // their replicas span enough racks
	Misplaced int // they do not
}

func (s *rackState) subject() string { return strconv.Itoa(int(s.o.NodeID)) }

// CountShortOfRacks walks all replicas, if the rule is on.
func (m *Manager) CountShortOfRacks() (c RackCounts) {
	img := m.image.Load()
	rule := racks.Of(img)
	if !rule.On() {
		return c
	}
	m.Each(func(r *partition.Replica) {
		switch p := img.Partition(image.PartitionID{Topic: r.TopicID(), Partition: r.ID()}); {
		case p == nil || p.Leader != m.o.NodeID || rule.Met(p.ISR):
		case rule.Met(p.Replicas):
			c.OutOfSync++
		default:
			c.Misplaced++
		}
	})
	return c
}

// reportRacks keeps the notice about partitions in too few racks current.
func (s *rackState) reportRacks() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.recount.Swap(false) && s.short == (RackCounts{}) {
		return
	}
	short, before := s.m.CountShortOfRacks(), s.short
	s.short = short
	switch {
	case short != RackCounts{}:
		writes := "continue"
		if racks.Of(s.m.image.Load()).Strict {
			writes = "refused"
		}
		report := notice.Report
		if short == before {
			report = notice.Remember
		}
		report(s.o.Logger, notice.TooFewRacks, s.subject(),
			"out_of_sync", short.OutOfSync, "misplaced", short.Misplaced, "writes", writes)
	case before != short:
		notice.Forget(s.o.Logger, notice.TooFewRacks, s.subject())
		s.o.Logger.Info("all partitions that this broker leads are in sync in enough racks again")
	}
}
