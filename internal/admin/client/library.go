package client

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// library is the common methods of *kgo.Client. Every package that can reach that type compiles its generic queues again, so no
// field or method of Client may lead to it, as kgo.Opt, *kgo.Broker and *kadm.Client do.
type library interface {
	Context() context.Context
	Close()
	Request(context.Context, kmsg.Request) (kmsg.Response, error)
	RequestSharded(context.Context, kmsg.Request) []kgo.ResponseShard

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

// Admin returns franz-go's admin client on the connections of c.
func Admin(c *Client) *kadm.Client {
	admin := kadm.NewClient(Library(c))
	admin.SetTimeoutMillis(c.TimeoutMs())
	return admin
}

// requestNode keeps *kgo.Broker out of the generic functions, which their callers compile.
func (c *Client) requestNode(ctx context.Context, id int32, req kmsg.Request) (kmsg.Response, error) {
	return Library(c).Broker(int(id)).RetriableRequest(ctx, req)
}
