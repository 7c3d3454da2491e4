package consoleconsumer

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin/client"
)

// acquired returns a share group's records while they are still in the client's buffer. A poll that empties the buffer starts the
// next fetch, which uses a delivery attempt of each record that it acquires, even if the tool exits first. So the client is polled
// only when every record has been returned and more are wanted.
//
// franz-go does not document that a record can be acknowledged before it is polled, or that a poll cannot take it until the hook
// returns. TestShareConsumerDoesNotFetchAhead checks both.
type acquired struct {
	total atomic.Int64 // records fetched so far

	mu       sync.Mutex
	records  []*kgo.Record // buffered by the client, and not yet returned
	stopPoll func()        // cancels the latest poll and waits for it; nil before the first
}

// OnFetchRecordBuffered implements kgo.HookFetchRecordBuffered. It waits for a running poll to end, which would otherwise take r.
func (a *acquired) OnFetchRecordBuffered(r *kgo.Record) {
	a.total.Add(1)
	a.mu.Lock()
	a.records = append(a.records, r)
	stop := a.stopPoll
	a.mu.Unlock()
	if stop != nil {
		stop()
	}
}

// read returns up to most records, or none if it has to be called again. The caller must acknowledge them before its next call,
// or the client accepts them.
func (a *acquired) read(ctx context.Context, c *client.Consumer, most int) ([]*kgo.Record, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var err error
	if len(a.records) == 0 && ctx.Err() == nil {
		polling, cancel := context.WithCancel(ctx)
		defer cancel()
		done := make(chan struct{})
		a.stopPoll = func() { cancel(); <-done }
		a.mu.Unlock()
		err = client.FatalFetchError(c.PollRecords(polling, 0)) // its records were all returned earlier
		close(done)
		a.mu.Lock()
	}
	n := min(most, len(a.records))
	records := a.records[:n:n]
	a.records = a.records[n:]
	return records, err
}
