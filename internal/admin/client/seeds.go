package client

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// seedHeadStart is how long a bootstrap server may be silent before the next one is tried as well.
const seedHeadStart = 250 * time.Millisecond

// AskSeed sends a request to the first bootstrap server that answers, and to no other: for what every node answers,
// controllers too.
func AskSeed[R kmsg.Response](ctx context.Context, c *Client, call string, req kmsg.Request) (R, error) {
	c.seedsMu.Lock()
	defer c.seedsMu.Unlock()
	var resp kmsg.Response
	err := c.chooseSeedLocked(ctx)
	if err == nil {
		resp, err = Library(c).SeedBrokers()[0].RetriableRequest(ctx, req)
	}
	return typed[R](resp, c.Explain(call, err))
}

// chooseSeedLocked leaves the client library with one bootstrap server that answers: of several it would ask a random one for
// the brokers' addresses.
func (c *Client) chooseSeedLocked(ctx context.Context) error {
	if len(c.seeds) == 1 {
		return nil
	}
	if err := Library(c).UpdateSeedBrokers(c.seeds...); err != nil {
		return err
	}
	brokers := Library(c).SeedBrokers()
	first, err := firstToAnswer(ctx, len(brokers), func(ctx context.Context, i int) error {
		_, err := brokers[i].RetriableRequest(ctx, newProbe())
		return err
	})
	if err != nil {
		return err
	}
	c.seeds[0], c.seeds[first] = c.seeds[first], c.seeds[0]
	return Library(c).UpdateSeedBrokers(c.seeds[0])
}

// firstToAnswer starts n probes, each seedHeadStart after the one before, and returns the index of the first that succeeds.
// When all fail, the error is that of the last probe.
func firstToAnswer(ctx context.Context, n int, probe func(context.Context, int) error) (int, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	errs := make([]error, n)
	done := make(chan int, n)
	for i := range n {
		go func() {
			select {
			case <-time.After(time.Duration(i) * seedHeadStart):
				errs[i] = probe(ctx, i)
			case <-ctx.Done():
				errs[i] = ctx.Err()
			}
			done <- i
		}()
	}
	for range n {
		if i := <-done; errs[i] == nil {
			return i, nil
		}
	}
	return 0, errs[n-1]
}

// Seeds returns the addresses of the bootstrap servers.
func (c *Client) Seeds() []string {
	c.seedsMu.Lock()
	defer c.seedsMu.Unlock()
	return slices.Clone(c.seeds)
}
