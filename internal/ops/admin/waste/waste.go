// Package waste finds the clients that waste the brokers' time in a loop, and chooses a quota for each.
// It also chooses one for a writer that fills a disk.
// It is pure. The doctor and the console present its results.
package waste

import (
	"cmp"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/load"
)

// Kind is what a client repeats.
type Kind int

// The kinds of loops. One that reconnects repeats other requests too, so it is tried first.
const (
	Reconnects Kind = iota
	Metadata
	Commits
	EmptyFetches
	kinds
)

// Loop is a client that steadily repeats something which moves no records.
type Loop struct {
	traffic.Client
	Kind      Kind
	Addresses []string // those that loop, sorted
	PerSecond float64  // repetitions on all brokers
	Busy      float64  // the time that they take on all brokers, in threads
	Reads     bool     // it gets enough records to explain its commits
	// Fix is nil if no quota can single the client out.
	Fix *Fix

	peakBusy float64 // on the broker where it is largest
}

// threshold is where a loop begins. The rate for each connection tells it from a large fleet with one client id.
type threshold struct{ perConnection, total float64 }

const (
	// minBusy is the time below which a loop does no harm, in threads.
	minBusy = 0.01
	// heavyBusy is the time from which a tenth of the total rate is enough: Metadata for many topics is slow.
	heavyBusy = 0.25
	// minWastedShare is how much of its time a client must waste. Otherwise it is merely large.
	minWastedShare = 0.75
	// minRecordBytes is about the size of the smallest record.
	minRecordBytes = 8
	// maxRequestsPerConnect leaves room for a login, the metadata and a producer id before the one real request.
	maxRequestsPerConnect = 8
	// minConnects is the rate at which one address must connect to one broker.
	minConnects = 20
)

func (l *Loop) selectThreshold() threshold {
	switch {
	case l.Kind == Reconnects:
		return threshold{0, 100}
	case l.Kind == Metadata: // clients that are tuned for a quick failover ask up to four times a second
		return threshold{8, 300}
	case l.Kind == Commits && l.Reads:
		return threshold{200, 2000}
	}
	return threshold{15, 300}
}

// sample is the load from a client at one address on one broker.
type sample struct {
	*traffic.Row
	broker int32
	report *traffic.Report
}

func (s sample) perSecond(n int64) float64   { return load.PerSecond(n, s.report.NowMs) }
func (s sample) threads(nanos int64) float64 { return s.perSecond(nanos) / 1e9 }

func (s sample) findAPI(key kmsg.Key) traffic.API {
	if i := slices.IndexFunc(s.APIs, func(a traffic.API) bool { return a.Key == key.Int16() }); i >= 0 {
		return s.APIs[i]
	}
	return traffic.API{}
}

// measure returns the rate of one kind of repetition, and the time that it takes.
func (s sample) measure(kind Kind) (perSecond, busy float64) {
	switch kind {
	case Reconnects:
		return s.perSecond(s.Now.Connects), s.threads(s.Now.BusyNanos)
	case EmptyFetches:
		fetches := s.findAPI(kmsg.Fetch)
		share := min(float64(s.Now.NoWaitFetches)/float64(max(fetches.Requests, 1)), 1)
		return s.perSecond(s.Now.NoWaitFetches), share * s.threads(fetches.BusyNanos)
	case Commits:
		commits := s.findAPI(kmsg.OffsetCommit)
		return s.perSecond(commits.Requests), s.threads(commits.BusyNanos)
	}
	metadata := s.findAPI(kmsg.Metadata)
	return s.perSecond(metadata.Requests), s.threads(metadata.BusyNanos)
}

func (l *Loop) includes(s sample) bool {
	perSecond, busy := s.measure(l.Kind)
	switch {
	case !s.report.IsSteady(s.Row):
		return false
	case l.Kind == Reconnects:
		return perSecond >= minConnects && s.Now.Requests <= maxRequestsPerConnect*s.Now.Connects
	}
	isFast := perSecond >= l.selectThreshold().perConnection*float64(max(s.Connections, 1))
	return isFast && busy >= minWastedShare*s.threads(s.Now.BusyNanos)
}

func (l *Loop) isHarmful() bool {
	least := l.selectThreshold().total
	switch {
	case l.Kind == Reconnects: // Busy lacks the handshakes, which cost most
		return l.PerSecond >= least
	case l.Kind == Metadata && l.Busy >= heavyBusy:
		return l.PerSecond >= least/10
	}
	return l.PerSecond >= least && l.Busy >= minBusy
}

// IsHeavy reports whether other clients are likely to notice the loop.
func (l *Loop) IsHeavy() bool { return l.Busy >= heavyBusy }

// Find returns the loops that no quota holds down, the heaviest first. A client has at most one.
// More quotas never yield more clients, so a caller needs to read them only if there is a loop without them.
func Find(l load.Load, quotas []admin.Quota) []Loop {
	var all []sample
	byClient := map[traffic.Client][]sample{}
	for _, id := range slices.Sorted(maps.Keys(l.Reports)) {
		report := l.Reports[id]
		for _, row := range report.Rows {
			s := sample{row, id, &report}
			all = append(all, s)
			if row.Kind == traffic.Application {
				byClient[row.Client] = append(byClient[row.Client], s)
			}
		}
	}
	var loops []Loop
	limits := newLimits(quotas, RequestKey)
	for _, own := range byClient {
		if loop, isFound := judge(own, limits); isFound {
			loop.Fix = loop.chooseFix(all, quotas)
			loops = append(loops, loop)
		}
	}
	slices.SortFunc(loops, func(a, b Loop) int { return cmp.Or(cmp.Compare(b.Busy, a.Busy), a.Compare(b.Client)) })
	return loops
}

// judge takes all samples of one client.
func judge(own []sample, quotas *limits) (Loop, bool) {
	var read, commits float64 // its coordinator is seldom the broker that it reads from
	for _, s := range own {
		read += s.perSecond(s.Now.Read)
		commits += s.perSecond(s.findAPI(kmsg.OffsetCommit).Requests)
	}
	for kind := range kinds {
		loop := Loop{Client: own[0].Client, Kind: kind, Reads: read >= minRecordBytes*commits}
		byBroker := map[int32]float64{}
		for _, s := range own {
			if !loop.includes(s) || quotas.holdsDown(s, kind) {
				continue
			}
			perSecond, busy := s.measure(kind)
			loop.PerSecond += perSecond
			loop.Busy += busy
			loop.Addresses = append(loop.Addresses, s.Address)
			byBroker[s.broker] += busy
			loop.peakBusy = max(loop.peakBusy, byBroker[s.broker])
		}
		if loop.isHarmful() {
			slices.Sort(loop.Addresses)
			loop.Addresses = slices.DeleteFunc(slices.Compact(loop.Addresses), func(a string) bool { return a == "" })
			return loop, true
		}
	}
	return Loop{}, false
}
