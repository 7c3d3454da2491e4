package sim

import (
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/rng"
	"weir/internal/node/metadata/image"
	"weir/internal/node/share"
)

const (
	shareGroup  = "sharers"
	shareLockMs = 1000 // the lowest that the key allows
)

// drawShares gives some runs a share group.
func (s *Settings) drawShares(d *rng.Source) {
	if s.Workers || s.Detection.scripted() || d.IntN(6) > 0 {
		return
	}
	s.Shares, s.Deliveries, s.SnapshotEvery = true, 2+d.IntN(4), []int{0, 3, 500}[d.IntN(3)]
	s.DeadLetters, s.ResetLatest = d.IntN(3) > 0, d.IntN(2) == 0
	if s.Deliveries == share.UsualDeliveries || !s.DeadLetters && s.Deliveries%2 == 1 {
		s.Deliveries = 0
	}
	s.Producers, s.Length = 1, 2500*time.Millisecond
	s.FaultEvery, s.DelayMs = time.Duration(200+100*d.IntN(3))*time.Millisecond, min(s.DelayMs, 5)
}

// deliveryLimit returns after how many deliveries a record may be given up.
func (s Settings) deliveryLimit() int {
	switch {
	case s.Deliveries > 0:
		return s.Deliveries
	case s.DeadLetters:
		return share.UsualDeliveries
	}
	return math.MaxInt
}

// coordinated reports whether the run has clients of coordinators.
func (s Settings) coordinated() bool { return s.Workers || s.Shares }

// configureShareGroup comes before the topics in the metadata log, so that every leader knows it. An empty reset
// leaves the default.
func (w *World) configureShareGroup(reset string) kmsg.Request {
	r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceType(image.ResourceGroup), ResourceName: shareGroup}
	configs := [][2]string{{"share.renew.acknowledge.enable", "true"}}
	if reset != "" {
		configs = append(configs, [2]string{"share.auto.offset.reset", reset})
	}
	if w.set.Deliveries > 0 {
		configs = append(configs, [2]string{"share.delivery.count.limit", fmt.Sprint(w.set.Deliveries)})
	}
	if w.set.DeadLetters {
		configs = append(configs, [2]string{"errors.deadletterqueue.topic.name", queueTopic},
			[2]string{"errors.deadletterqueue.copy.record.enable", "true"})
	}
	for _, c := range configs {
		r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: c[0], Value: &c[1]})
	}
	return &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{r}}
}

func (w *World) startSharers(parts []part) {
	w.count.ShareRuns++
	w.inputs, w.offsets = parts[:2], parts[2].id
	d := &deliveries{w: w, state: parts[3], records: []map[int64]*shared{{}, {}}, starts: make([]shareStart, len(w.inputs))}
	if w.set.DeadLetters {
		d.queue = parts[4]
	}
	w.check.shares = d
	w.check.byID[d.state.id].pruned = true
	for i := range int32(3) {
		c := &sharer{client: client{w: w, lanes: -200 - i}}
		d.members = append(d.members, c)
		w.clients.Go(c.run)
	}
	w.clients.Go(w.watchStartOffsets)
}
