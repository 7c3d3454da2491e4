package fetch

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/image"
)

// A lane is a kind of fetcher. A connection carries one response at a time, so a write waits for all the other
// partitions in that response. Partitions with large responses therefore use connections of their own, and move
// between them by a handoff (handoff.go). The value ends the fetcher's client id.
type lane string

const (
	ordinaryLane lane = ""
	// bulkLane is for heavy replicas: writes wait for them, but they keep making responses large.
	bulkLane lane = "-bulk"
	// catchUpLane is for replicas that are behind. Their responses often come from the leader's disk, so not even the
	// writes to heavy replicas may queue behind them.
	//
	// A replica is behind from when it leaves the ISR, or starts outside it, until it reaches the leader's high
	// watermark. From its next fetch on the leader waits for it, well before the image shows it in the ISR. A member of
	// the ISR is never behind.
	catchUpLane lane = "-catch-up"
)

const (
	// heavyForMs is how long a replica stays heavy after its last large response, so that a load with pauses does not
	// move it back and forth.
	heavyForMs = 10_000
	// laneCheckMs is how often the bulk lane looks for replicas that are no longer heavy.
	laneCheckMs = 1000
	// splitWaitMs is about the time between two large responses; see limitSplitWait.
	splitWaitMs = 10
)

// maxShortResponses is the number of responses in a row that leave a replica below the high watermark before it is
// behind again. With a single one, bursts of writes would move it back and forth while it joins the ISR.
const maxShortResponses = 16

func (f *Fetchers) chooseLane(x *following) lane {
	switch {
	case x.behind:
		return catchUpLane
	case clock.Millis(f.o.Clock.Now()) < x.heavyUntilMs:
		return bulkLane
	default:
		return ordinaryLane
	}
}

// findConnectedLocked returns the fetcher on which a replica begins. The ordinary one ends when all its replicas are
// heavy, and writes must not wait for a dial, so the bulk lane serves until a handoff.
func (f *Fetchers) findConnectedLocked(key fetcherKey) *fetcher {
	own := f.fetcherLocked(key)
	if key.lane != ordinaryLane || own.getLink() == linkUp {
		return own
	}
	key.lane = bulkLane
	if bulk := f.set[key]; bulk != nil && bulk.getLink() == linkUp {
		return bulk
	}
	return own
}

// noteProgress decides after an append whether a replica is still on the right kind of fetcher.
func (f *fetcher) noteProgress(p *copied) {
	if p.inSync {
		p.shortResponses = 0
	} else {
		p.shortResponses++
	}
	switch {
	case f.key.lane == catchUpLane && p.inSync:
		f.all.setBehind(f, p, false)
	case f.key.lane != catchUpLane && p.shortResponses >= maxShortResponses:
		f.all.setBehind(f, p, true)
	}
}

func (f *Fetchers) setBehind(from *fetcher, p *copied, behind bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	k := replicaKey(p.replica)
	x := f.following[k]
	if x == nil || x.fetcher != from || x.replica != p.replica || x.epoch != p.epoch || x.inISR {
		return
	}
	x.behind = behind
	f.placeLocked(k, x)
}

// noteLoad moves heavy replicas to the bulk lane after a response, and the others back.
func (f *fetcher) noteLoad(res *kmsg.FetchResponse) {
	if f.key.lane == catchUpLane { // its sizes say nothing about the rate of writes
		return
	}
	nowMs := f.nowMs()
	heavy := f.core.FindHeavy(nowMs, res)
	if len(heavy) > 0 {
		f.all.markHeavy(f, heavy, nowMs+heavyForMs)
	}
	if f.key.lane == bulkLane && nowMs >= f.nextLaneCheckMs {
		f.nextLaneCheckMs = nowMs + laneCheckMs
		f.all.releaseLight(f, nowMs)
	}
}

// limitSplitWait shortens the next fetch, which may be nil, where a partition needs the responses that others cause.
// A leader responds neither to fewer records than min bytes, nor to a new high watermark alone.
func (f *fetcher) limitSplitWait(req *kmsg.FetchRequest) {
	settings := &f.o.Fetch
	needsResponses := settings.MinBytes > 1 || settings.ServesConsumers
	if req != nil && needsResponses && f.key.lane != catchUpLane && f.all.isSplit(f.key) {
		req.MaxWaitMillis = min(req.MaxWaitMillis, splitWaitMs)
	}
}

// isSplit reports whether the replicas of a leader and slot use both the ordinary and the bulk lane.
func (f *Fetchers) isSplit(key fetcherKey) bool {
	ordinary, bulk := key, key
	ordinary.lane = ordinaryLane
	bulk.lane = bulkLane
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.set[ordinary] != nil && f.set[bulk] != nil
}

func (f *Fetchers) markHeavy(from *fetcher, heavy []image.PartitionID, untilMs int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, k := range heavy {
		x := f.following[k]
		if x != nil && x.fetcher == from {
			x.heavyUntilMs = untilMs
			f.placeLocked(k, x)
		}
	}
}

// releaseLight begins the handoff of replicas that are no longer heavy. Only the goroutine of from calls it.
func (f *Fetchers) releaseLight(from *fetcher, nowMs int64) {
	keys := slices.SortedFunc(maps.Keys(from.parts), image.PartitionID.Compare)
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, k := range keys {
		x := f.following[k]
		if x != nil && x.fetcher == from && nowMs >= x.heavyUntilMs {
			f.placeLocked(k, x)
		}
	}
}
