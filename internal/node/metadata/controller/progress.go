package controller

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/image"
)

// The balancer watches the size of its moves' new replicas. A move is stalled when every one of them was seen at the same
// size for a whole window. A broker that does not respond proves nothing, and a new controller starts its own window.

const (
	// samplesPerWindow is how often sizes are read within StallMs.
	samplesPerWindow = 10
	// restWindows times StallMs is how long a stalled partition is left out.
	restWindows = 6
	// turnBytes is what other moves may copy, each, before a throttled move gets its turn.
	turnBytes = 10 << 20
)

// Measurement asks the driver to send Request to Broker, and to pass the response to Core.Measured.
type Measurement struct {
	Broker  *image.Broker
	Request *kmsg.DescribeLogDirsRequest

	copies    []*replicaCopy
	isOfDisks bool // it is for releaseThrottles
}

// replicaCopy is the progress of one new replica.
type replicaCopy struct {
	id       balance.ID
	measured bool
	bytes    int64
	sinceMs  int64 // when it was first seen at that size
	seenMs   int64 // when it was last seen
}

type copyKey struct {
	id          balance.ID
	broker      int32
	leaderEpoch int32 // a new leader may be able to serve what the old one could not
}

// progress is the balancer's soft state about stalls.
type progress struct {
	copies   map[copyKey]*replicaCopy
	sampleMs int64                   // when sizes are read next
	resting  map[balance.Stall]int64 // since when this controller has known each
}

// Measured takes the response to a Measurement.
func (c *Core) Measured(s Step, m Measurement, res *kmsg.DescribeLogDirsResponse) Result {
	if disks := c.soft.balancer.disks; m.isOfDisks && res.ErrorCode == 0 && disks != nil {
		disks[m.Broker.ID] = balance.DisksWithStalled(res)
	}
	sizes := balance.Sizes(res)
	failedDir := slices.ContainsFunc(res.Dirs, func(d kmsg.DescribeLogDirsResponseDir) bool { return d.ErrorCode != 0 })
	for _, r := range m.copies {
		bytes, listed := sizes[r.id]
		if res.ErrorCode != 0 || !listed && failedDir {
			continue
		}
		if !r.measured || bytes != r.bytes {
			r.measured, r.bytes, r.sinceMs = true, bytes, s.NowMs
		}
		r.seenMs = s.NowMs
	}
	return Result{}
}

// copyKeys lists the new replicas of a running move.
func copyKeys(id balance.ID, p *image.Partition) (keys []copyKey) {
	for _, broker := range p.Adding {
		keys = append(keys, copyKey{id, broker, p.LeaderEpoch})
	}
	return keys
}

// watchCopies keeps track of the new replicas of the running moves, and asks for their sizes when that is due.
func (b *balanceStep) watchCopies() {
	if b.o.StallMs <= 0 {
		return
	}
	img, due := b.d.Image(), due(&b.progress.sampleMs, max(b.o.StallMs/samplesPerWindow, 1), b.nowMs)
	copies, byBroker := map[copyKey]*replicaCopy{}, map[int32][]*replicaCopy{}
	for _, e := range b.runRecord.Moves {
		_, p, state := findPartition(img, e.ID)
		if !e.Running(state) {
			continue
		}
		for _, k := range copyKeys(e.ID, p) {
			if copies[k] = b.progress.copies[k]; copies[k] == nil {
				copies[k] = &replicaCopy{id: e.ID}
			}
			if due && active(img, k.broker) {
				byBroker[k.broker] = append(byBroker[k.broker], copies[k])
			}
		}
	}
	b.progress.copies = copies
	for _, id := range slices.Sorted(maps.Keys(byBroker)) {
		broker, _ := img.Broker(id)
		m := Measurement{Broker: broker, Request: sizeRequest(byBroker[id]), copies: byBroker[id]}
		b.res.Measurements = append(b.res.Measurements, m)
	}
}

func sizeRequest(copies []*replicaCopy) *kmsg.DescribeLogDirsRequest {
	req, index := kmsg.NewPtrDescribeLogDirsRequest(), map[string]int{}
	req.Version = req.MaxVersion()
	for _, r := range copies {
		i, ok := index[r.id.Topic]
		if !ok {
			i, index[r.id.Topic] = len(req.Topics), len(req.Topics)
			req.Topics = append(req.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: r.id.Topic})
		}
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, r.id.Partition)
	}
	return req
}

// stalled reports whether a running move has copied nothing for a whole window.
func (b *balanceStep) stalled(id balance.ID, p *image.Partition) bool {
	quietMs, pending := int64(-1), false
	for _, k := range copyKeys(id, p) {
		if slices.Contains(p.ISR, k.broker) {
			continue
		}
		r := b.progress.copies[k]
		if r == nil || !r.measured {
			return false
		}
		if !pending || r.seenMs-r.sinceMs < quietMs {
			quietMs, pending = r.seenMs-r.sinceMs, true
		}
	}
	return pending && quietMs >= b.o.StallMs && quietMs >= b.o.StallMs+b.throttleDelayMs(p)
}

// throttleDelayMs is how long the lowest throttle on the partition's brokers may keep a healthy move waiting.
func (b *balanceStep) throttleDelayMs(p *image.Partition) int64 {
	t := balance.Throttles{Defaults: b.defaults(), Brokers: map[int32]balance.BrokerConfigs{}}
	for _, id := range p.Replicas {
		t.Brokers[id] = balance.BrokerConfigs{Own: b.d.Image().Configs(image.ResourceBroker, strconv.Itoa(int(id)))}
	}
	rate := t.FindSlowest(balance.ID{}, balance.ListFlows(p.Replicas, p.Replicas), b.o.Rate)
	return int64(len(b.runRecord.Moves)) * turnBytes * 1000 / max(rate, 1)
}

// cancelStalled reverts a stalled move and leaves its partition out.
func (b *balanceStep) cancelStalled(e balance.Entry, p *image.Partition) {
	b.res.Warnings = append(b.res.Warnings, fmt.Sprintf(
		"automatic balancing cancels the move of %s to %v, which has copied nothing for %d s, and leaves the partition out for %d s; "+
			"check the logs of brokers %d and %v", e.ID, e.To, b.o.StallMs/1000, restWindows*b.o.StallMs/1000, p.Leader, without(p.Adding, p.ISR...)))
	b.edit([]balance.Edit{balance.Stall{ID: e.ID, Purpose: b.purpose(e.Move)}.Record()})
	b.commit(e.ID, moveAbandoned{}, nil)
	b.uneven = true
}

// endRests lets stalled partitions move again when their time is over, or the operator has deleted the key.
func (b *balanceStep) endRests() {
	resting := map[balance.Stall]int64{}
	for _, s := range balance.ReadStalls(b.defaults()) {
		sinceMs, known := b.progress.resting[s]
		if !known {
			sinceMs = b.nowMs
		}
		if b.nowMs-sinceMs < restWindows*b.o.StallMs {
			resting[s] = sinceMs
		} else {
			b.edit([]balance.Edit{s.Forget()})
		}
	}
	for s := range b.progress.resting {
		if _, ok := resting[s]; !ok {
			b.uneven, b.rounds = true, 0
		}
	}
	b.progress.resting = resting
}
