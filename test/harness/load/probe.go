package load

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

// ProbeTimeout limits a probe's dials and requests. It is short, so that a pause is the cluster's and not the client's.
const ProbeTimeout = 500 * time.Millisecond

const probeInterval = 10 * time.Millisecond

// Probe measures how long writes pause. Each partition has its own client, so that none waits for another.
type Probe struct {
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu      sync.Mutex
	lastAck []time.Time
	longest []time.Duration
}

// StartProbe writes to a topic that no Load uses, until Stop or the end of the test.
func StartProbe(t testing.TB, topic string, partitions int32, opts ...kgo.Opt) *Probe {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	p := &Probe{cancel: cancel, lastAck: make([]time.Time, partitions), longest: make([]time.Duration, partitions)}
	t.Cleanup(p.Stop)
	for i := range partitions {
		client, err := kgo.NewClient(slices.Concat(opts, []kgo.Opt{
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
			kgo.MetadataMinAge(probeInterval), kgo.RetryBackoffFn(func(int) time.Duration { return probeInterval }),
			kgo.DialTimeout(ProbeTimeout), kgo.RequestTimeoutOverhead(ProbeTimeout), kgo.ProduceRequestTimeout(ProbeTimeout),
		})...)
		if err != nil {
			t.Fatal(err)
		}
		context.AfterFunc(ctx, client.Close)
		p.running.Go(func() {
			for ; ctx.Err() == nil; sleep(ctx, probeInterval) {
				if client.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: i, Value: []byte("x")}).FirstErr() == nil {
					p.noteAck(i)
				}
			}
		})
	}
	return p
}

// Stop ends the writes.
func (p *Probe) Stop() {
	p.cancel()
	p.running.Wait()
}

func (p *Probe) noteAck(i int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if !p.lastAck[i].IsZero() {
		p.longest[i] = max(p.longest[i], now.Sub(p.lastAck[i]).Round(time.Millisecond))
	}
	p.lastAck[i] = now
}

// Reset begins a measurement, once every partition has acknowledged its first write.
func (p *Probe) Reset(t testing.TB) {
	t.Helper()
	p.awaitAcks(t, time.Time{})
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.longest)
}

// Measure waits for another acknowledgement from every partition, and returns the longest pause of each since Reset.
func (p *Probe) Measure(t testing.TB) []time.Duration {
	t.Helper()
	p.awaitAcks(t, time.Now())
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.longest)
}

func (p *Probe) awaitAcks(t testing.TB, since time.Time) {
	t.Helper()
	testnode.Until(t, testnode.Patience, "the probe's writes", func() error {
		p.mu.Lock()
		defer p.mu.Unlock()
		if i := slices.IndexFunc(p.lastAck, func(at time.Time) bool { return !at.After(since) }); i >= 0 {
			return fmt.Errorf("partition %d acknowledges none", i)
		}
		return nil
	})
}
