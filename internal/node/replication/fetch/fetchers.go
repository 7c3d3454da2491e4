package fetch

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
)

// Fetchers is who copies which partition from where: one fetcher for each leader
// and slot (num.replica.fetchers). Heavy replicas and those that catch up get their own (lanes.go), and so does
// a directory that stalls (isolation.go).
type Fetchers struct {
	o      *Options
	host   Host
	work   clock.WaitGroup
	doubts *doubts

	mu        sync.Mutex
	life      context.Context // of all fetchers; nil before run
	closed    bool
	slots     int            // connections to each leader
	maySpread bool           // the settings allow more of them to a distant leader
	distant   map[int32]bool // leaders that have sent much over a long link
	isolated  []uuid.UUID    // directories
	set       map[fetcherKey]*fetcher
	following map[image.PartitionID]*following
}

type fetcherKey struct {
	leader int32
	slot   int
	lane   lane
	dir    uuid.UUID // zero unless the fetcher serves an isolated directory
}

// following is a partition that is copied.
//
// Invariant: only its fetcher gives it away, and only to another fetcher of the same leader, because the receiver
// continues without comparing the logs.
type following struct {
	replica *partition.Replica
	epoch   int32
	fetcher *fetcher
	target  *fetcher // that is to take it over, or nil; see handoff.go
	inISR   bool
	behind  bool // see lanes.go
	refused bool // see noteRefusals

	heavyUntilMs int64 // see lanes.go
}

// New returns fetchers that copy nothing until Run is called.
func New(host Host, o Options) *Fetchers {
	return &Fetchers{
		o: &o, host: host, slots: o.Fetch.Fetchers, distant: map[int32]bool{},
		set: map[fetcherKey]*fetcher{}, following: map[image.PartitionID]*following{},
		doubts: newDoubts(func() time.Time { return o.Clock.Now() }, host.Image),
	}
}

