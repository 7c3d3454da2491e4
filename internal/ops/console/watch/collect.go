package watch

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/console/web"
)

const (
	// Linger is how long collecting continues after the last page has asked.
	Linger = 4 * time.Second
	// MaxSampleInterval is the time between two samples of throughput on the largest clusters.
	MaxSampleInterval = 4 * time.Second

	pollInterval   = 400 * time.Millisecond // of metadata and of probes
	quorumInterval = time.Second
	sourceLifetime = 5 * time.Second // then another broker is asked: this one may be cut off from the controllers
	requestTimeout = 5 * time.Second
	firstWait      = 800 * time.Millisecond
	reportsWait    = 500 * time.Millisecond // after the first metadata, so that no drain or move begins as a fault
)

// watcher is an identity's collection.
type watcher struct {
	mu        sync.Mutex
	model     model
	asked     time.Time
	ready     chan struct{} // closed after the first attempt; nil while nothing is collected
	addresses []string      // of the brokers last seen, for when the bootstrap servers are down
}

// Current returns the cluster's state, and keeps the collection running for Linger. When it has to start the collection
// and no broker responds quickly, it returns a snapshot whose At is zero.
func Current(ctx context.Context, id *web.Identity) (*Snapshot, error) {
	w := web.State(id, func() *watcher { return &watcher{} })
	ready, err := w.start(id)
	if err != nil {
		return nil, err
	}
	select {
	case <-ready:
	case <-time.After(firstWait):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.model.snapshot(time.Now()), nil
}

func (w *watcher) start(id *web.Identity) (ready <-chan struct{}, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.asked = time.Now(); w.ready != nil {
		return w.ready, nil
	}
	r := &run{watcher: w, rights: id.Rights(), announce: make(chan struct{}), probing: map[int32]bool{}}
	r.markReady = sync.OnceFunc(func() { close(r.announce) })
	for _, p := range r.listPools() {
		if p.client, err = id.Open(); err != nil {
			r.close()
			return nil, err
		}
	}
	if err := id.Go(func(ctx context.Context, _ *client.Client) { r.collect(ctx) }); err != nil {
		r.close()
		return nil, err
	}
	w.model.resume(w.asked)
	w.ready = r.announce
	return w.ready, nil
}

// run is one period of collecting.
type run struct {
	*watcher
	rights   *client.Rights
	metadata pool
	probes   pool
	quorum   pool
	moves    pool
	announce chan struct{}
	loops    sync.WaitGroup

	markReady func() // closes announce, once

	// Guarded by the watcher's lock.
	ended   bool
	probing map[int32]bool
	source  string // the broker whose metadata is used

	hasReports, hasMoves bool // each has been asked for once
}

// markRead sets hasReports or hasMoves. The first page waits for both.
func (r *run) markRead(part *bool) {
	r.update(func(*model, time.Time) {
		*part = true
		if r.hasReports && r.hasMoves {
			r.markReady()
		}
	})
}

func (r *run) listPools() []*pool { return []*pool{&r.metadata, &r.probes, &r.quorum, &r.moves} }

func (r *run) close() {
	for _, p := range r.listPools() {
		if p.client != nil {
			p.client.Close()
		}
	}
}

// update calls f with the lock held and returns true, unless the run has ended: the model may belong to the next one by then.
func (r *run) update(f func(m *model, now time.Time)) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.ended {
		f(&r.model, time.Now())
	}
	return !r.ended
}

func (r *run) collect(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	r.loops.Go(func() { r.watchMetadata(ctx) })
	r.loops.Go(func() { r.watchQuorum(ctx) })
	var sampled time.Time
	for r.update(func(m *model, now time.Time) {
		if ctx.Err() != nil || now.Sub(r.asked) > Linger {
			r.ended, r.ready = true, nil
			return
		}
		m.updateStates(now)
		if !m.at.IsZero() && now.Sub(sampled) >= m.measureInterval() {
			m.sample(now)
			sampled = now
		}
	}) && !r.ended { // only this goroutine writes it
		clock.Sleep(ctx, clock.System{}, pollInterval/2)
	}
	cancel()
	r.close()
	r.loops.Wait()
}

// measureInterval grows with the cluster, because offsets and sizes cost a broker more than metadata does.
func (m *model) measureInterval() time.Duration {
	return min(MaxSampleInterval, time.Second+time.Duration(len(m.partitions))*time.Second/5000)
}

