package doctor

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/uuid"
	"weir/internal/ops/admin/client"
)

// Dispute is a topic or broker that only some of the live brokers list.
type Dispute struct {
	What          string
	With, Without []int32
}

func (d Dispute) String() string {
	return fmt.Sprintf("%s is known to %v but not to %v", d.What, d.With, d.Without)
}

// A change reaches the brokers at different times, so a dispute counts only if it is the same in several polls.
const (
	viewPolls    = 4
	viewInterval = time.Second
)

// views compares the metadata of the live brokers.
func (r *reader) views(ctx context.Context) (err error) {
	r.Disputes, err = lastingDisputes(ctx, r.Living(), func(id int32) (*kmsg.MetadataResponse, error) {
		return client.SendTo[*kmsg.MetadataResponse](ctx, r.Client, "listTopics", id, kmsg.NewPtrMetadataRequest())
	})
	return err
}

type metadataFunc func(broker int32) (*kmsg.MetadataResponse, error)

func lastingDisputes(ctx context.Context, brokers []int32, ask metadataFunc) ([]Dispute, error) {
	lasting, err := partlyKnown(brokers, ask)
	for poll := 1; poll < viewPolls && len(lasting) > 0; poll++ {
		clock.Sleep(ctx, clock.System{}, viewInterval)
		var now map[string][]int32
		now, err = partlyKnown(brokers, ask)
		maps.DeleteFunc(lasting, func(what string, with []int32) bool { return !slices.Equal(with, now[what]) })
	}
	var out []Dispute
	for _, what := range slices.Sorted(maps.Keys(lasting)) {
		without := slices.DeleteFunc(slices.Clone(brokers), func(id int32) bool { return slices.Contains(lasting[what], id) })
		out = append(out, Dispute{What: what, With: lasting[what], Without: without})
	}
	return out, err
}

// partlyKnown returns what not all brokers list, with those that do.
func partlyKnown(brokers []int32, ask metadataFunc) (map[string][]int32, error) {
	known := map[string][]int32{}
	for _, id := range brokers {
		resp, err := ask(id)
		if err != nil {
			return nil, fmt.Errorf("broker %d: %w", id, err)
		}
		add := func(what string) { known[what] = append(known[what], id) }
		for _, b := range resp.Brokers {
			add(fmt.Sprintf("broker %d", b.NodeID))
		}
		for _, t := range resp.Topics {
			if t.Topic != nil {
				add(fmt.Sprintf("topic %q (id %s)", *t.Topic, uuid.UUID(t.TopicID)))
			}
		}
	}
	maps.DeleteFunc(known, func(_ string, with []int32) bool { return len(with) == len(brokers) })
	return known, nil
}

func disputedMetadata(c *Cluster) []Finding {
	return []Finding{{
		Severity: Broken,
		Title:    "brokers disagree about the cluster's metadata",
		Why: some(c.Disputes) + ". Either a broker does not receive metadata, or the cluster has two metadata histories. " +
			"Partitions were not examined; elect and delete nothing until the brokers agree",
		Cures: []Cure{
			{What: "check that each broker reaches the controllers and has disk space for the metadata log"},
			{What: `if controllers were formatted or restored, stop the nodes of the unwanted history: docs/operate/recovery.md, "Two metadata histories"`},
		},
	}}
}
