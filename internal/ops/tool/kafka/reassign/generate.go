package reassign

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/rng"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/controller/placement"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// generate spreads each topic evenly over the brokers.
func (t *tool) generate(ctx context.Context) error {
	topics, err := readTopics(t.Env, t.Value("topics-to-move-json-file"))
	if err != nil {
		return err
	}
	wanted, err := brokerList(t.Value("broker-list"))
	if err != nil {
		return err
	}
	now, err := t.now(ctx, topics)
	if err != nil {
		return err
	}
	live, err := t.Cluster(ctx, "describeCluster", false)
	if err != nil {
		return err
	}
	slices.SortFunc(live.Brokers, func(a, b kmsg.DescribeClusterResponseBroker) int { return cmp.Compare(a.NodeID, b.NodeID) })
	targets, err := t.targets(live.Brokers, wanted)
	if err != nil {
		return err
	}
	current, err := t.assignments(ctx, now, slices.Collect(maps.Keys(now)))
	if err != nil {
		return err
	}
	model, engine := t.readModel(ctx)
	proposed, err := propose(withTargets(current, model), t.avoidClosed(targets, model))
	if err != nil {
		return err
	}
	t.readMinISR(ctx, engine, model, proposed)
	review(t.Env, model, proposed, -1)
	if bytes := bytesToCopy(model, movesOf(proposed)); bytes > 0 {
		t.Hint("this plan copies %s, and ignores where replicas are; weir rebalance and weir decommission leave most in place", cli.Size(bytes))
	}
	switch t.Output {
	case "":
		t.Printf("Current partition replica assignment\n%s\n\n", admin.ReassignmentFile(current))
		t.Printf("Proposed partition reassignment configuration\n%s\n", admin.ReassignmentFile(proposed))
	case "json": // a file for --execute
		t.Println(admin.ReassignmentFile(proposed))
	default:
		rows := cli.Table{Columns: []string{"topic", "partition", "replicas"}}
		for _, p := range proposed {
			rows.Add(p.Topic, p.Partition.Partition, p.Replicas)
		}
		return t.Show(t.Output, rows)
	}
	return nil
}

func brokerList(list string) ([]int32, error) {
	var out []int32
	for _, word := range cli.Items(list) {
		id, err := strconv.ParseInt(word, 10, 32)
		if err != nil {
			return nil, cli.NotANumber(word, "--broker-list takes ids of brokers: 1,2,3")
		}
		if slices.Contains(out, int32(id)) {
			return nil, cli.Failf("Broker list contains duplicate entries: [%d]", id)
		}
		out = append(out, int32(id))
	}
	return out, nil
}

// targets are the live brokers of the list, with their racks: either all have one or none counts.
func (t *tool) targets(live []kmsg.DescribeClusterResponseBroker, wanted []int32) ([]placement.Broker, error) {
	var out []placement.Broker
	var ids []int32
	racks := 0
	for _, b := range live {
		ids = append(ids, b.NodeID)
		if !slices.Contains(wanted, b.NodeID) {
			continue
		}
		one := placement.Broker{ID: b.NodeID}
		if b.Rack != nil && !t.Has("disable-rack-aware") {
			one.Rack = *b.Rack
			racks++
		}
		out = append(out, one)
	}
	for _, id := range wanted {
		if !slices.Contains(ids, id) {
			t.Hint("there is no running broker %d, so it gets no replicas; brokers: %s", id, cli.Join(ids, ","))
		}
	}
	if racks != 0 && racks != len(out) {
		return nil, cli.Failf("Not all brokers have rack information. Add --disable-rack-aware in command line to make replica assignment without rack information.")
	}
	return out, nil
}

// avoidClosed makes the brokers that accept no replicas a last resort, unless there are no others.
func (t *tool) avoidClosed(targets []placement.Broker, c *balance.Cluster) []placement.Broker {
	marked := slices.Clone(targets)
	var closed []int32
	for i, target := range targets {
		if b := c.Broker(target.ID); b != nil && b.Role != balance.Open {
			marked[i].Fenced, closed = true, append(closed, target.ID)
		}
	}
	if len(closed) == 0 || len(closed) == len(targets) {
		return targets
	}
	t.Hint("cordoned brokers get replicas only if the others are too few: %s", cli.Join(closed, ","))
	return marked
}

// propose places topic after topic; what an earlier one got counts for the next.
func propose(current []assignment, targets []placement.Broker) ([]assignment, error) {
	var out []assignment
	for _, topic := range client.ByTopic(partitions(current)) {
		factor := len(current[len(out)].Replicas) // both are sorted
		if factor > len(targets) {
			return nil, cli.Failf("The target replication factor of %d cannot be reached because only %d broker(s) are registered or some brokers have all their log directories cordoned.", factor, len(targets))
		}
		placed, err := placement.Place(placement.Request{Partitions: len(topic.Partitions), ReplicationFactor: factor}, targets, rng.System())
		if err != nil {
			return nil, err
		}
		for i, replicas := range placed {
			id := client.Partition{Topic: topic.Name, Partition: topic.Partitions[i]}
			out = append(out, assignment{Partition: id, Replicas: replicas, Dirs: slices.Repeat([]string{anywhere}, factor)})
			for j := range targets {
				if slices.Contains(replicas, targets[j].ID) {
					targets[j].Replicas++
				}
			}
		}
	}
	return out, nil
}