// candidates returns the addresses to ask, beginning with the working broker at or after first.
func (r *run) candidates(first string, skipFirst bool) []string {
	var up, others []string
	r.update(func(m *model, _ time.Time) {
		for _, id := range slices.Sorted(maps.Keys(m.brokers)) {
			if b := m.brokers[id]; b.State == admin.Up {
				up = append(up, b.Address)
			}
		}
		others = r.addresses
	})
	at := max(0, slices.Index(up, first))
	if skipFirst && len(up) > 0 {
		at++
	}
	all := slices.Concat(up[at:], up[:at])
	for _, a := range slices.Concat(others, r.metadata.client.Seeds()) {
		if !slices.Contains(all, a) {
			all = append(all, a)
		}
	}
	return all
}

type description struct {
	cluster  *kmsg.DescribeClusterResponse
	metadata *kmsg.MetadataResponse
}

func (r *run) describe(ctx context.Context, address string) (d description, err error) {
	if d.metadata, err = send[*kmsg.MetadataResponse](ctx, &r.metadata, address, kmsg.NewPtrMetadataRequest()); err != nil {
		return d, err
	}
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	if d.cluster, err = send[*kmsg.DescribeClusterResponse](ctx, &r.metadata, address, req); err != nil {
		return d, err
	}
	return d, cmp.Or(client.Refused(d.cluster.ErrorCode, d.cluster.ErrorMessage), r.checkCluster(address, d.cluster.ClusterID))
}

func (r *run) watchMetadata(ctx context.Context) {
	onFirstMetadata := sync.OnceFunc(func() {
		time.AfterFunc(reportsWait, r.markReady)
		r.loops.Go(func() { r.watchMoves(ctx) })
	})
	var source string
	var took time.Duration
	for chosen := time.Now(); ; {
		began, rotate := time.Now(), time.Since(chosen) > sourceLifetime
		if rotate {
			chosen = began
		}
		d, address, err := askWithin(ctx, &r.metadata, r.candidates(source, rotate), max(pollInterval, 2*took), r.describe)
		pause := time.Second
		if err == nil {
			source, took = address, min(time.Since(began), pollInterval)
			pause = pollInterval + took
		}
		r.update(func(m *model, now time.Time) {
			if m.err = r.metadata.client.Explain("describeCluster", err); err == nil {
				m.applyMetadata(now, d.cluster, d.metadata)
				r.source = source
				r.startProbes(ctx)
			}
		})
		if err == nil {
			onFirstMetadata()
		} else {
			r.markReady()
		}
		if !clock.WaitAtMost(ctx, clock.System{}, nil, pause) {
			return
		}
	}
}

