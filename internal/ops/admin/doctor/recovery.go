package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/logend"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// logEnds asks the live replicas of leaderless partitions how far they reach, as the controller does.
func (r *reader) logEnds(ctx context.Context) error {
	var errs []error
	for _, id := range r.Living() {
		var asked []logend.Partition
		var into []*Partition
		for _, t := range r.Topics {
			for i, p := range t.Partitions {
				if p.Leader < 0 && slices.Contains(r.candidates(p), id) {
					asked = append(asked, logend.Partition{Topic: p.Topic, TopicID: t.ID, ID: p.ID, LeaderEpoch: p.Epoch})
					into = append(into, &t.Partitions[i])
				}
			}
		}
		q := logend.NewQuery(asked)
		for req := q.Next(); req != nil; req = q.Next() {
			q.Handle(client.SendTo[kmsg.Response](ctx, r.Client, "listOffsets", id, req))
		}
		var failed error
		for i, report := range q.Reports() {
			if report.Err != nil {
				failed = fmt.Errorf("%s on broker %d: %w", into[i], id, report.Err)
				continue
			}
			if into[i].Ends == nil {
				into[i].Ends = map[int32]logend.End{}
			}
			into[i].Ends[id] = report.End
		}
		errs = append(errs, failed)
	}
	return errors.Join(errs...)
}

// mostComplete returns the best of the live replicas; false when there is none, or when they cannot all be compared.
func (c *Cluster) mostComplete(p Partition) (int32, bool) {
	candidates := c.candidates(p)
	if len(candidates) == 0 {
		return 0, false
	}
	var ends []logend.End
	for _, id := range candidates {
		end, ok := p.Ends[id]
		if !ok && len(candidates) > 1 {
			return 0, false
		}
		ends = append(ends, end)
	}
	return candidates[logend.Best(ends)], true
}

// reachCaveat warns that doctor may see a replica which the controller cannot ask, and so would pass over.
func (c *Cluster) reachCaveat(p Partition, best int32) string {
	if len(c.candidates(p)) == 1 {
		return ""
	}
	return fmt.Sprintf("; if the active controller logs that it cannot get log ends from broker %d, fix that first: "+
		"it may elect a shorter replica", best)
}

// apacheCaveat warns where a controller that does not compare logs would elect a worse replica than best; otherwise it is empty.
func (c *Cluster) apacheCaveat(p Partition, best int32) string {
	candidates := c.candidates(p)
	if candidates[0] == best {
		return ""
	}
	return fmt.Sprintf("; if the active controller is Apache Kafka, first stop broker %s: it elects the first live replica",
		cli.Join(candidates[:slices.Index(candidates, best)], " and "))
}
