package watch

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
)

// pool sends requests to brokers by address, without retries. By id, the client library would first ask a random broker,
// which may be frozen. A connection serves one request at a time, so each loop has its own pool.
type pool struct {
	client *client.Client

	mu        sync.Mutex
	addresses []string // the library's seeds; only appended to, because it numbers them
}

// add makes addresses usable. If any is new, requests in flight fail.
func (p *pool) add(addresses []string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	known := len(p.addresses)
	for _, a := range addresses {
		if !slices.Contains(p.addresses, a) {
			p.addresses = append(p.addresses, a)
		}
	}
	if len(p.addresses) == known {
		return nil
	}
	err := client.Library(p.client).UpdateSeedBrokers(p.addresses...)
	if err != nil {
		p.addresses = p.addresses[:known]
	}
	return err
}

func send[R kmsg.Response](ctx context.Context, p *pool, address string, req kmsg.Request) (R, error) {
	var none R
	if err := p.add([]string{address}); err != nil {
		return none, err
	}
	p.mu.Lock()
	broker := client.Library(p.client).SeedBrokers()[slices.Index(p.addresses, address)]
	p.mu.Unlock()
	resp, err := broker.Request(ctx, req)
	if err != nil {
		return none, err
	}
	return resp.(R), nil
}

// askAny asks the addresses in order, the next one when the last has failed or has taken headStart. It returns the first success,
// or else the first error.
func askAny[T any](ctx context.Context, addresses []string, headStart time.Duration,
	ask func(context.Context, string) (T, error),
) (value T, address string, err error) {
	type result struct {
		value   T
		address string
		err     error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan result, len(addresses))
	for running := 0; running > 0 || len(addresses) > 0; {
		var next <-chan time.Time
		if len(addresses) > 0 {
			go func(address string) {
				value, err := ask(ctx, address)
				results <- result{value, address, err}
			}(addresses[0])
			addresses, running, next = addresses[1:], running+1, time.After(headStart)
		}
		select {
		case r := <-results:
			if running--; r.err == nil {
				return r.value, r.address, nil
			} else if err == nil {
				err = r.err
			}
		case <-next:
		case <-ctx.Done(): // the library ignores the context while an earlier request holds the connection
			return value, "", ctx.Err()
		}
	}
	if err == nil {
		err = errors.New("no broker's address is known")
	}
	return value, "", err
}
