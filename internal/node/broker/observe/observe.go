package observe

import (
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/lifecycle"
	"weir/internal/node/metrics"
	"weir/internal/node/network"
	"weir/internal/node/replication/partition"
)

func (node *Node) live() error {
	select {
	case <-node.Failed:
		return errors.New("a part of the node has failed")
	default:
		return nil
	}
}

func (node *Node) ready() error {
	if err := node.Watchdog.Ready(); err != nil {
		return err
	}
	if !node.Broker {
		if node.Quorum.Leader().ID == kraft.None {
			return errors.New("the metadata quorum has no leader")
		}
		return nil
	}
	if p := node.Lifecycle.Phase(); p != lifecycle.Running {
		return fmt.Errorf("broker is %s", p)
	}
	return nil
}

func (node *Node) state() metrics.BrokerState {
	if !node.Broker {
		return metrics.Running
	}
	switch node.Lifecycle.Phase() {
	case lifecycle.Registering:
		return metrics.Starting
	case lifecycle.Fenced:
		return metrics.Recovery
	case lifecycle.Running:
		return metrics.Running
	case lifecycle.Stopping:
		return metrics.PendingControlledShutdown
	}
	return metrics.ShuttingDown
}

func (node *Node) replicaCounts() metrics.Replicas {
	if node.Replicas == nil {
		return metrics.Replicas{}
	}
	c, short := node.Replicas.Counts(), node.Replicas.CountShortOfRacks()
	return metrics.Replicas{
		UnderMinRacks: int64(short.OutOfSync), InTooFewRacks: int64(short.Misplaced),
		Partitions: int64(c.Partitions), Leaders: int64(c.Leaders), Offline: int64(c.Offline),
		UnderReplicated: int64(c.UnderReplicated), UnderMinISR: int64(c.UnderMinISR), AtMinISR: int64(c.AtMinISR), Reassigning: int64(c.Reassigning),
		ISRShrinks: c.ISRShrinks, ISRExpands: c.ISRExpands, FailedISRUpdates: c.ISRRefused, Truncated: c.Truncated,
	}
}

func (node *Node) controllerCounts() metrics.Controller {
	img := node.Quorum.Images().Image()
	c := metrics.Controller{
		Active: node.Quorum.Active(), Topics: int64(img.NumTopics()), Partitions: int64(img.NumPartitions()),
		LastAppliedOffset: img.Provenance.Offset, LastAppliedMs: img.Provenance.TimestampMs, LastCommitted: node.Metalog.HighWatermark() - 1,
		UncleanElections: node.Quorum.UncleanElections(),
	}
	for q := range img.Brokers() {
		if q.Fenced {
			c.FencedBrokers++
		} else {
			c.ActiveBrokers++
		}
	}
	for range img.Leaderless() {
		c.OfflinePartitions++
	}
	for range img.Imbalanced() {
		c.PreferredBehind++
	}
	return c
}

func (node *Node) logs() iter.Seq[metrics.Log] {
	return func(yield func(metrics.Log) bool) {
		if node.Replicas == nil {
			return
		}
		more := true
		node.Replicas.Each(func(r *partition.Replica) {
			l := r.Log()
			h, leads := r.Health()
			more = more && yield(metrics.Log{
				Topic: r.Topic(), Partition: r.ID(), Size: l.Size(), StartOffset: l.LogStart(), EndOffset: l.LogEnd(), Num: int64(l.Local().NumSegments()),
				Leads: leads, Replicas: int32(h.Replicas), InSync: int32(h.InSync), MinISR: int32(h.Need),
				UnderReplicated: leads && node.Replicas.UnderReplicated(r, h),
			})
		})
	}
}

// logDirs tells of each log directory whether it is offline.
func (node *Node) logDirs() iter.Seq2[string, bool] {
	return func(yield func(string, bool) bool) {
		for _, d := range node.Dirs.Dirs() {
			if !yield(d.Path, false) {
				return
			}
		}
		for _, d := range node.Dirs.OfflineDirs() {
			if !yield(d.Path, true) {
				return
			}
		}
	}
}

// requestCounts sums what both servers counted of each API that was asked for.
func (node *Node) requestCounts() iter.Seq[metrics.Request] {
	return func(yield func(metrics.Request) bool) {
		for key := int16(0); key < 127; key++ {
			r := metrics.Request{API: wire.Name(key), Errors: map[string]int64{}}
			var total, local []*network.Latency
			for _, s := range node.Servers {
				if a := s.Stats().API(key); a != nil {
					r.Count += a.Requests.Load()
					r.Bytes += a.InBytes.Load()
					total, local = append(total, &a.Total), append(local, &a.Local)
					for code, n := range s.Stats().Errors.Counts(key) {
						r.Errors[kerr.TypedErrorForCode(code).Message] += n
					}
				}
			}
			r.Total, r.Local = distribution(total), distribution(local)
			if r.Count > 0 && !yield(r) {
				return
			}
		}
	}
}

// distribution adds up histograms, which all have the same buckets. The counts
// are read once: a scrape reads a distribution more than once.
func distribution(parts []*network.Latency) metrics.Distribution {
	var d metrics.Distribution
	var bounds []time.Duration
	var counts []int64
	for _, p := range parts {
		d.Sum += time.Duration(p.Sum.Load())
		i := 0
		for below, n := range p.Buckets {
			if i == len(bounds) {
				bounds, counts = append(bounds, below), append(counts, 0)
			}
			counts[i] += n
			i++
		}
	}
	d.Buckets = func(yield func(time.Duration, int64) bool) {
		for i, below := range bounds {
			if !yield(below, counts[i]) {
				return
			}
		}
	}
	return d
}

// connections are the open connections of each listener.
func (node *Node) connections() iter.Seq2[string, int] {
	return func(yield func(string, int) bool) {
		for _, s := range node.Servers {
			for _, name := range s.Listeners() {
				if !yield(name, s.Connections(name)) {
					return
				}
			}
		}
	}
}

func (node *Node) networkCounts() metrics.Network {
	var n metrics.Network
	for _, srv := range node.Servers {
		s := srv.Stats()
		n.Accepted += s.Accepted.Load()
		n.Closed += s.Closed.Load()
		n.IdleClosed += s.IdleClosed.Load()
		n.Refused += s.RefusedPerIP.Load()
		n.BadFrames += s.BadFrames.Load()
		n.SlowClosed += s.SlowClosed.Load()
		n.Failed += s.Failed.Load()
		n.BytesIn += s.BytesIn.Load()
		n.BytesOut += s.BytesOut.Load()
		n.SendfileBytes += s.SendfileBytes.Load()
		n.MemoryUsed += s.BudgetUsed.Load()
		n.MemoryWaits += s.BudgetWaits.Load()
		n.Pending += s.Pending.Load()
		n.Throttle += s.Throttled.Load()
	}
	return n
}
