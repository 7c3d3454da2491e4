package watch

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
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
	resp, err := p.client.WithinRights(broker).Request(ctx, req)
	if err != nil {
		return none, err
	}
	return resp.(R), nil
}
