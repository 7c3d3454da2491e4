package replication

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/network/window"
)

// distantLeader is a fakeLeader behind a link of 1 MB/s, in virtual time.
type distantLeader struct {
	*fakeLeader
	roundTrip time.Duration
	largest   int32 // limit of a partition in any fetch; guarded by mu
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
		l.largest = max(l.largest, fetch.Topics[0].Partitions[0].PartitionMaxBytes)
		l.mu.Unlock()
		time.Sleep(time.Duration(len(res.(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches)) * time.Microsecond) // the transfer, in virtual time
	}
	return res, err
}

func TestFollowerFillsALongLink(t *testing.T) {
	const floor, backlog = 8 << 10, 4000 // records of 1 kB, so four seconds of the link
	for name, c := range map[string]struct {
		roundTrip  time.Duration
		configured bool
		done       bool
		slots      int
	}{
		"long":       {80 * time.Millisecond, false, true, longLinkSlots},
		"configured": {80 * time.Millisecond, true, false, 1},
		"short":      {100 * time.Microsecond, false, true, 1},
	} {
		t.Run(name, func(t *testing.T) {
			follow(t, func(t *testing.T, e *env, l *fakeLeader) {
				distant := &distantLeader{fakeLeader: l, roundTrip: c.roundTrip}
				e.o.Connect, e.o.Window = func(int32, string) Peer { return distant }, window.NewBudget(1<<30)
				e.o.Fetch.PartitionMax, e.o.Fetch.PartitionMaxGrows = floor, !c.configured
				if c.configured {
					e.replay(brokerSetting("", "num.replica.fetchers", "1"))
				}
				l.lead(3)
				l.produce(t, slices.Repeat([]string{strings.Repeat("v", 930)}, backlog)...)
				e.replay(topic("a", t1), part(t1, 0, 2, 3, dirA, 2, 1))
				time.Sleep(6 * time.Second) // virtual: long enough only if the link is filled
				l.mu.Lock()
				grown := distant.largest > floor
				l.mu.Unlock()
				e.fetchers.mu.Lock()
				slots := max(e.fetchers.slots, 1)
				e.fetchers.mu.Unlock()
				if end := e.get(t1, 0).Log().LogEnd(); end == backlog != c.done || slots != c.slots || grown != (name == "long") {
					t.Errorf("copied %d records over %d connections; fetches have grown: %t", end, slots, grown)
				}
				time.Sleep(time.Minute) // until no response is on its way
			})
		})
	}
}
