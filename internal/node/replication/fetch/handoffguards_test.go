package fetch

import (
	"testing"

	"weir/internal/common/protocol/uuid"
)

// idleFetchers returns the fetcher of a partition and the one that catches up from the same leader. Neither runs.
func idleFetchers(t *testing.T) (e *env, from, to *fetcher) {
	e = newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, 2, 3, 2, self))
	from = e.fetchers.following[firstKey].fetcher
	from.takeChanges()
	key := from.key
	key.lane = catchUpLane
	to = e.fetchers.fetcherLocked(key)
	from.setLink(linkDown)
	to.setLink(linkUp)
	return e, from, to
}

func TestPartitionFallsBackOnlyWhereThatIsSafe(t *testing.T) {
	rekey := func(to *fetcher, change func(*fetcherKey)) {
		delete(to.all.set, to.key)
		change(&to.key)
		to.all.set[to.key] = to
	}
	for name, prepare := range map[string]func(from, to *fetcher){
		"it is safe":              func(_, _ *fetcher) {},
		"no dial has failed":      func(from, _ *fetcher) { from.setLink(linkUnknown) },
		"its fetcher is retired":  func(from, _ *fetcher) { from.retired.Store(true) },
		"a change is pending":     func(from, _ *fetcher) { from.change(change{key: firstKey}) },
		"another fetcher has it":  func(from, to *fetcher) { from.all.following[firstKey].fetcher = to },
		"the other is not dialed": func(_, to *fetcher) { to.setLink(linkUnknown) },
		"it has another leader":   func(_, to *fetcher) { rekey(to, func(k *fetcherKey) { k.leader++ }) },
		"it serves a slow disk":   func(_, to *fetcher) { rekey(to, func(k *fetcherKey) { k.dir = uuid.UUID{1} }) },
	} {
		_, from, to := idleFetchers(t)
		prepare(from, to)
		from.fallBack()
		if want := name == "it is safe"; to.hasChanges() != want || (len(from.parts) == 0) != want {
			t.Errorf("%s: given %t, and %d partitions stay", name, to.hasChanges(), len(from.parts))
		}
	}
}

func TestHandoffWaitsForItsTargetAndForPendingChanges(t *testing.T) {
	for name, prepare := range map[string]func(from, to *fetcher){
		"it is ready":         func(_, _ *fetcher) {},
		"it is not connected": func(_, to *fetcher) { to.setLink(linkDown) },
		"its fetch is held":   func(_, to *fetcher) { to.occupied = true },
		"a change is pending": func(from, _ *fetcher) { from.change(change{key: firstKey}) },
	} {
		e, from, to := idleFetchers(t)
		x, state := e.fetchers.following[firstKey], from.parts[firstKey]
		x.behind = true
		e.fetchers.placeLocked(firstKey, x)
		prepare(from, to)
		from.handOff()
		given := len(to.changes) == 1 && to.changes[0].previous == state
		if want := name == "it is ready"; given != want || (x.fetcher == to) != want {
			t.Errorf("%s: given with its state: %t", name, given)
		}
	}
}

func TestHandoffIsNotTriedAtEveryFetchWhileItsTargetCannotConnect(t *testing.T) {
	for link, wantsPause := range map[linkState]bool{linkDown: true, linkUnknown: false} {
		e, from, to := idleFetchers(t)
		x := e.fetchers.following[firstKey]
		x.behind = true
		e.fetchers.placeLocked(firstKey, x)
		to.setLink(link)
		from.handOff()
		to.setLink(linkUp)
		from.handOff()
		if hasPaused := x.fetcher == from; hasPaused != wantsPause {
			t.Errorf("link %d: paused: %t", link, hasPaused)
		}
	}
}

func TestRetiredFetcherWritesNothing(t *testing.T) {
	f := &fetcher{}
	f.retired.Store(true)
	f.write(nil, func() { t.Error("a retired fetcher has changed a log") })
}
