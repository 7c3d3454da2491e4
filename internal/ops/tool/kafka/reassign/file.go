package reassign

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/partitionfile"
)

// anywhere leaves the directory to the broker.
const anywhere = admin.AnyDir

// assignment is where a partition is or should be.
type assignment = admin.Assignment

// readAssignments reads a reassignment file, and refuses what cannot be meant.
func readAssignments(e *cli.Env, path string) ([]assignment, error) {
	list, _, err := partitionfile.ReadList(e, path, "partitions", "topic", "partition", "replicas", "log_dirs")
	if errors.Is(err, partitionfile.ErrJSON) {
		return nil, &cli.Failure{Text: errors.Unwrap(err).Error(), Hint: "--generate --output json prints a file of the right form", Code: 1}
	}
	if err != nil {
		return nil, err
	}
	var out []assignment
	var seen []client.Partition
	for _, o := range list {
		p, err := readAssignment(o)
		if err != nil {
			return nil, err
		}
		out, seen = append(out, p), append(seen, p.Partition)
	}
	if twice := partitionfile.Duplicates(seen); twice != nil {
		return nil, cli.Failf("Partition reassignment contains duplicate topic partitions: %s", strings.Join(twice, ","))
	}
	sortAssignments(out)
	return out, nil
}

func readAssignment(o partitionfile.Object) (assignment, error) {
	id, err := o.Partition()
	if err != nil {
		return assignment{}, err
	}
	p := assignment{Partition: id}
	if p.Replicas, err = o.Ints("replicas"); err != nil {
		return p, err
	}
	if p.Dirs, err = o.Texts("log_dirs"); err != nil {
		return p, err
	}
	if p.Dirs == nil {
		p.Dirs = slices.Repeat([]string{anywhere}, len(p.Replicas))
	}
	if len(p.Dirs) != len(p.Replicas) {
		return p, cli.Failf("Size of replicas list [%s] is different from size of log dirs list [%s] for partition %s", cli.Join(p.Replicas, ", "), strings.Join(p.Dirs, ", "), p.Partition)
	}
	return p, nil
}

// checkAssignments is what only moving needs: --verify and --cancel take such files.
func checkAssignments(assignments []assignment) error {
	if len(assignments) == 0 {
		return cli.Failf("Partition reassignment list cannot be empty")
	}
	var twice []string
	for _, p := range assignments {
		if len(p.Replicas) == 0 {
			return cli.Failf("Partition replica list cannot be empty")
		}
		for i, id := range p.Replicas {
			if slices.Contains(p.Replicas[:i], id) {
				twice = append(twice, fmt.Sprintf("%s contains multiple entries for %d", p.Partition, id))
			}
		}
	}
	if twice != nil {
		return cli.Failf("Partition replica lists may not contain duplicate entries: %s", strings.Join(twice, ". "))
	}
	return nil
}

// readTopics reads a file of topics to move.
func readTopics(e *cli.Env, path string) ([]string, error) {
	list, _, err := partitionfile.ReadList(e, path, "topics", "topic")
	if err != nil {
		return nil, err
	}
	var out []string
	for _, o := range list {
		name, err := o.Text("topic")
		if err != nil {
			return nil, err
		}
		if slices.Contains(out, name) {
			return nil, cli.Failf("List of topics to reassign contains duplicate entries: [%s]", name)
		}
		out = append(out, name)
	}
	return out, nil
}

func sortAssignments(assignments []assignment) {
	slices.SortFunc(assignments, func(a, b assignment) int { return a.Compare(b.Partition) })
}
