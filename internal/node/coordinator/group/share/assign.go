package share

import (
	"encoding/binary"
	"slices"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// assignorName is the only assignor that group.share.assignors can name.
const assignorName = "simple"

// subscriber is a member as the assignor sees it.
type subscriber struct {
	topics   []uuid.UUID // members with the same topics should share one list
	previous Partitions
}

// pool holds the partitions of all topics that have the same subscribers.
type pool struct {
	members    []int // indexes of subscribers, ascending
	partitions []image.PartitionID
	holders    [][]int // of each partition: the positions in members of those that had it
}

// assign returns the target of each subscriber. Within a pool, every partition gets a member and every member a
// partition. With at least as many partitions as members no partition is shared, and otherwise no member has two; the
// counts on the other side differ by at most one. Previous pairs are kept where that balance allows it.
func assign(subscribers []subscriber, ready Partitions) []Partitions {
	targets := make([]Partitions, len(subscribers))
	for i := range targets {
		targets[i] = Partitions{}
	}
	load := make([]int, len(subscribers))
	for _, p := range buildPools(subscribers, ready) {
		pair := func(member, partition int) {
			i, id := p.members[member], p.partitions[partition]
			targets[i][id.Topic] = append(targets[i][id.Topic], id.Partition)
			load[i]++
		}
		if len(p.partitions) >= len(p.members) {
			order := indexes(len(p.members))
			slices.SortStableFunc(order, func(a, b int) int { return load[p.members[a]] - load[p.members[b]] })
			for partition, member := range spread(p.holders, order) {
				pair(member, partition)
			}
			continue
		}
		held := make([][]int, len(p.members))
		for partition, members := range p.holders {
			for _, member := range members {
				held[member] = append(held[member], partition)
			}
		}
		for member, partition := range spread(held, indexes(len(p.partitions))) {
			pair(member, partition)
		}
	}
	return targets
}

// groupSubscribers returns the classes of subscribers that share a list of topics, and for each topic its classes.
func groupSubscribers(subscribers []subscriber) (classes [][]int, readers map[uuid.UUID][]int) {
	byList, readers := map[*uuid.UUID]int{}, map[uuid.UUID][]int{}
	for i, s := range subscribers {
		if len(s.topics) == 0 {
			continue
		}
		class, known := byList[&s.topics[0]]
		if !known || len(subscribers[classes[class][0]].topics) != len(s.topics) {
			class, classes = len(classes), append(classes, nil)
			byList[&s.topics[0]] = class
			for _, topic := range s.topics {
				readers[topic] = append(readers[topic], class)
			}
		}
		classes[class] = append(classes[class], i)
	}
	return classes, readers
}

func buildPools(subscribers []subscriber, ready Partitions) []*pool {
	classes, readers := groupSubscribers(subscribers)
	holders := map[image.PartitionID][]int{}
	for i, s := range subscribers {
		for topic, partitions := range s.previous {
			for _, p := range partitions {
				id := image.PartitionID{Topic: topic, Partition: p}
				holders[id] = append(holders[id], i)
			}
		}
	}
	var pools []*pool
	byReaders := map[string]*pool{}
	for topic, partitions := range ready.sorted() {
		if readers[topic] == nil {
			continue
		}
		var key []byte
		for _, class := range readers[topic] {
			key = binary.AppendUvarint(key, uint64(class))
		}
		p := byReaders[string(key)]
		if p == nil {
			p = &pool{}
			for _, class := range readers[topic] {
				p.members = append(p.members, classes[class]...)
			}
			slices.Sort(p.members)
			byReaders[string(key)], pools = p, append(pools, p)
		}
		for _, n := range partitions {
			id := image.PartitionID{Topic: topic, Partition: n}
			p.partitions, p.holders = append(p.partitions, id), append(p.holders, p.positions(holders[id]))
		}
	}
	return pools
}

// positions returns where subscribers are in the pool's members, leaving out those that are not.
func (p *pool) positions(subscribers []int) (out []int) {
	for _, i := range subscribers {
		if at, ok := slices.BinarySearch(p.members, i); ok {
			out = append(out, at)
		}
	}
	return out
}

// spread returns a bin for each item, such that the sizes of the bins differ by at most one. previous lists the bins that
// each item was in. order lists all bins, first those that should take a remainder.
func spread(previous [][]int, order []int) []int {
	const unplaced = -1
	quota, remainder := len(previous)/len(order), len(previous)%len(order)
	binOf, size := slices.Repeat([]int{unplaced}, len(previous)), make([]int, len(order))
	place := func(item, bin, limit int) bool {
		if size[bin] >= limit || size[bin] == quota && remainder == 0 {
			return false
		}
		if size[bin] == quota {
			remainder--
		}
		binOf[item] = bin
		size[bin]++
		return true
	}
	limits := []int{quota, quota + 1}
	for _, limit := range limits {
		for item, bins := range previous {
			for _, bin := range bins {
				if binOf[item] != unplaced || place(item, bin, limit) {
					break
				}
			}
		}
	}
	// Dealing the rest in turns spreads each topic over the members.
	next := 0
	for _, limit := range limits {
		for open := slices.Clone(order); len(open) > 0; {
			open = slices.DeleteFunc(open, func(bin int) bool {
				for next < len(binOf) && binOf[next] != unplaced {
					next++
				}
				return next == len(binOf) || !place(next, bin, limit)
			})
		}
	}
	return binOf
}

func indexes(n int) []int {
	out := make([]int, n)
	for i := range out {
		out[i] = i
	}
	return out
}
