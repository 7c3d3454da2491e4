package client

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

// library is the common methods of *kgo.Client. Every package that can reach that type compiles its generic queues again, so no
// field or method of Client may lead to it, as kgo.Opt and *kgo.Broker do.
type library interface {
	Context() context.Context
	Close()

	Produce(context.Context, *kgo.Record, func(*kgo.Record, error))
	ProduceSync(context.Context, ...*kgo.Record) kgo.ProduceResults
	Flush(context.Context) error
	BeginTransaction() error
	EndTransaction(context.Context, kgo.TransactionEndTry) error

	PollRecords(ctx context.Context, most int) kgo.Fetches
	PauseFetchTopics(...string) []string
	AllowRebalance()
	MarkCommitRecords(...*kgo.Record)
	CommitMarkedOffsets(context.Context) error
	CommitUncommittedOffsets(context.Context) error
}

// Library returns the franz-go client behind c, for the methods that Client lacks.
func Library(c *Client) *kgo.Client { return c.library.(*kgo.Client) }
