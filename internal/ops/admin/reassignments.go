package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// NewReassignments returns what a ListPartitionReassignments response lists, in order of topic and partition.
func NewReassignments(listed []kmsg.ListPartitionReassignmentsResponseTopic) (out []Reassignment) {
	for _, t := range listed {
		for _, p := range t.Partitions {
			out = append(out, Reassignment{
				Partition: Partition{Topic: t.Topic, ID: p.Partition, Replicas: p.Replicas}, Adding: p.AddingReplicas, Removing: p.RemovingReplicas,
			})
		}
	}
	slices.SortFunc(out, func(a, b Reassignment) int { return a.Compare(b.Partition) })
	return out
}

// Placement returns a partition as the planner sees it, without its size.
func (c *Cluster) Placement(p Partition) balance.Partition {
	placed := balance.Partition{ID: p.Name(), Leader: p.Leader, Replicas: p.Replicas, ISR: p.InSync}
	if m, moving := c.Reassignment(p); moving {
		placed.Replicas, placed.Adding, placed.Removing = m.Replicas, m.Adding, m.Removing
	}
	return placed
}

// AnyDir leaves the choice of a log directory to the broker.
const AnyDir = "any"

// Assignment is a row of a reassignment file.
type Assignment struct {
	client.Partition
	Replicas []int32
	Dirs     []string // one for each replica
}

// ReassignmentFile returns the text of a --reassignment-json-file.
func ReassignmentFile(assignments []Assignment) string {
	var rows []string
	for _, a := range assignments {
		dirs := make([]string, len(a.Replicas))
		for i := range dirs {
			dirs[i] = strconv.Quote(a.Dirs[i])
		}
		rows = append(rows, fmt.Sprintf(`{"topic":%q,"partition":%d,"replicas":[%s],"log_dirs":[%s]}`,
			a.Topic, a.Partition.Partition, cli.Join(a.Replicas, ","), strings.Join(dirs, ",")))
	}
	return fmt.Sprintf(`{"version":1,"partitions":[%s]}`, strings.Join(rows, ","))
}

// PartitionResult is the outcome of a change for one partition.
type PartitionResult struct {
	Partition client.Partition
	Err       error
}

// Reassign starts moves. Nil replicas cancel a move; original has the replicas that this restores, if the caller knows them.
func Reassign(ctx context.Context, c *client.Client, replicas map[client.Partition][]int32, original map[client.Partition][]int32) (results []PartitionResult, _ error) {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = c.TimeoutMs()
	for _, p := range slices.SortedFunc(maps.Keys(replicas), client.Partition.Compare) {
		one := []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: p.Partition, Replicas: replicas[p]}}
		req.Topics = append(req.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{Topic: p.Topic, Partitions: one})
	}
	resp, delivery, err := client.Exchange[*kmsg.AlterPartitionAssignmentsResponse](ctx, c, "alterPartitionReassignments", client.Routed, req)
	if err != nil {
		return nil, err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			at := client.Partition{Topic: t.Topic, Partition: p.Partition}
			cancelled := delivery.Repeated && p.ErrorCode != 0 && wasCancelled(ctx, c, at, original[at])
			results = append(results, PartitionResult{at, delivery.Refused(p.ErrorCode, p.ErrorMessage, cancelled)})
		}
	}
	return results, client.Refused(resp.ErrorCode, resp.ErrorMessage)
}

// wasCancelled tells a move that has been reverted from one that has completed.
func wasCancelled(ctx context.Context, c *client.Client, at client.Partition, original []int32) bool {
	t, err := DescribeTopic(ctx, c, at.Topic)
	return err == nil && slices.ContainsFunc(t.Partitions, func(p Partition) bool { return p.ID == at.Partition && slices.Equal(p.Replicas, original) })
}

// ElectLeaders holds preferred or unclean elections, for all partitions with nil.
func ElectLeaders(ctx context.Context, c *client.Client, unclean bool, partitions []client.Partition) (results []PartitionResult, _ error) {
	req := &kmsg.ElectLeadersRequest{TimeoutMillis: c.TimeoutMs()}
	if partitions != nil {
		req.Topics = []kmsg.ElectLeadersRequestTopic{}
	}
	if unclean {
		req.ElectionType = 1
	}
	for _, t := range client.ByTopic(partitions) {
		req.Topics = append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: t.Name, Partitions: t.Partitions})
	}
	resp, err := client.Send[*kmsg.ElectLeadersResponse](ctx, c, "electLeaders", req)
	if err != nil {
		return nil, err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			results = append(results, PartitionResult{client.Partition{Topic: t.Topic, Partition: p.Partition}, client.Refused(p.ErrorCode, p.ErrorMessage)})
		}
	}
	return results, nil
}