func askWithin[T any](ctx context.Context, p *pool, addresses []string, headStart time.Duration,
	ask func(context.Context, string) (T, error),
) (value T, address string, err error) {
	if err := p.add(addresses); err != nil {
		return value, "", err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return client.FirstSuccess(ctx, addresses, headStart, ask)
}

// startProbes gives every unfenced broker a loop. The lock is held.
func (r *run) startProbes(ctx context.Context) {
	r.addresses = nil
	for _, id := range slices.Sorted(maps.Keys(r.model.brokers)) {
		if b := r.model.brokers[id]; b.Address != "" {
			r.addresses = append(r.addresses, b.Address)
		}
	}
	addresses := r.addresses
	for id, b := range r.model.brokers {
		if !b.fenced && !r.probing[id] {
			r.probing[id] = true
			r.loops.Go(func() { r.watchBroker(ctx, id, addresses) })
		}
	}
}

// watchBroker probes and measures one broker until it is fenced.
func (r *run) watchBroker(ctx context.Context, id int32, all []string) {
	var measured time.Time
	sizes := describeGate{rights: r.rights, operation: kmsg.ACLOperationDescribe}
	configs := describeGate{rights: r.rights, operation: kmsg.ACLOperationDescribeConfigs}
	var verified string // the address, since the last failure
	for {
		var b *brokerModel
		var address string
		var interval time.Duration
		r.update(func(m *model, now time.Time) {
			if b = m.brokers[id]; b == nil || b.fenced {
				b = nil
				delete(r.probing, id)
				return
			}
			b.probed, address, interval = now, b.Address, m.measureInterval()
			if b.failed {
				verified = ""
			}
		})
		if b == nil {
			return
		}
		reconnected, err := r.probe(ctx, address, all)
		if err == nil && (reconnected || verified != address) { // a proxy may lead a new connection to a survivor
			err = r.identify(ctx, b, address)
		}
		if verified = address; err != nil {
			verified = ""
		}
		r.update(func(_ *model, _ time.Time) {
			if !b.probed.IsZero() { // otherwise it has been fenced and unfenced since
				b.failed, b.probed = err != nil, time.Time{}
			}
		})
		if err == nil && time.Since(measured) >= interval {
			measured = time.Now()
			if r.readReports(ctx, b, address, &configs) {
				r.measure(ctx, b, address, &sizes)
			}
		}
		if !clock.WaitAtMost(ctx, clock.System{}, nil, pollInterval) {
			return
		}
	}
}

func (r *run) probe(ctx context.Context, address string, all []string) (reconnected bool, _ error) {
	if err := r.probes.add(all); err != nil { // all at once, so that the loops do not interrupt each other
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	ping := func() error {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{}
		_, err := send[*kmsg.MetadataResponse](ctx, &r.probes, address, req)
		return err
	}
	if ping() == nil {
		return false, nil
	}
	return true, ping() // the first may only have found that an old connection is closed
}

// measure reads end offsets and log sizes. A broker that freezes meanwhile is noticed as during a probe.
func (r *run) measure(ctx context.Context, b *brokerModel, address string, gate *describeGate) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var req *kmsg.ListOffsetsRequest
	if !r.update(func(m *model, now time.Time) {
		req, b.probed = m.endsRequest(b.ID), now
	}) {
		return
	}
	defer r.update(func(*model, time.Time) { b.probed = time.Time{} })
	if len(req.Topics) > 0 {
		ends, err := send[*kmsg.ListOffsetsResponse](ctx, &r.probes, address, req)
		if !r.update(func(m *model, now time.Time) {
			if b.failed, b.probed = err != nil, now; err == nil {
				m.applyEnds(now, ends)
			}
		}) || err != nil {
			return
		}
	}
	r.update(func(*model, time.Time) { b.probed = time.Time{} }) // the gate may wait for another broker
	var sizes admin.LogDirs
	err := gate.try(ctx, func() (err error) {
		r.update(func(_ *model, now time.Time) { b.probed = now })
		sizes, err = send[admin.LogDirs](ctx, &r.probes, address, kmsg.NewPtrDescribeLogDirsRequest())
		if err != nil {
			return err
		}
		return client.Refused(sizes.ErrorCode, nil)
	})
	r.update(func(m *model, now time.Time) { m.applySizes(now, b, sizes, err) })
}

func (r *run) watchQuorum(ctx context.Context) {
	select {
	case <-r.announce:
	case <-ctx.Done():
		return
	}
	gate := describeGate{rights: r.rights, operation: kmsg.ACLOperationDescribe}
	for {
		var state quorumState
		err := gate.try(ctx, func() (err error) {
			state, err = r.describeQuorum(ctx)
			return err
		})
		r.update(func(m *model, now time.Time) { m.applyQuorum(now, state, err) })
		if !clock.WaitAtMost(ctx, clock.System{}, nil, quorumInterval) {
			return
		}
	}
}

type quorumState = kmsg.DescribeQuorumResponseTopicPartition

func (r *run) describeQuorum(ctx context.Context) (quorumState, error) {
	var source string
	r.update(func(*model, time.Time) { source = r.source })
	resp, _, err := askWithin(ctx, &r.quorum, r.candidates(source, false), quorumInterval,
		func(ctx context.Context, address string) (*kmsg.DescribeQuorumResponse, error) {
			return send[*kmsg.DescribeQuorumResponse](ctx, &r.quorum, address, client.QuorumRequest())
		})
	if err != nil {
		return quorumState{}, err
	}
	return client.QuorumState(resp)
}

// describeGate keeps a loop from repeating a request that needs a right on the cluster and was denied, although the
// reported rights allow it. That happens if nodes have different super users.
type describeGate struct {
	rights    *client.Rights
	operation kmsg.ACLOperation
	denial    error
}

func (g *describeGate) try(ctx context.Context, request func() error) error {
	right := client.OnCluster(g.operation)
	if g.rights.Lacks(ctx, right) {
		g.denial = nil // so that a later grant takes effect
		return right.Denial()
	}
	if g.denial != nil {
		return g.denial
	}
	err := request()
	if web.IsDenied(err) {
		g.denial = err
	}
	return err
}

// Seed returns a client option that replaces the bootstrap servers with the brokers that respond, if there are any.
func (s *Snapshot) Seed() []kgo.Opt {
	up := s.ListUpAddresses()
	if len(up) == 0 {
		return nil
	}
	return []kgo.Opt{kgo.SeedBrokers(up...)}
}
