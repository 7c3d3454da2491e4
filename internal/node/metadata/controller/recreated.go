package controller

import (
	"cmp"

	"weir/internal/node/metadata/image"
)

// A running consumer keeps its position when its topic is deleted and created again, and so would skip the first new
// records. The new topic therefore begins above the old one's leader epochs. The consumer then asks where its epoch has
// ended (KIP-320), learns that this was at the start of the log, and goes there.

// minDeletedTopics is how many of the latest deleted topics are remembered at least.
const minDeletedTopics = 10_000

// deletedTopics holds the first unused leader epoch of each name. The zero value is empty.
type deletedTopics struct {
	recent, older map[string]int32
}

func (d *deletedTopics) remember(t *image.Topic) {
	if d.recent == nil || len(d.recent) >= minDeletedTopics {
		d.recent, d.older = map[string]int32{}, d.recent
	}
	next := d.firstEpoch(t.Name)
	for _, p := range t.Partitions() {
		next = max(next, p.LeaderEpoch+1)
	}
	d.recent[t.Name] = next
}

// firstEpoch returns the leader epoch in which a topic's new partitions begin.
func (d *deletedTopics) firstEpoch(name string) int32 { return cmp.Or(d.recent[name], d.older[name]) }
