package dropout

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
)

type host struct {
	lists []string
	delay time.Duration
}

func (h host) Close() {}

func (h host) Brokers(ctx context.Context) ([]string, error) {
	clock.Sleep(ctx, clock.System{}, h.delay+time.Millisecond)
	return h.lists, ctx.Err()
}

// cluster has the hosts that respond.
type cluster map[string]host

func (c cluster) watch(t *testing.T) (w *Watch, dials *atomic.Int32) {
	dials = new(atomic.Int32)
	w = New(Options{
		Known: func() []string { return []string{"a", "b", "c", "d"} }, Dropped: func() {}, Clock: clock.System{},
		Open: func(ctx context.Context, address string) (Conn, error) {
			dials.Add(1)
			if h, ok := c[address]; ok {
				return h, nil
			}
			<-ctx.Done()
			return nil, ctx.Err()
		},
	})
	t.Cleanup(w.Close)
	return w, dials
}

func isGivenUp(w *Watch, address string, wait time.Duration) bool {
	_, err := Call(context.Background(), w, address, func(ctx context.Context) ([]string, error) { return host{delay: wait}.Brokers(ctx) })
	return errors.As(err, new(*Error))
}

func TestWhichWaitsEnd(t *testing.T) {
	with, without := host{lists: []string{"a", "b", "c"}}, host{lists: []string{"b", "c"}}
	far := host{with.lists, 3 * time.Second}
	for name, x := range map[string]struct {
		address string
		cluster cluster
		ends    bool
	}{
		"fenced":                     {"a", cluster{"b": without, "c": without}, true},
		"fenced, by another name":    {"alias", cluster{"b": without, "c": without}, true},
		"fenced with two others":     {"a", cluster{"d": {lists: []string{"d"}}}, true},
		"first witness is outdated":  {"a", cluster{"b": with, "c": {lists: []string{"c"}}}, true},
		"paused":                     {"a", cluster{"b": with, "c": with}, false},
		"paused, by another name":    {"alias", cluster{"b": with, "c": with}, false},
		"fenced but responding":      {"a", cluster{"a": with, "b": without, "c": without}, false},
		"witnesses disagree":         {"a", cluster{"b": without, "c": with}, false},
		"witnesses are starting":     {"a", cluster{"b": {}, "c": {}}, false},
		"slow link":                  {"a", cluster{"a": far, "b": with, "c": with}, false},
		"slow link, by another name": {"alias", cluster{"alias": {with.lists, 5 * time.Second}, "a": far, "b": with, "c": with}, false},
		"the client is cut off":      {"a", cluster{}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, _ := x.cluster.watch(t)
			wait := time.Minute
			if x.ends {
				wait = 2 * time.Second
			}
			if got := isGivenUp(w, x.address, wait); got != x.ends {
				t.Errorf("%s: given up: %t", name, got)
			}
		})
	}
}

func TestLongPollsCostOneConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, dials := cluster{"a": {}}.watch(t)
		for want, poll := range []time.Duration{500 * time.Millisecond, 30 * time.Second} {
			for range 3 {
				if isGivenUp(w, "a", poll) || int(dials.Load()) != want {
					t.Fatalf("polls of %v: %d dials", poll, dials.Load())
				}
			}
		}
	})
}

func TestAddressIsAvoidedOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, _ := cluster{"b": {lists: []string{"b"}}}.watch(t)
		if !isGivenUp(w, "a", time.Minute) || !isGivenUp(w, "a", 0) {
			t.Error("it is not avoided")
		}
		if isGivenUp(w, "b", avoidFor) || isGivenUp(w, "a", 0) {
			t.Error("it gets no second chance")
		}
	})
}

func TestListedBrokerThatIsOutOfSyncIsNotLive(t *testing.T) {
	m := &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{{Partitions: []kmsg.MetadataResponseTopicPartition{
		{Leader: 1, Replicas: []int32{0, 1, 2}, ISR: []int32{1, 2}}, {Leader: 1, Replicas: []int32{0, 1, 2}, ISR: []int32{1}},
	}}}}
	for id := range int32(4) {
		m.Brokers = append(m.Brokers, kmsg.MetadataResponseBroker{NodeID: id, Host: "h", Port: id})
	}
	if got := LiveBrokers(m); !slices.Equal(got, []string{"h:1", "h:2", "h:3"}) {
		t.Error(got)
	}
}
