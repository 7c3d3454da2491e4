package fetch

import (
	"context"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/image"
	"weir/internal/node/network/window"
)

// distantLeader is a fakeLeader behind a link of 1 MB/s, in virtual time.
type distantLeader struct {
	*fakeLeader
	roundTrip    time.Duration // of a request
	measured     time.Duration // by the kernel
	largest      int32         // limit of a partition in any fetch; guarded by mu
	lastResponse int32         // limit of the last fetch; guarded by mu
}

func (l *distantLeader) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	time.Sleep(l.roundTrip) // virtual time, since follow runs in a bubble
	fetch, ok := req.(*kmsg.FetchRequest)
	if !ok {
		return req.ResponseKind(), nil
	}
	res, err := l.fakeLeader.Do(ctx, req)
	if err == nil && len(fetch.Topics) > 0 {
		l.mu.Lock()
		l.largest, l.lastResponse = max(l.largest, fetch.Topics[0].Partitions[0].PartitionMaxBytes), fetch.MaxBytes
		l.mu.Unlock()
		time.Sleep(time.Duration(len(res.(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches)) * time.Microsecond) // the transfer, in virtual time
	}
	return res, err
}

func (l *distantLeader) RoundTrip() time.Duration { return l.measured }

func TestFollowerFillsALongLink(t *testing.T) {
	const floor, backlog = 8 << 10, 4000 // records of 1 kB, so four seconds of the link
	const long, short, unlimited = 80 * time.Millisecond, 100 * time.Microsecond, math.MaxInt32
	for name, c := range map[string]struct {
		roundTrip, measured time.Duration
		configure           func(*env)
		limit               int32 // that a partition's fetch reaches, and does not exceed
		done, spread        bool
	}{
		"long":                      {long, long, nil, unlimited, true, true},
		"long, unknown to a kernel": {long, 0, nil, unlimited, true, true},
		"short":                     {short, short, nil, floor, true, false},
		"a busy leader nearby":      {long, short, nil, floor, false, false},
		"small budget":              {long, long, func(e *env) { e.o.Window = window.NewBudget(floor) }, 2 * floor, false, true},
		"partition limit is set":    {long, long, func(e *env) { e.o.Fetch.PartitionMaxGrows = false }, floor, false, true},
		"response limit is set":     {long, long, func(e *env) { e.o.Fetch.MaxBytes, e.o.Fetch.MaxBytesGrows = 3*floor, false }, 3 * floor, false, false},
		"connections are set":       {long, long, func(e *env) { e.replay(brokerSetting("", "num.replica.fetchers", "1")) }, unlimited, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			follow(t, func(t *testing.T, e *env, l *fakeLeader) {
				distant := &distantLeader{fakeLeader: l, roundTrip: c.roundTrip, measured: c.measured}
				e.connect, e.o.Window = func(int32, string) Peer { return distant }, window.NewBudget(1<<30)
				e.o.Fetch.PartitionMax, e.o.Fetch.PartitionMaxGrows, e.o.Fetch.MaxBytesGrows = floor, true, true
				if c.configure != nil {
					c.configure(e)
				}
				l.produce(slices.Repeat([]string{strings.Repeat("v", 930)}, backlog)...)
				e.replay(topic("a", t1), part(t1, 0, 2, 3, 2, 1))
				time.Sleep(6 * time.Second) // virtual: long enough only if the link is filled
				l.mu.Lock()
				largest, response := distant.largest, distant.lastResponse
				l.mu.Unlock()
				e.fetchers.mu.Lock()
				spread, others := e.fetchers.spreadsLocked(2), e.fetchers.spreadsLocked(3)
				e.fetchers.mu.Unlock()
				if end := e.get(t1, 0).Log().LogEnd(); end == backlog != c.done || spread != c.spread || others {
					t.Errorf("copied %d records; more connections to the leader: %t, to another: %t", end, spread, others)
				}
				if c.limit != unlimited && largest != c.limit || spread && response >= e.o.Fetch.MaxBytes {
					t.Errorf("has asked for up to %d bytes of the partition, and last for %d in all", largest, response)
				}
				time.Sleep(time.Minute) // until no response is on its way
			})
		})
	}
}

func TestLongLinkTakesNoConnectionsAway(t *testing.T) {
	for slots, want := range map[int]int{1: longLinkSlots, maxDefaultSlots: maxDefaultSlots} {
		f := &Fetchers{slots: slots, maySpread: true, distant: map[int32]bool{2: true}}
		used := map[int]bool{}
		for p := range int32(64) {
			used[f.keyLocked(image.PartitionID{Topic: t1, Partition: p}, 2, ordinaryLane).slot] = true
		}
		if len(used) != want {
			t.Errorf("%d connections for in-sync replicas become %d, want %d", slots, len(used), want)
		}
	}
}
