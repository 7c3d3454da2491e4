package transactions

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/txn"
	"weir/internal/ops/cli"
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
		found, err := txn.OpenProducers(ctx, c, -1, []client.Partition{at})
		if err != nil {
			return err
		}
		i := slices.IndexFunc(found[at], func(one txn.Producer) bool { return one.CurrentTxnStartOffset == p.Long("start-offset") })
		if i < 0 {
			return cli.Failf("Could not find any open transactions starting at offset %d on partition %s", p.Long("start-offset"), at)
		}
		return txn.Hanging{Partition: at, Producer: found[at][i]}.Abort(ctx, c)
	}
	return txn.WriteMarker(ctx, c, at, marker)
}
