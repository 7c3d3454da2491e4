package api

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/node/coordinator/group/streams/topology"
)

// newWaits returns the waits of a broker that hears the controller and never lags.
func (r *rig) newWaits() *ControllerWaits {
	catchUp := func(context.Context) error { return nil }
	w := NewControllerWaits(func() bool { return true }, catchUp, r.clock, slog.New(slog.DiscardHandler))
	r.Cleanup(w.Close)
	return w
}

// slowControllerRig is a broker with a controller that responds after a delay, and creates only the topic "new".
type slowControllerRig struct {
	*securedRig
	delay   atomic.Int64
	changes atomic.Int32 // the requests that are under way

	isCreated atomic.Bool
}

func withSlowController(t *testing.T, delay time.Duration, test func(r *slowControllerRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &slowControllerRig{securedRig: newSecuredRig(t)}
		r.rig = newRig(t, 1, 1) // without the hidden topic, whose id addLedTopic uses
		r.register(1)
		r.delay.Store(int64(delay))
		r.node.Images = r.images
		r.node.Controller = r
		r.node.Waits.catchUp = r.awaitResponse
		r.node.IDs = &ProducerIDs{
			Controller: r, Epoch: func() int64 { return 1 }, Images: r.images, Clock: r.clock, Waits: r.node.Waits,
		}
		test(r)
	})
}

func (r *slowControllerRig) awaitResponse(ctx context.Context) error {
	clock.Sleep(ctx, r.clock, time.Duration(r.delay.Load()))
	return ctx.Err()
}

func (r *slowControllerRig) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	r.changes.Add(1)
	defer r.changes.Add(-1)
	if err := r.awaitResponse(ctx); err != nil {
		return nil, err
	}
	if req.Key() == int16(kmsg.AllocateProducerIDs) {
		return blockAllocator{r.rig}.Do(ctx, req)
	}
	return topicCreator(func(name string) int16 {
		if name != "new" {
			return kerr.InvalidReplicationFactor.Code
		}
		existed := r.isCreated.Swap(true)
		if existed { // a request can begin just as the one before it ends
			return kerr.TopicAlreadyExists.Code
		}
		r.addLedTopic(name)
		return 0
	}).Do(ctx, req)
}

func (r *slowControllerRig) describe(topic string) kmsg.Response {
	return r.ask("root", &kmsg.MetadataRequest{Version: 1, Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}})
}

func (r *slowControllerRig) initProducer() kmsg.Response {
	return r.ask("root", &kmsg.InitProducerIDRequest{})
}

func (r *slowControllerRig) createStreamsTopic() string {
	h := &StreamsGroupHeartbeat{Controller: r, Waits: r.node.Waits}
	return h.createTopics(r.Context(), r.callAs("root", h.Key().Request()), []topology.InternalTopic{{Name: "a"}})
}

// sumWaits repeats a request once a second, and returns the virtual time for which it has held its connection.
func sumWaits(times int, send func()) (held time.Duration) {
	for range times {
		began := time.Now()
		send()
		held += time.Since(began)
		time.Sleep(time.Second)
	}
	return held
}

func TestRepeatedRequestWaitsForTheControllerAtMostOnce(t *testing.T) {
	for request, send := range map[string]func(*slowControllerRig){
		"a creation":         func(r *slowControllerRig) { r.describe("new") },
		"a refused creation": func(r *slowControllerRig) { r.describe("refused") },
		"a missing topic":    func(r *slowControllerRig) { r.ask("root", writeTo("missing", 0)) },
		"a producer id":      func(r *slowControllerRig) { r.initProducer() },
		"a streams topic":    func(r *slowControllerRig) { r.createStreamsTopic() },
	} {
		for state, c := range map[string]struct {
			heardFor, delay, want time.Duration
		}{
			"absent":         {0, time.Hour, 0},
			"in an election": {0, maxControllerWait / 3, 0},
			"falling silent": {3*silenceCheck - time.Millisecond, time.Hour, 3 * silenceCheck},
			"stuck":          {time.Hour, time.Hour, maxControllerWait},
			"very slow":      {time.Hour, 2 * maxControllerWait, maxControllerWait},
			"slow":           {time.Hour, maxControllerWait / 3, maxControllerWait / 3},
		} {
			withSlowController(t, c.delay, func(r *slowControllerRig) {
				began := time.Now()
				r.node.Waits.isHeard = func() bool { return time.Since(began) < c.heardFor }
				if held := sumWaits(9, func() { send(r) }); held != c.want {
					r.Errorf("%s, %s controller: the connection was held for %v, want %v", request, state, held, c.want)
				}
				if n := r.changes.Load(); n > 1 {
					r.Errorf("%s, %s controller: %d requests have piled up", request, state, n)
				}
			})
		}
	}
}

