package reassign

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// Settings of throttles: how fast brokers copy, and which replicas that counts for.
const (
	leaderRate       = "leader.replication.throttled.rate"
	followerRate     = "follower.replication.throttled.rate"
	dirRate          = "replica.alter.log.dirs.io.max.bytes.per.second"
	leaderReplicas   = "leader.replication.throttled.replicas"
	followerReplicas = "follower.replication.throttled.replicas"
)

type topicChanges = map[string][]kmsg.IncrementalAlterConfigsRequestResourceConfig

// copying is one partition that moves: from the replicas that have it to those that do not.
type copying struct {
	assignment
	from, to []int32
}

// copies are all partitions that will move: those that do already, and those of the file.
func copies(now []assignment, wanted []assignment, moves []move) []copying {
	var out []copying
	for _, m := range moves {
		if !slices.ContainsFunc(wanted, func(p assignment) bool { return p.Partition == m.Name() }) {
			out = append(out, copying{assignment{Partition: m.Name()}, without(m.Replicas, m.Adding), m.Adding})
		}
	}
	for i, p := range wanted { // both sorted
		from := now[i].Replicas
		if m, ok := find(moves, p.Partition); ok {
			from = without(m.Replicas, m.Adding)
		}
		out = append(out, copying{p, from, without(p.Replicas, from)})
	}
	return out
}

func without(list, less []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(list), func(id int32) bool { return slices.Contains(less, id) })
}

// throttle limits what the moves take from everybody else.
func (t *tool) throttle(ctx context.Context, all []copying, rate int64) error {
	replicas := map[string][2][]string{} // by topic: leaders, followers
	var brokers []int32
	for _, c := range all {
		lists := replicas[c.Topic]
		lists[0] = append(lists[0], entries(c, c.from)...)
		lists[1] = append(lists[1], entries(c, c.to)...)
		replicas[c.Topic] = lists
		brokers = append(brokers, slices.Concat(c.from, c.to)...)
	}
	changes := topicChanges{}
	for name, lists := range replicas {
		changes[name] = append(changes[name], client.Set(leaderReplicas, strings.Join(lists[0], ",")),
			client.Set(followerReplicas, strings.Join(lists[1], ",")))
	}
	if err := t.AlterTopics(ctx, changes); err != nil {
		return err
	}
	value := strconv.FormatInt(rate, 10)
	return t.alterBrokers(ctx, brokers, client.Set(leaderRate, value), client.Set(followerRate, value))
}

func entries(c copying, brokers []int32) []string {
	var out []string
	for _, id := range slices.Sorted(slices.Values(brokers)) {
		out = append(out, fmt.Sprintf("%d:%d", c.Partition.Partition, id))
	}
	return out
}

// alterBrokers leaves out the brokers that are down, because only a broker itself accepts changes of its settings.
func (t *tool) alterBrokers(ctx context.Context, ids []int32, changes ...kmsg.IncrementalAlterConfigsRequestResourceConfig) error {
	live, err := t.NodeIDs(ctx, "describeCluster")
	if err != nil {
		return err
	}
	var reachable []int32
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		if !slices.Contains(live, id) {
			t.Hint("broker %d cannot be reached, so its throttles stay as they are; if it returns, weir doctor reports any that are left", id)
			continue
		}
		reachable = append(reachable, id)
	}
	_, errs := admin.TryEach(reachable, func(id int32) (struct{}, error) { // a failure does not stop the others
		return struct{}{}, t.Alter(ctx, client.BrokerResource(id), changes...)
	})
	return cmp.Or(errs...)
}

// unthrottle takes the limits away again, from all brokers and those of the file.
func (t *tool) unthrottle(ctx context.Context, assignments []assignment) error {
	live, err := t.NodeIDs(ctx, "describeCluster")
	if err != nil {
		return err
	}
	out := t.Stdout
	if t.Output != "" {
		out = t.Stderr
	}
	brokers := slices.Clone(live)
	for _, p := range assignments {
		brokers = append(brokers, p.Replicas...)
	}
	slices.Sort(brokers)
	brokers = slices.Compact(brokers)
	fmt.Fprintf(out, "Clearing broker-level throttles on %s %s\n",
		cli.Plural(len(brokers), "broker"), cli.Join(brokers, ","))
	if err := t.alterBrokers(ctx, brokers, client.Unset(leaderRate), client.Unset(followerRate), client.Unset(dirRate)); err != nil {
		return err
	}
	topics := topicsOf(assignments)
	fmt.Fprintf(out, "Clearing topic-level throttles on %s %s\n",
		cli.Plural(len(topics), "topic"), cli.Join(topics, ","))
	changes := topicChanges{}
	for _, name := range topics {
		changes[name] = append(changes[name], client.Unset(leaderReplicas), client.Unset(followerReplicas))
	}
	return t.AlterTopics(ctx, changes)
}
