package group

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// Topic is a value of --topic: some partitions of a topic, or all for nil.
type Topic = client.TopicPartitions

// ParseTopics reads values of --topic: "t" or "t:0,1".
func ParseTopics(values []string) ([]Topic, error) {
	var out []Topic
	for _, v := range values {
		name, list, some := strings.Cut(v, ":")
		t := Topic{Name: name}
		for _, item := range cli.Items(list) {
			n, err := strconv.ParseInt(item, 10, 32)
			if err != nil {
				return nil, cli.Misusef("Invalid partition '%s' specified in topic arg '%s''", item, v)
			}
			t.Partitions = append(t.Partitions, int32(n))
		}
		if some && t.Partitions == nil {
			return nil, fmt.Errorf("--topic %s: there is no partition after the colon", v)
		}
		out = append(out, t)
	}
	return out, nil
}

// ErrNoPartition is said of topics that there are not.
var ErrNoPartition = errors.New("This server does not host this topic-partition.") //nolint:staticcheck // Apache Kafka's words

// Scope are the partitions that topics stand for. It is an error when one does not exist.
func Scope(ctx context.Context, c *client.Client, topics []Topic) ([]client.Partition, error) {
	counts, err := Counts(ctx, c, topics)
	if err != nil {
		return nil, err
	}
	var out []client.Partition
	var missing []string
	for _, t := range topics {
		count, ok := counts[t.Name]
		if !ok {
			return nil, ErrNoPartition
		}
		for n := range count {
			if t.Partitions == nil {
				out = append(out, client.Partition{Topic: t.Name, Partition: n})
			}
		}
		for _, n := range t.Partitions {
			p := client.Partition{Topic: t.Name, Partition: n}
			if out = append(out, p); n < 0 || n >= count {
				missing = append(missing, p.String())
			}
		}
	}
	if missing != nil {
		return nil, fmt.Errorf("The partitions \"%s\" do not exist", strings.Join(missing, ",")) //nolint:staticcheck // Apache Kafka's words
	}
	return out, nil
}

// Counts says how many partitions topics have; topics that do not exist are missing.
func Counts(ctx context.Context, c *client.Client, topics []Topic) (map[string]int32, error) {
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
	}
	out := map[string]int32{}
	if names == nil { // this would ask for all
		return out, nil
	}
	resp, err := c.Metadata(ctx, "describeTopics", names...)
	if err != nil {
		return nil, err
	}
	for _, t := range resp.Topics {
		if t.ErrorCode == 0 {
			out[*t.Topic] = int32(len(t.Partitions))
		} else if err := client.Refused(t.ErrorCode, nil); !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return nil, fmt.Errorf("%s: %w", *t.Topic, err)
		}
	}
	return out, nil
}
