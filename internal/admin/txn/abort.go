package transactions

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/tool/cli"
	"weir/internal/tool/client"
)

const (
	terminateTimeout = 25 * time.Second
	terminateBackoff = 50 * time.Millisecond
)

// together refuses flags that do not go together, before anything is connected.
func together(s *cli.Argparse, p *cli.Parsed) error {
	switch {
	case p.Command == "find-hanging" && !p.Has("broker-id") && !p.Has("topic"):
		return cli.Failf("The `find-hanging` command requires either --topic or --broker-id to limit the scope of the search")
	case p.Command == "find-hanging" && p.Has("partition") && !p.Has("topic"):
		return cli.Failf("The --partition argument requires --topic to be provided")
	case p.Command != "abort" || p.Has("start-offset"):
		return nil
	case !p.Has("producer-id"):
		return cli.Failf("The transaction to abort must be identified either with --start-offset (for brokers on 3.0 or above) or with " +
			"--producer-id, --producer-epoch, and --coordinator-epoch (for older brokers)")
	}
	for _, f := range []string{"producer-epoch", "coordinator-epoch"} {
		if !p.Has(f) {
			return cli.Failf("Missing required argument --%s", f)
		}
	}
	if epoch := p.Number("producer-epoch"); epoch < math.MinInt16 || epoch > math.MaxInt16 {
		return s.Refuse(p, fmt.Sprintf(`argument --producer-epoch: could not convert '%d' to Short (Value out of range. Value:"%[1]d" Radix:10)`, epoch))
	}
	return nil
}

// abort writes the marker that a coordinator should have written.
func abort(ctx context.Context, c *client.Client, p *cli.Parsed) error {
	at := client.Partition{Topic: p.Value("topic"), Partition: p.Number("partition")}
	marker := kmsg.NewWriteTxnMarkersRequestMarker()
	marker.ProducerID, marker.ProducerEpoch, marker.CoordinatorEpoch = p.Long("producer-id"), int16(p.Number("producer-epoch")), p.Number("coordinator-epoch")
	if p.Has("start-offset") {
		found, err := producers(ctx, c, -1, []client.Partition{at})
		if err != nil {
			return err
		}
		i := slices.IndexFunc(found[at], func(one producer) bool { return one.CurrentTxnStartOffset == p.Long("start-offset") })
		if i < 0 {
			return cli.Failf("Could not find any open transactions starting at offset %d on partition %s", p.Long("start-offset"), at)
		}
		return Hanging{at, found[at][i]}.Abort(ctx, c)
	}
	return writeMarker(ctx, c, at, marker)
}

// Abort writes an abort marker to the transaction's partition. Its coordinator and its other partitions do not learn of it.
func (h Hanging) Abort(ctx context.Context, c *client.Client) error {
	marker := kmsg.NewWriteTxnMarkersRequestMarker()
	// A producer that has seen no marker yet knows of no coordinator: -1.
	marker.ProducerID, marker.ProducerEpoch, marker.CoordinatorEpoch = h.ProducerID, int16(h.ProducerEpoch), max(h.CoordinatorEpoch, 0)
	return writeMarker(ctx, c, h.Partition, marker)
}

func writeMarker(ctx context.Context, c *client.Client, at client.Partition, marker kmsg.WriteTxnMarkersRequestMarker) error {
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
