package assignor

import (
	"slices"

	"weir/internal/common/protocol/uuid"
)

// assignUniform assigns partitions to members that all subscribe to the same topics. A member keeps its lowest
// partitions up to its quota, and the others go to the first members that have room.
func assignUniform(g *Group) map[string]Assignment {
	members, topics := slices.SortedFunc(slices.Values(g.Members), byID), sortTopics(g.Members[0].Topics)
	total, owners := 0, make(map[uuid.UUID][]int, len(topics))
	for _, id := range topics {
		owners[id] = unowned(g.Partitions(id))
		total += len(owners[id])
	}
	had := make([]int, len(members))
	for i, m := range members {
		for _, t := range m.Had {
			for _, p := range t.Partitions {
				if claim(owners[t.Topic], p, i) {
					had[i]++
				}
			}
		}
	}
	room := quotas(had, total)
	for _, id := range topics {
		for p, owner := range owners[id] {
			if owner != nobody && room[owner] > 0 {
				room[owner]--
			} else {
				owners[id][p] = nobody
			}
		}
	}
	out, next := make(map[string]Assignment, len(members)), 0
	for _, id := range topics {
		for p, owner := range owners[id] {
			if owner == nobody {
				for room[next] == 0 {
					next++
				}
				owner = next
				room[next]--
			}
			out[members[owner].ID] = out[members[owner].ID].add(id, int32(p))
		}
	}
	return out
}

// quotas returns how many of all partitions each member gets. The remainder goes first to members that already had
// more than the minimum, which saves moves, and then to the last members.
func quotas(had []int, total int) []int {
	least, remainder := total/len(had), total%len(had)
	out := slices.Repeat([]int{least}, len(had))
	for i, n := range had {
		if remainder > 0 && n > least {
			out[i]++
			remainder--
		}
	}
	for i := len(out) - 1; remainder > 0; i-- {
		if out[i] == least {
			out[i]++
			remainder--
		}
	}
	return out
}
