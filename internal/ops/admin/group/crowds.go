package group

import (
	"fmt"
	"slices"

	"weir/internal/ops/admin/family"
	"weir/internal/ops/cli"
)

// MaxWithCrowds is the number of groups above which a look at all groups leaves out the crowds.
const MaxWithCrowds = 10_000

// FindCrowds returns the large families of groups without members, whose ids a program has generated.
func FindCrowds(listed []Listed) []*family.Family {
	var ids []string
	for _, l := range listed {
		if l.IsEmpty() {
			ids = append(ids, l.ID)
		}
	}
	return family.FindCrowds(ids)
}

// Without returns the groups that are not in any of the families. Both must be in the order of their ids.
func Without(listed []Listed, families []*family.Family) (rest []Listed) {
	next := make([]int, len(families))
groups:
	for _, l := range listed {
		for i, f := range families {
			if next[i] < len(f.Names) && f.Names[next[i]] == l.ID {
				next[i]++
				continue groups
			}
		}
		rest = append(rest, l)
	}
	return rest
}

// OmitCrowds bounds the cost of a look at all groups, which must be in the order of their ids. If there are very many,
// it leaves out the crowds, and returns an error that says so.
func OmitCrowds(listed []Listed) ([]Listed, error) {
	if len(listed) <= MaxWithCrowds {
		return listed, nil
	}
	crowds := FindCrowds(listed)
	if len(crowds) == 0 {
		return listed, nil
	}
	rest := Without(listed, crowds)
	return slices.Clip(rest), fmt.Errorf("%d groups without members, named %s, are left out; see weir doctor",
		len(listed)-len(rest), cli.Some(crowds))
}
