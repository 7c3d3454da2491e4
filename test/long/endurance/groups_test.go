package endurance

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// group is a group that reads a sequence. A record may be delivered again, but none may be skipped.
type group struct {
	site       *site
	name, kind string // the kind is the type that ListGroups reports
	input      *sequence

	mu         sync.Mutex
	next       counts // the first record that was never delivered
	deliveries int64
}

func memberOptions(group, topic string) []kgo.Opt {
	return []kgo.Opt{
		kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(tick),
		kgo.SessionTimeout(6 * time.Second), kgo.RebalanceTimeout(6 * time.Second), kgo.HeartbeatInterval(500 * time.Millisecond),
	}
}

// runMember consumes and commits until ctx ends.
func (g *group) runMember(ctx context.Context) error {
	if g.kind == "streams" {
		return g.runStreamsMember(ctx)
	}
	opts := append(memberOptions(g.name, g.input.topic), kgo.AutoCommitInterval(500*time.Millisecond))
	if g.kind == "consumer" {
		opts = append(opts, kgo.ServerSideBalancer())
	}
	return g.site.withClient(func(client *kgo.Client) error {
		for ctx.Err() == nil {
			if err := g.deliver(client.PollFetches(ctx)); err != nil {
				return err
			}
		}
		return nil
	}, opts...)
}

func (g *group) deliver(fetches kgo.Fetches) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, e := range fetches.Errors() { // other errors show as a lack of progress
		if _, lost := errors.AsType[*kgo.ErrDataLoss](e.Err); lost {
			return e.Err
		}
	}
	for _, r := range fetches.Records() {
		if r.Offset > g.next[r.Partition] {
			return fmt.Errorf("partition %d skips from offset %d to %d", r.Partition, g.next[r.Partition], r.Offset)
		}
		if err := g.input.compare(r, r.Offset); err != nil {
			return err
		}
		g.next[r.Partition] = max(g.next[r.Partition], r.Offset+1)
		g.deliveries++
	}
	return nil
}

func (g *group) countDelivered() (distinct counts, deliveries int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.next, g.deliveries
}

// fetchOffsets returns the committed offsets of a group, with 0 for a partition that has none.
func fetchOffsets(ctx context.Context, admin *kadm.Client, group, topic string) (offsets counts, err error) {
	fetched, err := admin.FetchOffsets(ctx, group)
	for p, o := range fetched[topic] {
		offsets[p] = max(o.At, 0)
	}
	return offsets, errors.Join(err, fetched.Error())
}

// checkKind returns an error unless the coordinator runs the group with the expected protocol.
func (g *group) checkKind(ctx context.Context) error {
	listed, err := g.site.admin.ListGroupsByType(ctx, []string{g.kind})
	if _, ok := listed[g.name]; !ok {
		return errors.Join(fmt.Errorf("the groups of type %s are %v", g.kind, listed.Groups()), err)
	}
	return nil
}
