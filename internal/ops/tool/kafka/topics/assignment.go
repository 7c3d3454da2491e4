package topics

import (
	"slices"
	"strconv"
	"strings"

	"weir/internal/ops/cli"
)

// assignment reads --replica-assignment: the brokers of each partition. Nothing is said without, or with an empty one.
func (t *tool) assignment() ([][]int32, error) {
	return parseAssignment(t.Value("replica-assignment"))
}

func parseAssignment(text string) ([][]int32, error) {
	var out [][]int32
	for i, partition := range cli.Items(text) {
		var replicas []int32
		for _, word := range strings.Split(strings.TrimSpace(partition), ":") {
			id, err := strconv.ParseInt(word, 10, 32)
			if err != nil {
				return nil, cli.NotANumber(word, "brokers are given by their ids: 1:2,2:3 puts partition 0 on brokers 1 and 2, and partition 1 on 2 and 3")
			}
			if slices.Contains(replicas, int32(id)) {
				return nil, cli.Failf("Partition replica lists may not contain duplicate entries: %d", id)
			}
			replicas = append(replicas, int32(id))
		}
		if i > 0 && len(replicas) != len(out[0]) {
			return nil, cli.Failf("Partition %d has different replication factor: [%s]", i, cli.Join(replicas, ", "))
		}
		out = append(out, replicas)
	}
	return out, nil
}