// Follow lets r be copied from leader in leaderEpoch, from the next Apply on.
func (f *Fetchers) Follow(r *partition.Replica, leader, leaderEpoch int32, inISR bool) {
	if leader == partition.None {
		f.Stop(r)
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	k := replicaKey(r)
	old := f.following[k]
	if f.closed {
		return
	}
	if old != nil && old.replica == r && old.epoch == leaderEpoch {
		if old.inISR != inISR {
			old.inISR = inISR
			old.behind = !inISR
		}
		f.placeLocked(k, old)
		return
	}
	x := &following{replica: r, epoch: leaderEpoch, inISR: inISR, behind: !inISR}
	key := f.keyLocked(k, leader, f.chooseLane(x))
	if old != nil && old.fetcher.key.leader == leader {
		// A new epoch ends the fetch that names the partition. Apache Kafka would go on holding any other.
		key.slot, key.lane = old.fetcher.key.slot, old.fetcher.key.lane
		x.heavyUntilMs = old.heavyUntilMs
	}
	x.fetcher = f.findConnectedLocked(key)
	if fallback := f.findFallbackLocked(x.fetcher); fallback != nil {
		x.fetcher = fallback
	}
	if old != nil {
		old.setTargetLocked(nil)
		if old.fetcher != x.fetcher {
			old.fetcher.change(change{key: k})
		}
	}
	f.following[k] = x
	x.fetcher.change(change{key: k, replica: r, epoch: leaderEpoch})
	f.placeLocked(k, x)
}

// keyLocked chooses a partition's fetcher.
func (f *Fetchers) keyLocked(k image.PartitionID, leader int32, lane lane) fetcherKey {
	slots := f.slots
	if f.spreadsLocked(leader) {
		slots = max(slots, longLinkSlots)
	}
	return fetcherKey{leader: leader, slot: slotOf(k, slots), lane: lane, dir: f.isolatedDirLocked(k)}
}

// slotOf spreads partitions over the connections to one leader.
func slotOf(k image.PartitionID, n int) int {
	h := uint32(k.Partition)
	for _, b := range k.Topic {
		h = h*31 + uint32(b)
	}
	return int(h % uint32(max(n, 1)))
}

// defaultSlots takes the place of the default of num.replica.fetchers. The fetchers of all leaders together get half
// the cores, so their memory and the sessions that they take do not grow with the cluster. Fenced brokers count, or a
// failure would move partitions.
func defaultSlots(cores, brokers int) int {
	return min(max(cores/2/max(brokers-1, 1), 1), maxDefaultSlots)
}

// maxDefaultSlots bounds defaultSlots, because more would only make smaller fetches.
const maxDefaultSlots = 8

// longLinkSlots is the lowest default of num.replica.fetchers for a leader that sends much over a long link.
const longLinkSlots = 4

// spreadsLocked reports whether a leader's partitions use more connections than num.replica.fetchers.
func (f *Fetchers) spreadsLocked(leader int32) bool { return f.maySpread && f.distant[leader] }

// noteLongLink adds connections to a leader, if the settings allow it.
func (f *Fetchers) noteLongLink(leader int32) {
	f.mu.Lock()
	known := f.distant[leader]
	f.distant[leader] = true
	f.mu.Unlock()
	if !known {
		f.Resize()
		f.Apply()
	}
}

// Resize spreads what is copied over num.replica.fetchers connections to each leader, from the next Apply on.
func (f *Fetchers) Resize() {
	f.mu.Lock()
	defer f.mu.Unlock()
	settings := f.host.Effective()
	// An operator who sets the number of connections, or the size of their responses, has bounded their memory.
	n := int(settings.Int("num.replica.fetchers"))
	mayGrow := settings.Automatic("num.replica.fetchers") && f.o.Fetch.MaxBytesGrows
	if mayGrow {
		n = defaultSlots(f.o.Cores, f.host.Image().NumBrokers())
	}
	if n == f.slots && len(f.distant) == 0 {
		return
	}
	if n != max(f.slots, 1) {
		f.o.Logger.Info("The number of fetchers for each leader has changed", "fetchers", n)
	}
	f.slots, f.maySpread = n, mayGrow
	for k, x := range f.set {
		x.spread.Store(f.spreadsLocked(k.leader))
	}
	for _, k := range slices.SortedFunc(maps.Keys(f.following), image.PartitionID.Compare) {
		f.placeLocked(k, f.following[k])
	}
}

// moved hands on a partition that a retired fetcher has given up. Only then may another one
// copy it: both would append in the same leader epoch.
func (f *Fetchers) moved(from *fetcher, k image.PartitionID) {
	f.mu.Lock()
	x := f.following[k]
	if f.closed || x == nil || x.fetcher != from { // it was stopped, or has another leader, meanwhile
		f.mu.Unlock()
		return
	}
	f.reassignLocked(k, x)
	to := x.fetcher
	f.mu.Unlock()
	to.apply()
}

// reassignLocked gives a partition to the right fetcher, from the next apply on. The old one must be done with it.
func (f *Fetchers) reassignLocked(k image.PartitionID, x *following) {
	x.setTargetLocked(nil)
	x.fetcher = f.fetcherLocked(f.keyLocked(k, x.fetcher.key.leader, f.chooseLane(x)))
	x.refused = false
	x.fetcher.change(change{key: k, replica: x.replica, epoch: x.epoch})
}

// Stop ends the copying of r soon; what is still appended meanwhile belongs to the
// leader epoch that r is in.
func (f *Fetchers) Stop(r *partition.Replica) {
	if x := f.unfollow(r); x != nil {
		x.apply()
	}
}

// Unfollow is Stop from the next Apply on.
func (f *Fetchers) Unfollow(r *partition.Replica) { f.unfollow(r) }

// unfollow returns the fetcher that had r, or nil.
func (f *Fetchers) unfollow(r *partition.Replica) *fetcher {
	f.mu.Lock()
	defer f.mu.Unlock()
	k := replicaKey(r)
	old := f.following[k]
	if old == nil || old.replica != r {
		return nil
	}
	delete(f.following, k)
	old.setTargetLocked(nil)
	old.fetcher.change(change{key: k})
	return old.fetcher
}

// Apply lets the fetchers take up what Follow and Stop have said.
func (f *Fetchers) Apply() {
	f.mu.Lock()
	list := f.listLocked()
	f.mu.Unlock()
	for _, x := range list {
		x.apply()
	}
}

// listLocked lists the fetchers in the order of their leaders.
func (f *Fetchers) listLocked() []*fetcher {
	list := slices.Collect(maps.Values(f.set))
	slices.SortFunc(list, func(a, b *fetcher) int {
		return cmp.Or(
			cmp.Compare(a.key.leader, b.key.leader),
			cmp.Compare(a.key.slot, b.key.slot),
			cmp.Compare(a.name, b.name),
			a.key.dir.Compare(b.key.dir),
		)
	})
	return list
}

func (f *Fetchers) fetcherLocked(k fetcherKey) *fetcher {
	if x := f.set[k]; x != nil {
		return x
	}
	x := &fetcher{o: f.o, host: f.host, all: f, key: k, wake: make(chan struct{}, 1)}
	x.name = fmt.Sprintf("broker-%d-fetcher-%d%s", f.o.NodeID, k.slot, k.lane)
	x.spread.Store(f.spreadsLocked(k.leader))
	x.open()
	f.set[k] = x
	f.doubts.clear(k.leader) // of an earlier fetcher
	if f.life != nil {
		f.startLocked(x)
	}
	return x
}

func (f *Fetchers) startLocked(x *fetcher) { f.work.Go(f.o.Clock, func() { x.run(f.life) }) }

// leave ends x when it has no partition any more and no change waits for it.
func (f *Fetchers) leave(x *fetcher) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if x.retired.Load() { // its key may belong to another fetcher by now
		return true
	}
	if !x.empty() {
		return false
	}
	delete(f.set, x.key)
	f.doubts.letExpire(x.key.leader)
	return true
}

// Lifetime returns the context of all fetchers, or nil before they run.
func (f *Fetchers) Lifetime() context.Context {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.life
}

// Run runs the present and future fetchers until ctx ends.
func (f *Fetchers) Run(ctx context.Context) {
	c := f.o.Clock
	f.mu.Lock()
	f.life = ctx
	for _, x := range f.listLocked() {
		f.startLocked(x)
	}
	f.mu.Unlock()
	clock.Wait(ctx, c, nil)
	f.mu.Lock()
	f.closed = true
	f.mu.Unlock()
	f.work.Wait(c)
}
