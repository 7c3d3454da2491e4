package fetch

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/image"
)

func (f *fetcher) openLane(l lane) *fetcher {
	key := f.key
	key.lane = l
	return f.all.fetcherLocked(key)
}

func TestOnlyACurrentReportPutsAReplicaBehind(t *testing.T) {
	for name, prepare := range map[string]func(x *following, other *fetcher){
		"it is current":          func(*following, *fetcher) {},
		"it is stopped":          func(x *following, other *fetcher) { other.all.Unfollow(x.replica) },
		"another fetcher has it": func(x *following, other *fetcher) { x.fetcher = other },
		"it was replaced":        func(x *following, _ *fetcher) { x.replica = nil },
		"it has a new epoch":     func(x *following, _ *fetcher) { x.epoch++ },
		"it is in the ISR":       func(x *following, _ *fetcher) { x.inISR = true },
	} {
		e, from, to := idleFetchers(t)
		x := e.fetchers.following[firstKey]
		x.inISR = false
		prepare(x, to)
		e.fetchers.setBehind(from, from.parts[firstKey], true)
		if x.behind != (name == "it is current") {
			t.Errorf("%s: behind is %t", name, x.behind)
		}
	}
}

func TestLateResponseMakesNoReplicaHeavy(t *testing.T) {
	e, from, other := idleFetchers(t)
	x, heavy := e.fetchers.following[firstKey], []image.PartitionID{firstKey}
	e.fetchers.markHeavy(other, heavy, from.nowMs()+heavyForMs)
	e.fetchers.Unfollow(x.replica)
	e.fetchers.markHeavy(from, heavy, from.nowMs()+heavyForMs)
	e.fetchers.releaseLight(from, from.nowMs())
	if x.heavyUntilMs != 0 || x.target != nil {
		t.Errorf("got %+v", x)
	}
}

func TestReplicaBeginsOnTheBulkLaneOnlyToAvoidADial(t *testing.T) {
	for _, test := range []struct {
		asked, want lane
		own, bulk   linkState
	}{
		{ordinaryLane, bulkLane, linkUnknown, linkUp},
		{ordinaryLane, ordinaryLane, linkUp, linkUp},
		{ordinaryLane, ordinaryLane, linkUnknown, linkDown},
		{catchUpLane, catchUpLane, linkUnknown, linkUp},
	} {
		e, from, _ := idleFetchers(t)
		own := from.openLane(test.asked)
		own.setLink(test.own)
		from.openLane(bulkLane).setLink(test.bulk)
		if got := e.fetchers.findConnectedLocked(own.key).key.lane; got != test.want {
			t.Errorf("%+v: got the lane %q", test, got)
		}
	}
}

func TestOnlyTheTwoSplitLanesWaitBriefly(t *testing.T) {
	e, ordinary, catchUp := idleFetchers(t)
	e.o.Fetch.ServesConsumers = true
	expect := func(f *fetcher, asked, want int32) {
		t.Helper()
		f.limitSplitWait(nil)
		req := &kmsg.FetchRequest{MaxWaitMillis: asked}
		f.limitSplitWait(req)
		if req.MaxWaitMillis != want {
			t.Errorf("%s waits %d ms, want %d", f.name, req.MaxWaitMillis, want)
		}
	}
	expect(ordinary, 500, 500)
	bulk := ordinary.openLane(bulkLane)
	expect(ordinary, 500, splitWaitMs)
	expect(ordinary, 1, 1)
	expect(bulk, 500, splitWaitMs)
	expect(catchUp, 500, 500)
	delete(e.fetchers.set, ordinary.key)
	expect(bulk, 500, 500)
}

func TestHandoffEndsIfEitherFetcherIsGone(t *testing.T) {
	for name, prepare := range map[string]func(from, to *fetcher){
		"all are closed":        func(from, _ *fetcher) { from.all.closed = true },
		"the source is retired": func(from, _ *fetcher) { from.retired.Store(true) },
		"the target is retired": func(_, to *fetcher) { delete(to.all.set, to.key) },
	} {
		e, from, to := idleFetchers(t)
		x := e.fetchers.following[firstKey]
		x.behind = true
		e.fetchers.placeLocked(firstKey, x)
		prepare(from, to)
		from.handOff()
		if x.fetcher != from || to.hasChanges() || to.incoming.Load() != 0 {
			t.Errorf("%s: %s has the partition, and the target expects %d", name, x.fetcher.name, to.incoming.Load())
		}
	}
}

func TestOnlyACopyPausesForItsTargetAndOnlyOnce(t *testing.T) {
	_, ordinary, catchUp := idleFetchers(t)
	ordinary.planPause(true)
	catchUp.planPause(true)
	if ordinary.pauseEndMs != 0 || catchUp.pauseEndMs == 0 {
		t.Errorf("the ordinary lane pauses until %d, and the copy until %d", ordinary.pauseEndMs, catchUp.pauseEndMs)
	}
	catchUp.pauseEndMs = 1
	catchUp.planPause(true)
	if catchUp.pauseEndMs != 1 {
		t.Error("a slow dial has prolonged the pause")
	}
	catchUp.planPause(false)
	if catchUp.pauseEndMs != 0 {
		t.Error("the pause outlasts the dial")
	}
}

func TestWrongHandoffViolatesAnInvariant(t *testing.T) {
	for name, give := range map[string]func(x *following, from, to *fetcher){
		"by a stranger": func(x *following, from, to *fetcher) { to.giveLocked(firstKey, x, from) },
		"to itself":     func(x *following, from, _ *fetcher) { from.giveLocked(firstKey, x, from) },
		"to another leader": func(x *following, from, to *fetcher) {
			to.key.leader++
			from.giveLocked(firstKey, x, to)
		},
	} {
		t.Run(name, func(t *testing.T) {
			e, from, to := idleFetchers(t)
			defer func() {
				violation, _ := recover().(string)
				if !strings.HasPrefix(violation, "BUG: ") {
					t.Error("no invariant was violated")
				}
			}()
			give(e.fetchers.following[firstKey], from, to)
		})
	}
}
