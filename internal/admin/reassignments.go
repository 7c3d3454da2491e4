package admin

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
	"weir/internal/cli"
	"weir/internal/metadata/balance"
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

// MovesFile returns the --reassignment-json-file that makes the moves.
func MovesFile(moves []balance.Move) string {
	assignments := make([]Assignment, len(moves))
	for i, m := range moves {
		assignments[i] = Assignment{client.Partition(m.ID), m.To, slices.Repeat([]string{AnyDir}, len(m.To))}
	}
	return ReassignmentFile(assignments)
}
