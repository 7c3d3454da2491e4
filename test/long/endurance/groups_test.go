package endurance

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/load"
)

// group is a group that reads a sequence. A record may be delivered again, but none may be skipped.
type group struct {
	site       *site
	name, kind string // the kind is the type that ListGroups reports
	input      *load.Load
	reader     *load.Reader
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
	opts := append(memberOptions(g.name, g.input.Topic), kgo.AutoCommitInterval(500*time.Millisecond))
	if g.kind == "consumer" {
		opts = append(opts, kgo.ServerSideBalancer())
	}
	return g.reader.Consume(ctx, opts...)
}

// fetchOffsets returns the committed offsets of a group, with 0 for a partition that has none.
func fetchOffsets(ctx context.Context, admin *kadm.Client, group, topic string) (load.Counts, error) {
	offsets := make(load.Counts, partitions)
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
