package api

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/network"
)

// LocalNode lets a broker's coordinators read its partitions as they read those of other brokers, but without a connection.
// A single broker may be unable to connect to the address that it advertises, or to log in there.
type LocalNode struct {
	Images   Images
	Replicas Replicas
	Clock    clock.Clock
}

// Do implements coordinator.Node.
func (n *LocalNode) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	var res wire.Response
	req.SetVersion(req.MaxVersion())
	switch c := (&Call{Conn: new(network.Conn)}); q := req.(type) {
	case *kmsg.OffsetForLeaderEpochRequest:
		res = (&OffsetForLeaderEpoch{Images: n.Images, Replicas: n.Replicas}).Handle(ctx, c, q)
	case *kmsg.ListOffsetsRequest:
		res = (&ListOffsets{Images: n.Images, Replicas: n.Replicas}).Handle(ctx, c, q)
	case *kmsg.FetchRequest:
		f := Fetch{Images: n.Images, Replicas: n.Replicas, Clock: n.Clock, Sessions: NewSessions(n.Clock, 0), MaxBytes: int(q.MaxBytes)}
		res = f.Handle(ctx, c, q)
	}
	switch res := res.(type) {
	case wire.Message:
		return res.Response, nil
	case *wire.FetchResponse:
		return loadRecords(res)
	}
	return nil, fmt.Errorf("a coordinator cannot send %s to its own broker", kmsg.NameForKey(req.Key()))
}

// loadRecords reads the records of a response into memory, with their offsets, and releases it.
func loadRecords(r *wire.FetchResponse) (res *kmsg.FetchResponse, err error) {
	defer r.Release()
	res = &kmsg.FetchResponse{ErrorCode: r.ErrorCode, Topics: make([]kmsg.FetchResponseTopic, len(r.Topics))}
	for i, t := range r.Topics {
		res.Topics[i].TopicID = t.TopicID
		for _, p := range t.Partitions {
			row := kmsg.FetchResponseTopicPartition{Partition: p.Partition, ErrorCode: p.ErrorCode, HighWatermark: p.HighWatermark}
			row.LogStartOffset, row.DivergingEpoch.Epoch, row.DivergingEpoch.EndOffset = p.LogStartOffset, p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset
			for _, region := range p.Regions {
				if row.RecordBatches, err = region.AppendTo(row.RecordBatches); err != nil {
					return nil, err
				}
			}
			res.Topics[i].Partitions = append(res.Topics[i].Partitions, row)
		}
	}
	return res, nil
}

// Close implements coordinator.Node. There is no connection.
func (*LocalNode) Close() {}
