package controller

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/image"
)

// trafficSample watches the leaders' logs grow while the balancer waits for brokers to settle, so it delays no repair.
// Without one, every restart of a broker would undo the leaders that weir rebalance has chosen.
type trafficSample struct {
	leaders  map[int32]*watchedLeader
	readings int // that were requested
	nextMs   int64
	complete bool // the meters no longer change, so a survey may read them
}

// watchedLeader has a meter and the latest size for each partition that a broker led when the sample began.
type watchedLeader struct {
	balance.Sample
	sizes []*replicaCopy
}

const (
	// readingsPerSettle makes a sample end well before SettleMs have passed.
	readingsPerSettle = 2 * (balance.Readings - 1)
	// minReadingMs is the least time between readings that says anything about a rate.
	minReadingMs = 200
)

// sampleTraffic records the sizes that have arrived and asks for the next ones, when that is due.
func (b *balanceStep) sampleTraffic() {
	img, intervalMs := b.d.Image(), b.o.SettleMs/readingsPerSettle
	if !b.o.Enabled || !b.wantsEvenPlan() && !b.evacuate || intervalMs < minReadingMs {
		b.traffic = nil
		return
	}
	if b.traffic == nil {
		b.traffic = newTrafficSample(img)
	}
	s := b.traffic
	if s.complete || b.nowMs < s.nextMs {
		return
	}
	s.complete = s.readings == balance.Readings
	s.nextMs = b.nowMs + intervalMs
	s.readings++
	for _, id := range slices.Sorted(maps.Keys(s.leaders)) {
		leader := s.leaders[id]
		for i, size := range leader.sizes {
			if size.measured {
				leader.Meters[i].Record(size.bytes, size.seenMs)
			}
		}
		if broker, ok := img.Broker(id); ok && broker.Active() && !s.complete {
			req := kmsg.NewPtrDescribeLogDirsRequest()
			req.Version = req.MaxVersion()
			m := Measurement{Broker: broker, Request: req, copies: leader.sizes}
			b.res.Measurements = append(b.res.Measurements, m)
		}
	}
}

func newTrafficSample(img *image.Image) *trafficSample {
	s := &trafficSample{leaders: map[int32]*watchedLeader{}}
	for t := range img.Topics() {
		for i, p := range t.Partitions() {
			if p.Leader == image.NoLeader {
				continue
			}
			if s.leaders[p.Leader] == nil {
				s.leaders[p.Leader] = &watchedLeader{}
			}
			leader, id := s.leaders[p.Leader], balance.ID{Topic: t.Name, Partition: i}
			leader.Meters = append(leader.Meters, balance.Meter{ID: id})
			leader.sizes = append(leader.sizes, &replicaCopy{id: id})
		}
	}
	return s
}

// addTraffic gives a survey the sample, unless that lacks a broker, which would pass for an idle one.
func (b *balanceStep) addTraffic(s *Survey) {
	if b.traffic == nil || !b.traffic.complete {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(b.traffic.leaders)) {
		if !b.traffic.leaders[id].HasRates() {
			b.warn(fmt.Sprintf("automatic balancing ignores traffic, which it could not measure on broker %d", id))
			return
		}
	}
	for i, role := range s.roles {
		s.roles[i].Throttle = b.o.Rate
		if leader := b.traffic.leaders[role.ID]; leader != nil {
			s.roles[i].Sample = &leader.Sample
		}
	}
}
