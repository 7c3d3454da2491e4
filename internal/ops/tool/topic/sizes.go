package topic

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/tool/internal/short"
)

// ListSizes prints the topics by the disk space of their replicas on the given brokers, or on all that are up.
// It prints what it can read, and fails if that is not everything.
func ListSizes(ctx context.Context, s *short.Session, internal bool, brokers []int32) error {
	topics, err := readTopics(ctx, s, internal)
	if err != nil {
		return err
	}
	alive, err := s.Client.NodeIDs(ctx, "describeCluster")
	if err != nil {
		return err
	}
	for _, id := range brokers {
		if !slices.Contains(alive, id) {
			return cli.Failf("broker %d is down or does not exist; weir cluster brokers lists the brokers", id)
		}
	}
	if len(brokers) == 0 {
		brokers = alive
		hintAtMissingBrokers(s, topics, alive)
	}
	sizes, err := readSizes(ctx, s.Client, slices.Compact(slices.Sorted(slices.Values(brokers))))
	if err != nil && len(sizes) == 0 {
		return err
	}
	slices.SortStableFunc(topics, func(a, b admin.Topic) int { return cmp.Compare(sizes[b.Name], sizes[a.Name]) })
	moves := readMoves(ctx, s, topics)
	table := cli.Table{Columns: []string{"topic", "partitions", "replicas", "size", "bytes"}}
	for _, t := range topics {
		size := sizes[t.Name]
		table.Add(t.Name, len(t.Partitions), t.ReplicationFactor(moves...), amount.FormatBytes(float64(size)), size)
	}
	return short.Failures(s.Print(table), err)
}

func hintAtMissingBrokers(s *short.Session, topics []admin.Topic, alive []int32) {
	known := slices.Clone(alive)
	for _, t := range topics {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				if !slices.Contains(known, id) {
					s.Hint("broker %d is down, so its replicas are not counted", id)
					known = append(known, id)
				}
			}
		}
	}
}

// readSizes returns the bytes of each topic in the log directories that could be read.
func readSizes(ctx context.Context, c *client.Client, brokers []int32) (map[string]int64, error) {
	responses := make([]admin.LogDirs, len(brokers))
	errs := make([]error, len(brokers))
	var reads sync.WaitGroup
	for i, id := range brokers {
		reads.Go(func() { responses[i], errs[i] = admin.ReadLogDirs(ctx, c, id, nil) })
	}
	reads.Wait()
	sizes := map[string]int64{}
	var failures []error
	for i, id := range brokers {
		if client.IsUnauthorized(errs[i]) {
			return nil, cli.Failf("reading sizes needs DESCRIBE on the cluster")
		}
		if errs[i] != nil {
			failures = append(failures, fmt.Errorf("broker %d is not counted: %w", id, errs[i]))
			continue
		}
		for _, dir := range responses[i].Dirs {
			if err := client.Refused(dir.ErrorCode, nil); err != nil {
				failures = append(failures, fmt.Errorf("%s of broker %d is not counted: %w", dir.Dir, id, err))
			}
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					sizes[t.Topic] += p.Size
				}
			}
		}
	}
	return sizes, short.Failures(failures...)
}
