package peers

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/common/protocol/reach"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network/peer"
)

// newDialerAmong returns the Dialer of broker 1 in a cluster of that many brokers, of which broker 2 is fenced.
func newDialerAmong(t *testing.T, brokers int32, dial peer.DialFunc) *Dialer {
	t.Helper()
	delta := image.NewDelta(image.New())
	for id := int32(1); id <= brokers; id++ {
		b := records.NewRegisterBrokerRecord()
		b.BrokerID, b.Fenced, b.EndPoints = id, id == 2, slices.Grow(b.EndPoints, 1)[:1]
		b.EndPoints[0].Host, b.EndPoints[0].Port = "127.0.0.1", uint16(id)
		if err := delta.Replay(records.Versioned{Record: &b, Version: 3}); err != nil {
			t.Fatal(err)
		}
	}
	img, logger := delta.Apply(image.Provenance{}), slog.New(slog.DiscardHandler)
	return New(Options{
		Node: &config.Node{NodeID: 1}, Image: func() *image.Image { return img }, Dial: dial,
		Clock: clock.System{}, Logger: logger, PeerLogger: logger,
		Refused: func(int32) { t.Error("a trial reported that a broker has ended") },
	})
}

func oneVoter(bootstrap ...string) Quorum {
	addresses := func(int32) []string { return []string{"127.0.0.9:9093"} }
	return Quorum{Voters: []int32{900}, Addresses: addresses, Bootstrap: bootstrap}
}

func refuse(context.Context, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }

// acceptSilently connects to a server that never reads.
func acceptSilently(context.Context, string) (net.Conn, error) {
	conn, _ := net.Pipe()
	return conn, nil
}

func TestSlowOrCrowdedPeerIsNoFailure(t *testing.T) {
	for name, c := range map[string]struct {
		dial peer.DialFunc
		want reach.Outcome
	}{
		"refused": {refuse, reach.BadAddress},
		"dropped": {func(ctx context.Context, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}, reach.NoResponse},
		"slow": {acceptSilently, reach.Unknown},
		"closes": {func(context.Context, string) (net.Conn, error) {
			conn, server := net.Pipe()
			return conn, server.Close()
		}, reach.Unknown},
		"out of files": {func(context.Context, string) (net.Conn, error) { return nil, syscall.EMFILE }, reach.Unknown},
	} {
		synctest.Test(t, func(t *testing.T) {
			got := newDialerAmong(t, 1, c.dial).TryConnections(t.Context(), oneVoter(), true)
			if len(got) != 1 || got[0].Outcome != c.want {
				t.Errorf("%s: got %+v, want %s", name, got, c.want)
			}
		})
	}
	slowToken := &peer.Error{Kind: peer.Rejected, Err: fmt.Errorf("no token: %w", context.DeadlineExceeded)}
	if v := classifyError(slowToken, true); v.outcome != reach.Unknown {
		t.Errorf("a slow identity provider gives %+v", v)
	}
}

func TestCrowdOfRequestsSharesAFewConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		d := newDialerAmong(t, 500, func(ctx context.Context, address string) (net.Conn, error) {
			dials.Add(1)
			return acceptSilently(ctx, address)
		})
		var crowd sync.WaitGroup
		for range 50 {
			crowd.Go(func() {
				var tried []int32
				for _, a := range d.TryConnections(t.Context(), oneVoter(), true) {
					tried = append(tried, a.To)
				}
				if !slices.Equal(tried, []int32{900, 1, 3, 4}) {
					t.Errorf("tried %v", tried)
				}
			})
		}
		crowd.Wait()
		if dials.Load() != 4 {
			t.Errorf("%d connections", dials.Load())
		}
	})
}

