package watch

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/ops/admin"
)

// recheckPause is added between the probes of an address that leads to another node, because each one is a refused request.
const recheckPause = 2 * time.Second

// endpoint sends requests to one address of a pool.
type endpoint struct {
	pool    *pool
	address string
}

func (e endpoint) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return send[kmsg.Response](ctx, e.pool, e.address, req)
}

// identify makes the doctor's check of an advertised address, and fails if another node responds there.
func (r *run) identify(ctx context.Context, b *brokerModel, address string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var cluster string
	r.update(func(m *model, _ time.Time) { cluster = m.clusterID })
	other, err := admin.Identify(ctx, endpoint{&r.probes, address}, cluster, b.ID)
	r.update(func(*model, time.Time) {
		if b.LeadsTo = other; other != "" {
			b.failed = true
		}
	})
	if other != "" {
		clock.Sleep(ctx, clock.System{}, recheckPause)
		return fmt.Errorf("%s leads to %s", address, other)
	}
	return err
}

// checkCluster fails if an advertised address has led to another cluster. Only a bootstrap server decides which cluster is shown.
func (r *run) checkCluster(address, described string) (err error) {
	isBootstrap := slices.Contains(r.metadata.client.Seeds(), address)
	r.update(func(m *model, _ time.Time) {
		if m.clusterID != "" && m.clusterID != described && !isBootstrap {
			err = fmt.Errorf("%s leads to a node of another cluster", address)
		}
	})
	return err
}
