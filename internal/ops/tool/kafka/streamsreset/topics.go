package streamsreset

import (
	"context"
	"errors"
	"slices"
	"strings"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

// existing are all topics, with how many partitions they have.
func existing(ctx context.Context, c *client.Client) (map[string]int32, error) {
	resp, err := c.Metadata(ctx, "listTopics")
	if err != nil {
		return nil, err
	}
	out := map[string]int32{}
	for _, t := range resp.Topics {
		if t.ErrorCode == 0 {
			out[*t.Topic] = int32(len(t.Partitions))
		}
	}
	return out, nil
}

// internalTopics returns the topics that --internal-topics names, or without it all that may be the application's.
func internalTopics(g *cli.Given, id string, topics map[string]int32) ([]string, error) {
	// What the user calls input is never the application's own, whatever its name looks like.
	named := slices.Concat(cli.Items(g.Value("input-topics")), cli.Items(g.Value("intermediate-topics")))
	var all []string
	for t := range topics {
		if group.IsInternalTopic(id, t) && !slices.Contains(named, t) {
			all = append(all, t)
		}
	}
	slices.Sort(all)
	if !g.Has("internal-topics") {
		return all, nil
	}
	some := cli.Items(g.Value("internal-topics"))
	for _, t := range some {
		if !slices.Contains(all, t) {
			return nil, errors.New("Invalid topic specified in the --internal-topics option. Ensure that the topics specified are all internal topics. " + //nolint:staticcheck // Apache Kafka's words
				"Do a dry run without the --internal-topics option to see the list of all internal topics that can be deleted.")
		}
	}
	return some, nil
}

func list(items []string) string { return "[" + strings.Join(items, ", ") + "]" }
