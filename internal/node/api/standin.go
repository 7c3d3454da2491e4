package api

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/image"
)

// standInWait covers a proxy that notices a broker's death before the controller does, or its return later.
const standInWait = 2 * time.Second

// standIn accepts a client that a proxy has sent here in place of an absent broker. Told to bootstrap again, as KIP-1242 asks, Java's
// clients throw or stall. The connection ends soon after that broker returns.
func (a *ApiVersions) standIn(ctx context.Context, c *Call, id int32) *kerr.Error {
	if _, registered := a.Images.Image().Broker(id); !registered {
		return kerr.RebootstrapRequired
	}
	wait, cancel := clock.WithTimeout(ctx, a.Clock, standInWait)
	defer cancel()
	isAbsent := func(img *image.Image) bool { return a.table.absences.observe(img, id, a.Clock.Now()) }
	if !isAbsent(a.Images.WaitFor(wait, isAbsent)) {
		return kerr.RebootstrapRequired
	}
	c.Conn.StandsInFor = &id
	return nil
}

// absences tracks the brokers for which this one has stood in.
type absences struct {
	mu   sync.Mutex
	ends map[int32]time.Time // zero until the broker is seen to be back
}

// observe reports whether a proxy may still take a broker for absent. A client that was sent away before the proxy knows better would
// come back here, and the proxy would then cut its handshake, which franz-go reports to the application.
func (a *absences) observe(img *image.Image, id int32, now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if b, ok := img.Broker(id); !ok || !b.Active() {
		if a.ends == nil {
			a.ends = map[int32]time.Time{}
		}
		a.ends[id] = time.Time{}
		return true
	}
	if end, ok := a.ends[id]; ok && end.IsZero() {
		a.ends[id] = now.Add(standInWait)
	}
	return now.Before(a.ends[id])
}
