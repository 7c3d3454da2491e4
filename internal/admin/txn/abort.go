package txn

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
)

const (
	terminateTimeout = 25 * time.Second
	terminateBackoff = 50 * time.Millisecond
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
	resp, err := client.Ask[*kmsg.WriteTxnMarkersResponse](ctx, c, "abortTransaction", req)
	if err != nil {
		return err
	}
	for _, m := range resp.Markers {
		for _, t := range m.Topics {
			for _, one := range t.Partitions {
				if err := client.Refused(one.ErrorCode, nil); err != nil {
					return fmt.Errorf("%s: %w", at, err)
				}
			}
		}
	}
	return nil
}

// Terminate takes a transactional id over, as a new producer would: its coordinator aborts what is open and fences the old one.
func Terminate(ctx context.Context, c *client.Client, id string) error {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID = kmsg.StringPtr(id)
	req.TransactionTimeoutMillis = 1
	ctx, cancel := context.WithTimeout(ctx, terminateTimeout)
	defer cancel()
	for {
		resp, err := client.Ask[*kmsg.InitProducerIDResponse](ctx, c, "fenceProducer", req)
		if err != nil {
			return err
		}
		// This is the response until the markers of the abort are written.
		if err = client.Refused(resp.ErrorCode, nil); !errors.Is(err, kerr.ConcurrentTransactions) {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the coordinator has not finished ending the transaction: %w", err)
		case <-time.After(terminateBackoff):
		}
	}
}
