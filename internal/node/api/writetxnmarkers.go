package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/producer"
)

// WriteTxnMarkers ends transactions in partitions that this broker leads (API key
// 27), versions 0–2. It is how a coordinator tells of an outcome, and how a hanging
// transaction is aborted by hand (KIP-664).
//
//	v1  flexible
//	v2  the transaction.version under which the marker is written
type WriteTxnMarkers struct {
	Markers *Markers
}

// Key is WriteTxnMarkers.
func (*WriteTxnMarkers) Key() kmsg.Key { return kmsg.WriteTxnMarkers }

// Handle writes the markers.
func (h *WriteTxnMarkers) Handle(ctx context.Context, _ *Call, r kmsg.Request) wire.Response {
	return reply(h.Markers.Write(ctx, as[*kmsg.WriteTxnMarkersRequest](r)))
}

// Markers writes transaction markers into the partitions that this broker leads.
type Markers struct {
	Images   Images
	Replicas Replicas
	Groups   interface {
		EndTxn(partition int32, producerID int64, epoch int16, m group.Marker, done func(err error))
	}
	Timeout time.Duration // request.timeout.ms: of the commit
	Clock   clock.Clock
}

// markerWait is one partition whose marker is not known to be committed.
type markerWait struct {
	code    *int16
	done    <-chan error       // of a group's partition
	replica *partition.Replica // of another one
	commit  *partition.Commit
}

// Write appends all markers and waits until they are committed. A partition that a
// marker names twice gets one, and one row in the answer.
func (w *Markers) Write(ctx context.Context, req *kmsg.WriteTxnMarkersRequest) *kmsg.WriteTxnMarkersResponse {
	res := req.ResponseKind().(*kmsg.WriteTxnMarkersResponse)
	img := w.Images.Image()
	var waits []markerWait
	for i := range req.Markers {
		m := &req.Markers[i]
		rm := kmsg.NewWriteTxnMarkersResponseMarker()
		rm.ProducerID = m.ProducerID
		once := once{}
		for k := range m.Topics {
			t := &m.Topics[k]
			t.Partitions = once.of(t.Topic, t.Partitions)
			rt := kmsg.NewWriteTxnMarkersResponseMarkerTopic()
			rt.Topic = t.Topic
			rt.Partitions = make([]kmsg.WriteTxnMarkersResponseMarkerTopicPartition, len(t.Partitions))
			for j, p := range t.Partitions {
				rp := &rt.Partitions[j]
				rp.Default()
				rp.Partition = p
				// After a wait for a disk, the coordinator may have retried. This copy could end a later transaction.
				if ctx.Err() != nil {
					rp.ErrorCode = kerr.RequestTimedOut.Code
					continue
				}
				if wait := w.one(img, req.Version, m, t.Topic, p, &rp.ErrorCode); wait != nil {
					waits = append(waits, *wait)
				}
			}
			rm.Topics = append(rm.Topics, rt)
		}
		res.Markers = append(res.Markers, rm)
	}
	w.wait(ctx, waits)
	return res
}

// one appends one marker. An error is put into code; else what to wait for is
// returned, nil for nothing.
func (w *Markers) one(img *image.Image, version int16, m *kmsg.WriteTxnMarkersRequestMarker, topic string, p int32, code *int16) *markerWait {
	t, ok := img.Topic(topic)
	if !ok {
		*code = kerr.UnknownTopicOrPartition.Code
		return nil
	}
	replica, err := find(img, w.Replicas, t, p)
	if err != nil {
		*code = kerr.UnknownTopicOrPartition.Code // as Kafka tells of what is not online here
		return nil
	}
	if commitsLaterTxn(replica, m, version) {
		id := image.PartitionID{Topic: t.ID, Partition: p}
		if replica.CheckEpoch(img.Partition(id).LeaderEpoch) != nil { // the image may lack the loss
			*code = kerr.NotLeaderForPartition.Code
			return nil
		}
		// After a loss, the marker that the open transaction lacks may have been an abort.
		m = new(*m)
		m.Committed = m.ProducerID >= img.Losses(id).Last().NextProducerID
	}
	return w.appendMarker(replica, m, producer.NoGuard, code)
}

func (w *Markers) appendMarker(replica *partition.Replica, m *kmsg.WriteTxnMarkersRequestMarker, guard producer.Guard, code *int16) *markerWait {
	version := int16(m.TransactionVersion)
	if replica.Topic() == groupruntime.OffsetsTopic {
		if m.ProducerID == batch.NoProducerID { // it would be stored as a plain record that no coordinator can read
			*code = kerr.InvalidRequest.Code
			return nil
		}
		done := make(chan error, 1)
		marker := group.Marker{Commit: m.Committed, CoordinatorEpoch: m.CoordinatorEpoch, Version: version, Guard: uint64(guard)}
		w.Groups.EndTxn(replica.ID(), m.ProducerID, m.ProducerEpoch, marker, func(err error) { done <- err })
		return &markerWait{code: code, done: done}
	}
	a, err := replica.AppendAsLeader(partition.AppendRequest{
		Records: markerBatch(m, w.Clock.Now().UnixMilli()), Version: markerProduce, Acks: partition.AcksAll,
		Origin: producer.OriginCoordinator, TxnVersion: version, Guard: guard,
	})
	// The transaction has no records in a mirror; coordinators take this code for done, and administrators see it. But one that is
	// ending may have ended, with another leader that has taken the transaction's records.
	if refused := kindOfMirror(err); refused != nil && !refused.Retriable {
		*code = kerr.UnsupportedForMessageFormat.Code
		return nil
	}
	if err != nil {
		*code = kind(err).Code
		return nil
	}
	commit, err := replica.WaitCommitted(a)
	if err != nil {
		*code = kind(err).Code
		return nil
	}
	if commit == nil {
		return nil
	}
	return &markerWait{code: code, replica: replica, commit: commit}
}

// markerProduce is the version of Produce by whose rules markers are checked.
const markerProduce = 12

// markerBatch is the control batch of a marker.
func markerBatch(m *kmsg.WriteTxnMarkersRequestMarker, nowMs int64) []byte {
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.Transactional, o.Control = m.ProducerID, m.ProducerEpoch, true, true
	b := batch.NewBuilder(o)
	e := records.EndTxn{Commit: m.Committed, CoordinatorEpoch: m.CoordinatorEpoch}
	b.Append(nowMs, e.ControlKey(), e.ControlValue(), nil)
	return b.Build()
}

// wait fills in the codes of what is not committed in time, or not at all.
func (w *Markers) wait(ctx context.Context, waits []markerWait) {
	if len(waits) == 0 {
		return
	}
	late, stop := clock.After(w.Clock, w.Timeout)
	defer stop()
	for _, x := range waits {
		refused, err := x.outcome(ctx, w.Clock, late)
		switch {
		case err != nil:
			*x.code = kerr.RequestTimedOut.Code
			x.forget()
		case refused != nil:
			*x.code = refused.Code
		}
	}
}

// outcome waits for what became of the marker, nil when it is committed. An error: that
// is not known in time.
func (x *markerWait) outcome(ctx context.Context, c clock.Clock, late <-chan struct{}) (*kerr.Error, error) {
	if x.commit == nil {
		failed, err := clock.Receive(ctx, c, x.done, late)
		return groupruntime.Refused(failed), err
	}
	if _, err := clock.Receive(ctx, c, x.commit.Done(), late); err != nil || x.commit.Err() == nil {
		return nil, err
	}
	return kind(x.commit.Err()), nil
}

func (x *markerWait) forget() {
	if x.commit != nil {
		x.replica.Forget(x.commit)
	}
}
