package shorttest

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/tool/internal/short"
)

type requestCounter struct {
	mu     sync.Mutex
	counts map[kmsg.Key]int
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (r *requestCounter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts[kmsg.Key(key)]++
}

// ExpectFewRequests is Expect for a command that succeeds, and sends at most a number of requests of each kind.
// polled are kinds that it repeats while it waits. Handshakes and probes depend on timing, and never count.
func (c *Cluster) ExpectFewRequests(s short.Session, command Command, most int, pattern string, polled ...kmsg.Key) {
	c.t.Helper()
	counter := &requestCounter{counts: map[kmsg.Key]int{}}
	counted := c.NewClient(kgo.WithHooks(counter))
	c.Expect(s, func(ctx context.Context, s *short.Session) error {
		s.Client = counted
		return command(ctx, s)
	}, 0, pattern)
	counter.mu.Lock()
	defer counter.mu.Unlock()
	for key, count := range counter.counts {
		if count > most && key != kmsg.ApiVersions && !slices.Contains(polled, key) {
			c.t.Errorf("%d %s requests for %s, want at most %d", count, key.Name(), pattern, most)
		}
	}
}

// AsChange runs a command as the program runs those that change something.
func AsChange(command Command) Command {
	return func(ctx context.Context, s *short.Session) error {
		return s.RunChange(ctx, s.DryRun, func() error { return command(ctx, s) })
	}
}

// AfterAWarning runs a command whose own warnings need a cluster that is hard to set up.
func AfterAWarning(command Command) Command {
	return func(ctx context.Context, s *short.Session) error {
		s.Warnf("this is risky.")
		return command(ctx, s)
	}
}