func TestOneTimeoutEndsAllWaitsUntilTheControllerIsBack(t *testing.T) {
	withSlowController(t, time.Hour, func(r *slowControllerRig) {
		held := sumWaits(int(2*missPeriod/time.Second), func() {
			r.describe("refused")
			r.ask("root", writeTo("missing", 0))
			r.initProducer()
			if r.node.Waits.CatchUp(r.Context()) == nil {
				r.Fatal("the broker has caught up without a controller")
			}
		})
		if held != maxControllerWait {
			r.Errorf("the connection was held for %v, want %v", held, maxControllerWait)
		}
		r.delay.Store(int64(time.Millisecond))
		time.Sleep(2 * maxControllerWait)
		r.expect("the first creation after the outage", r.describe("new"))
	})
}

func TestChangesOutliveTheirRequests(t *testing.T) {
	withSlowController(t, 2*maxControllerWait, func(r *slowControllerRig) {
		r.expect("the first Metadata", r.describe("new"), kerr.UnknownTopicOrPartition.Code)
		r.expect("the first InitProducerId", r.initProducer(), kerr.CoordinatorLoadInProgress.Code)
		r.createStreamsTopic()
		time.Sleep(changeTimeout)
		r.expect("the second Metadata", r.describe("new"))
		r.expect("the second InitProducerId", r.initProducer())
		want := "; Creation failed: a (" + kerr.InvalidReplicationFactor.Description + ")."
		if got := r.createStreamsTopic(); got != want {
			r.Errorf("the second heartbeat got %q, want %q", got, want)
		}
	})
}

func TestChangesDuringAnElectionServeTheRetry(t *testing.T) {
	withSlowController(t, maxControllerWait/2, func(r *slowControllerRig) {
		r.node.Waits.isHeard = func() bool { return false }
		r.expect("the first Metadata", r.describe("new"), kerr.UnknownTopicOrPartition.Code)
		r.expect("the first InitProducerId", r.initProducer(), kerr.CoordinatorLoadInProgress.Code)
		time.Sleep(maxControllerWait)
		r.expect("the second Metadata", r.describe("new"))
		r.expect("the second InitProducerId", r.initProducer())
	})
}

func TestFirstRetryAfterAnOutageSucceeds(t *testing.T) {
	withSlowController(t, time.Hour, func(r *slowControllerRig) {
		r.describe("new")
		r.initProducer()
		time.Sleep(2 * changeTimeout)
		r.delay.Store(int64(time.Millisecond))
		time.Sleep(2 * maxControllerWait)
		r.expect("Metadata", r.describe("new"))
		r.expect("InitProducerId", r.initProducer())
	})
}

func TestFirstRetryAfterAQuickRefusalSucceeds(t *testing.T) {
	withSlowController(t, time.Millisecond, func(r *slowControllerRig) {
		r.node.Controller = topicCreator(func(string) int16 { return kerr.InvalidReplicationFactor.Code })
		r.expect("with too few brokers", r.describe("new"), kerr.UnknownTopicOrPartition.Code)
		r.node.Controller = r
		r.expect("with enough brokers", r.describe("new"))
	})
}

func TestCreationOutlastsASilentMirrorSource(t *testing.T) {
	withSlowController(t, maxControllerWait/2, func(r *slowControllerRig) {
		r.storeMirrorEdits(r.linkEdits("")...)
		r.node.FindReserved = func(ctx context.Context, _ []string) map[string]string {
			<-ctx.Done()
			return nil
		}
		r.expect("the first Metadata", r.describe("new"))
	})
}

func TestControllerThatRespondsButCannotCommitIsAwaitedOnce(t *testing.T) {
	withSlowController(t, time.Hour, func(r *slowControllerRig) {
		r.node.Waits.catchUp = func(context.Context) error { return nil }
		if held := sumWaits(int(3*changeTimeout/time.Second), func() { r.describe("new") }); held != maxControllerWait {
			r.Errorf("the connection was held for %v, want %v", held, maxControllerWait)
		}
	})
}

func TestFailedCreationIsTriedAgain(t *testing.T) {
	withSlowController(t, time.Hour, func(r *slowControllerRig) {
		r.describe("new")
		r.delay.Store(int64(time.Millisecond))
		time.Sleep(changeTimeout)
		r.describe("new")
		time.Sleep(time.Second)
		r.expect("after the second attempt", r.describe("new"))
	})
}

func TestRefusalsAndClosedConnectionsEndNoOtherWait(t *testing.T) {
	withSlowController(t, time.Second, func(r *slowControllerRig) {
		r.describe("refused")
		ctx, cancel := context.WithTimeout(r.Context(), time.Millisecond)
		defer cancel()
		if r.node.Waits.CatchUp(ctx) == nil {
			r.Error("the wait has outlasted its connection")
		}
		r.expect("another topic", r.describe("new"))
	})
}
