package groupruntime

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/node/storage/checkpoint"
)

type clientIDKey struct{}

// WithClientID returns the context for a client's request for offsets.
func WithClientID(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, clientIDKey{}, id)
}

// noteFetchedSeeks tells the core which of the offsets that a client is about to get were stored by a seek.
func (g *Groups) noteFetchedSeeks(ctx context.Context, id string, res *kmsg.OffsetFetchResponseGroup) *kerr.Error {
	fetched := map[checkpoint.TopicPartition]string{}
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			if p.Metadata != nil && strings.HasPrefix(*p.Metadata, meaning.SeekPrefix) {
				fetched[checkpoint.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = *p.Metadata
			}
		}
	}
	if len(fetched) == 0 {
		return nil
	}
	clientID, _ := ctx.Value(clientIDKey{}).(string)
	note := func(m *member, v groupView, to func(struct{}, error)) (groupResult, error) {
		m.core.NoteFetchedSeeks(v.State, id, clientID, fetched)
		to(struct{}{}, nil)
		return groupResult{}, nil
	}
	_, err := inLoop(ctx, g, g.Partition(id), note)
	return err
}