func TestBrokerTriesAFewLeadersThatOnlyAFailoverWouldGiveIt(t *testing.T) {
	var ring []int32
	var crowd [][]int32
	for id := int32(1); id <= 50; id++ {
		ring = append(ring, id)
		crowd = append(crowd, []int32{99, 52 - id, 1})
	}
	for name, c := range map[string]struct {
		partitions [][]int32 // the replicas, of which the first leads; 13 is out of sync, and 14 is drained
		want       []int32   // beside the broker and its neighbours
	}{
		"the next leader":     {[][]int32{{10, 20, 1}}, []int32{20}},
		"a neighbour":         {[][]int32{{10, 3, 1}}, nil},
		"a current leader":    {[][]int32{{10, 20, 1}, {20, 1}}, nil},
		"its own partitions":  {[][]int32{{1, 20, 30}, {10, 1, 20}}, nil},
		"a lagging replica":   {[][]int32{{10, 13, 20, 1}}, []int32{20}},
		"a drained replica":   {[][]int32{{10, 14, 20, 1}}, []int32{20}},
		"more than the limit": {crowd, []int32{4, 5, 6, 7, 8, 9, 10, 11}},
	} {
		delta := image.NewDelta(image.New())
		topic := records.TopicRecord{Name: "t", TopicID: uuid.UUID{9}}
		err := delta.Replay(records.Versioned{Record: &topic})
		drained := image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, image.DrainKey(14), new("manual"))
		err = errors.Join(err, delta.Replay(drained))
		for _, id := range ring {
			err = errors.Join(err, delta.Replay(records.Versioned{Record: &records.RegisterBrokerRecord{BrokerID: id}}))
		}
		for i, replicas := range c.partitions {
			p := records.PartitionRecord{
				TopicID: topic.TopicID, PartitionID: int32(i), Replicas: replicas, Leader: replicas[0],
				ISR: slices.DeleteFunc(slices.Clone(replicas), func(id int32) bool { return id == 13 }),
			}
			err = errors.Join(err, delta.Replay(records.Versioned{Record: &p}))
		}
		if err != nil {
			t.Fatal(err)
		}
		got := chooseBrokers(delta.Apply(image.Provenance{}), ring)
		if !slices.Equal(got, slices.Concat(ring[:3], c.want)) {
			t.Errorf("%s: tries %v", name, got)
		}
	}
}

func TestVoterIsSoughtAmongTheBootstrapServers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDialerAmong(t, 1, func(ctx context.Context, address string) (net.Conn, error) {
			if address == "127.0.0.8:9093" {
				return acceptSilently(ctx, address)
			}
			return refuse(ctx, address)
		})
		for bootstrap, want := range map[string]bool{"127.0.0.7:9093": false, "127.0.0.8:9093": true} {
			got := d.TryConnections(t.Context(), oneVoter(bootstrap), true)
			if got[0].Outcome != reach.BadAddress || got[0].ViaBootstrap != want {
				t.Errorf("with %s: %+v", bootstrap, got)
			}
		}
	})
}

func TestPollingDoesNotFillAPeersLog(t *testing.T) {
	c := clock.NewManual(time.Now())
	var all trials
	logins := 0
	poll := func(to destination) {
		all.share(t.Context(), c, to, func() verdict {
			logins++
			return classifyError(&peer.Error{Kind: peer.Rejected, Err: errors.New("wrong password")}, true)
		})
	}
	to := destination{role: reach.Broker, node: 2}
	poll(to)
	c.Advance(reach.RetryAfter)
	poll(to)
	if logins != 2 {
		t.Errorf("the doctor's second request must try again, but there were %d logins", logins)
	}
	for range 600 {
		c.Advance(time.Second)
		poll(to)
	}
	if logins != 25 {
		t.Errorf("%d logins in ten minutes", logins)
	}
	before := logins
	to.incarnation[0]++
	poll(to)
	if logins != before+1 {
		t.Error("a restarted peer was not tried at once")
	}
	c.Advance(time.Hour)
	poll(to)
	if len(all.last) != 1 {
		t.Errorf("%d trials are remembered", len(all.last))
	}
}
