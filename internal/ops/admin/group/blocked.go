package group

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/lag"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// briefWait is how long a group may wait for a transaction in the normal course of things.
const briefWait = 5 * time.Second

// Blockage is the partitions of a topic in which a group has read up to the start of an open transaction.
type Blockage struct {
	Topic
	Link string // that mirrors the topic, or ""
}

// Explain says what the group waits for, and where that can be ended.
func (b Blockage) Explain() string {
	text := fmt.Sprintf("The group has reached an open transaction in %s:%s, where consumers that read only committed "+
		"records wait.", b.Name, cli.Join(b.Partitions, ","))
	if b.Link != "" {
		return text + " The topic is a mirror, so the transaction must end on the source of link " + b.Link + "."
	}
	return text
}

// FindBlockages returns where groups wait for transactions, by their ids. Call Measure first, so that markers and
// young transactions do not count.
func FindBlockages(ctx context.Context, c *client.Client, groups ...*Status) (map[string][]Blockage, error) {
	waiting := map[client.Partition][]*Status{}
	for _, g := range groups {
		for p, at := range g.Positions {
			age := g.Times[p].Age
			isBrief := age.Quality == lag.Complete && age.Ms < briefWait.Milliseconds()
			if at.Offset >= 0 && at.Lag > 0 && !isBrief {
				waiting[p] = append(waiting[p], g)
			}
		}
	}
	if len(waiting) == 0 {
		return nil, nil
	}
	const readCommitted = 1
	req := admin.OffsetsRequest(Sorted(waiting), Latest)
	req.IsolationLevel, req.TimeoutMillis = readCommitted, c.TimeoutMs()
	blocked, topics := map[string][]client.Partition{}, map[string]bool{}
	err := eachShard(ctx, c, "listOffsets", req, func(resp *kmsg.ListOffsetsResponse) {
		for _, t := range resp.Topics {
			for _, stable := range t.Partitions {
				p := client.Partition{Topic: t.Topic, Partition: stable.Partition}
				for _, g := range waiting[p] {
					at := g.Positions[p]
					if stable.ErrorCode == 0 && stable.Offset == at.Next() && stable.Offset < at.End {
						blocked[g.ID], topics[t.Topic] = append(blocked[g.ID], p), true
					}
				}
			}
		}
	})
	mirrors, mirrorsErr := admin.ReadMirrors(ctx, c, slices.Sorted(maps.Keys(topics))...)
	all := map[string][]Blockage{}
	for id, partitions := range blocked {
		for _, t := range client.ByTopic(InOrder(partitions)) {
			b := Blockage{Topic: t}
			if m := mirrors[t.Name]; m != nil {
				b.Link = m.Link
			}
			all[id] = append(all[id], b)
		}
	}
	return all, cmp.Or(err, mirrorsErr)
}
