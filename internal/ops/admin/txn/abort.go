package txn

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
)

// Abort writes an abort marker to the transaction's partition. Its coordinator and its other partitions do not learn of it.
func (h Hanging) Abort(ctx context.Context, c *client.Client) error {
	marker := kmsg.NewWriteTxnMarkersRequestMarker()
	// A producer that has seen no marker yet knows of no coordinator: -1.
	marker.ProducerID, marker.ProducerEpoch, marker.CoordinatorEpoch = h.ProducerID, int16(h.ProducerEpoch), max(h.CoordinatorEpoch, 0)
	return WriteMarker(ctx, c, h.Partition, marker)
}

// WriteMarker writes a transaction marker to one partition.
func WriteMarker(ctx context.Context, c *client.Client, at client.Partition, marker kmsg.WriteTxnMarkersRequestMarker) error {
	topic := kmsg.NewWriteTxnMarkersRequestMarkerTopic()
	topic.Topic, topic.Partitions = at.Topic, []int32{at.Partition}
	marker.Topics = append(marker.Topics, topic)
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	req.Markers = append(req.Markers, marker)
	resp, err := client.SendWhole[kmsg.Response](ctx, c, "abortTransaction", client.Routed, req)
	if resp != nil && errors.As(err, new(*client.Error)) {
		return fmt.Errorf("%s: %w", at, err)
	}
	return err
}
