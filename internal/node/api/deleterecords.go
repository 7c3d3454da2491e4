package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/policy"
	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/partition"
)

// DeleteRecords moves log start offsets (API key 21), versions 0–2; v2 flexible.
// It responds when the leader and the live followers have stored them.
type DeleteRecords struct {
	Images   Images
	Replicas Replicas
	Clock    clock.Clock
}

// Key is DeleteRecords.
func (*DeleteRecords) Key() kmsg.Key { return kmsg.DeleteRecords }

// deletion is a partition whose replicas have still to follow.
type deletion struct {
	replica *partition.Replica
	row     *kmsg.DeleteRecordsResponseTopicPartition
	to      int64
}

// Handle deletes at the leader, then waits.
func (h *DeleteRecords) Handle(ctx context.Context, _ *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.DeleteRecordsRequest](r)
	res := responseTo[*kmsg.DeleteRecordsResponse](r)
	res.Topics = make([]kmsg.DeleteRecordsResponseTopic, len(req.Topics))
	var prepared []deletion
	for i := range req.Topics {
		t := &req.Topics[i]
		rt := &res.Topics[i]
		rt.Default()
		rt.Topic = t.Topic
		rt.Partitions = make([]kmsg.DeleteRecordsResponseTopicPartition, len(t.Partitions))
		for j := range t.Partitions {
			q, rp := &t.Partitions[j], &rt.Partitions[j]
			rp.Default()
			rp.Partition, rp.LowWatermark = q.Partition, -1
			replica, to, err := h.prepare(t.Topic, q)
			if err != nil {
				rp.ErrorCode = code(err)
				continue
			}
			prepared = append(prepared, deletion{replica, rp, to})
		}
	}
	var waits []deletion
	for _, d := range prepared { // the first one in each log directory stores the log starts of all
		to, err := d.replica.DeleteRecords(d.to)
		if err != nil {
			d.row.ErrorCode = code(err)
			continue
		}
		d.row.LowWatermark = to
		waits = append(waits, deletion{d.replica, d.row, to})
	}
	h.wait(ctx, time.Duration(req.TimeoutMillis)*time.Millisecond, waits)
	return reply(res)
}

func (h *DeleteRecords) prepare(topic string, q *kmsg.DeleteRecordsRequestTopicPartition) (*partition.Replica, int64, error) {
	img := h.Images.Image()
	t, ok := img.Topic(topic)
	if !ok {
		return nil, 0, errUnknownPartition
	}
	mayTrim := policy.MayTrim(img, topic)
	if config.HoldsState(topic) || topic == config.RegistryTopic && !mayTrim {
		return nil, 0, kerr.InvalidTopicException // brokers rebuild their state from these records
	}
	if !mayTrim {
		return nil, 0, kerr.PolicyViolation
	}
	replica, err := find(img, h.Replicas, t, q.Partition)
	if err != nil {
		return nil, 0, err
	}
	if !replica.Log().Config().CleanupDelete {
		return nil, 0, kerr.PolicyViolation // compaction alone: records are deleted by key (K19)
	}
	to, err := replica.PrepareDeleteRecords(q.Offset)
	return replica, to, err
}

// wait ends when every live follower's log start offset has reached the
// leader's; those that do not in time are answered REQUEST_TIMED_OUT.
func (h *DeleteRecords) wait(ctx context.Context, timeout time.Duration, waits []deletion) {
	behind := func() (left []deletion) {
		img := h.Images.Image()
		brokers := func(id int32) (isr.Broker, bool) {
			b, ok := img.Broker(id)
			if !ok {
				return isr.Broker{}, false
			}
			return isr.Broker{Epoch: b.Epoch, Fenced: b.Fenced, ShuttingDown: b.InControlledShutdown}, true
		}
		for _, w := range waits {
			low := w.replica.LowWatermark(brokers)
			if err := w.replica.CheckEpoch(partition.None); err != nil { // the new leader may still have the records
				w.row.ErrorCode, w.row.LowWatermark = code(err), -1
			} else if low < w.to {
				left = append(left, w)
			} else {
				w.row.LowWatermark = low
			}
		}
		waits = left
		return left
	}
	left := behind()
	if len(left) == 0 {
		return
	}
	wake := make(signal, 1)
	for _, w := range left {
		w.replica.Watch(wake)
		defer w.replica.Unwatch(wake)
	}
	late, stop := clock.After(h.Clock, timeout)
	defer stop()
	for left = behind(); len(left) > 0; left = behind() {
		if _, err := clock.Receive(ctx, h.Clock, wake, late); err == nil {
			continue
		}
		for _, w := range left {
			w.row.ErrorCode, w.row.LowWatermark = kerr.RequestTimedOut.Code, -1
		}
		return
	}
}

// signal is a Watcher that wakes one waiter.
type signal chan struct{}

// Changed wakes.
func (s signal) Changed(*partition.Replica, partition.Change) {
	select {
	case s <- struct{}{}:
	default:
	}
}
