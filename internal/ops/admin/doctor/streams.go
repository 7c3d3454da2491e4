package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

// notReady is the state of a streams group whose topics do not fit its topology. No other kind of group has it.
const notReady = "NotReady"

// Unready is a streams group that gets no tasks.
type Unready struct {
	Group string
	Cause string
	Fix   string
}

// findUnready keeps the groups that are still not ready. Only heartbeats carry the cause, so it is derived from the topics.
func (r *reader) findUnready(ctx context.Context) error {
	var failed failures
	for _, g := range r.Groups {
		if g.Before == nil || g.Before.State != notReady || g.State != notReady {
			continue
		}
		described, err := group.DescribeStreams(ctx, r.Client, g.ID, false)
		if errors.Is(err, kerr.UnsupportedVersion) { // a feature that is off has its own finding
			continue
		}
		if err != nil {
			failed.add("streams group "+escape.Name(g.ID), err)
		} else if described.State == notReady {
			cause, fix := r.latest().whyUnready(described.Topology.Subtopologies)
			r.Unready = append(r.Unready, Unready{g.ID, cause, fix})
		}
	}
	return failed.err()
}

type subtopology = kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology

func (c *Cluster) whyUnready(topology []subtopology) (cause, fix string) {
	var sources, internal, mismatched []string
	replicas := 0
	for _, s := range topology {
		tasks := 0 // as far as the topics that exist tell
		for _, name := range s.SourceTopics {
			if t := c.Topic(name); t != nil {
				tasks = max(tasks, len(t.Partitions))
			} else {
				sources = append(sources, escape.Name(name))
			}
		}
		for i, info := range slices.Concat(s.StateChangelogTopics, s.RepartitionSourceTopics) {
			want := int(info.NumPartitions)
			if i < len(s.StateChangelogTopics) && len(s.RepartitionSourceTopics) == 0 {
				want = cmp.Or(tasks, want)
			}
			if t := c.Topic(info.Topic); t == nil {
				internal, replicas = append(internal, escape.Name(info.Topic)), max(replicas, int(info.ReplicationFactor))
			} else if want > 0 && want != len(t.Partitions) {
				mismatched = append(mismatched,
					fmt.Sprintf("%s has %s, not %d", t.Name, cli.Count(len(t.Partitions), "partition"), want))
			}
		}
	}
	distinct := func(list []string) string { return some(slices.Compact(slices.Sorted(slices.Values(list)))) }
	switch {
	case len(sources) > 0:
		return "source topics do not exist: " + distinct(sources), "create them"
	case len(mismatched) > 0:
		return "internal topics do not fit the topology: " + distinct(mismatched),
			"stop the application and reset it with weir streams-application-reset, which deletes its state"
	case replicas > len(c.Living()):
		return fmt.Sprintf("internal topics ask for %d replicas, with %s alive: %s",
				replicas, cli.Count(len(c.Living()), "broker"), distinct(internal)),
			"lower the application's replication.factor, or start more brokers"
	case len(internal) > 0:
		return "internal topics were not created: " + distinct(internal),
			"see the application's log: joined topics need equal partition counts, and it needs CREATE on its internal topics"
	}
	return "its topics do not fit its topology", "see the application's log; joined topics need equal partition counts"
}

func unreadyStreamsGroups(c *Cluster) (out []Finding) {
	for _, u := range c.Unready {
		out = append(out, Finding{
			Severity: Risk, Title: fmt.Sprintf("streams group %s is not ready and gets no tasks", escape.Name(u.Group)),
			Why: u.Cause, Cures: []Cure{{What: u.Fix}},
		})
	}
	return out
}
