package reassign

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/cli"
	"weir/internal/tool/internal/partitionfile"
)

// anywhere leaves the directory to the broker.
const anywhere = admin.AnyDir

// assignment is where a partition stands or is to stand. Each replica has a directory, when they are known.
type assignment struct {
	client.Partition
	replicas []int32
	dirs     []string
}

// readAssignments reads a reassignment file, and refuses what cannot be meant.
func readAssignments(e *cli.Env, path string) ([]assignment, error) {
	file, err := partitionfile.Read(e, path, "partitions", "topic", "partition", "replicas", "log_dirs")
	if errors.Is(err, partitionfile.ErrJSON) {
		return nil, &cli.Failure{Text: err.Error(), Hint: "--generate --output json prints a file of the right form", Code: 1}
	}
	if err != nil {
		return nil, err
	}
	if err := file.Version(); err != nil {
		return nil, err
	}
	list, _, err := file.Objects("partitions")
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
	if p.replicas, err = o.Ints("replicas"); err != nil {
		return p, err
	}
	if p.dirs, err = o.Texts("log_dirs"); err != nil {
		return p, err
	}
	if p.dirs == nil {
		p.dirs = slices.Repeat([]string{anywhere}, len(p.replicas))
	}
	if len(p.dirs) != len(p.replicas) {
		return p, cli.Failf("Size of replicas list [%s] is different from size of log dirs list [%s] for partition %s", cli.Join(p.replicas, ", "), strings.Join(p.dirs, ", "), p.Partition)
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
		if len(p.replicas) == 0 {
			return cli.Failf("Partition replica list cannot be empty")
		}
		for i, id := range p.replicas {
			if slices.Contains(p.replicas[:i], id) {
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
	file, err := partitionfile.Read(e, path, "topics", "topic")
	if errors.Is(err, partitionfile.ErrJSON) {
		return nil, &cli.Failure{Text: "The input string is not a valid JSON", Hint: err.Error(), Code: 1}
	}
	if err != nil {
		return nil, err
	}
	if err := file.Version(); err != nil {
		return nil, err
	}
	list, _, err := file.Objects("topics")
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
	slices.SortFunc(assignments, func(a, b assignment) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition.Partition, b.Partition.Partition))
	})
}

// text is the content of a reassignment file.
func text(assignments []assignment) string {
	rows := make([]admin.Assignment, len(assignments))
	for i, p := range assignments {
		rows[i] = admin.Assignment{Partition: p.Partition, Replicas: p.replicas, Dirs: p.dirs}
	}
	return admin.ReassignmentFile(rows)
}
