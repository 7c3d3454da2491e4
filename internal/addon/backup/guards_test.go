package backup

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"weir/internal/addon/tier/store"
	"weir/internal/common/protocol/uuid"
)

func TestChunksThatDoNotFitAreNotMerged(t *testing.T) {
	r := newRig(t)
	r.sealBytes = ChunkBytes
	topic := &r.commit("orders", ".", ".", ".").Topics[0]
	l := topic.Logs[0]
	key := chunkKey(topic, l, 1)
	h, _, err := r.readObject(t.Context(), key, new(Buffer))
	r.ok(err)
	other := buildEntries(1, "a") // as another writer of the same series would have stored it
	h.After, err = h.Before.advance(other)
	r.ok(err)
	r.ok(r.delete(t.Context(), key))
	r.ok(r.createObject(t.Context(), h, other))

	_, err = r.begin().Append(t.Context(), topic, l, buildEntries(3, "."), 0)
	if damage := AsDamage(err); damage == nil || damage.Key != key {
		t.Errorf("got %v", err)
	}
}

func TestOnlyDamageMakesATrimmedLogStartAgain(t *testing.T) {
	for name, c := range map[string]struct {
		fault    func(r *rig, key string)
		restarts bool
	}{
		"a damaged chunk": {func(r *rig, key string) { r.flipLastBit(key) }, true},
		"a failed read": {func(r *rig, _ string) {
			r.intercept().failWith(store.ErrDenied, "get "+logsFolder)
		}, false},
		"a failed write": {func(r *rig, _ string) {
			r.intercept().onCreate = func(string, []byte) error { return store.ErrDenied }
		}, false},
	} {
		r := newRig(t)
		topic := &r.commit("orders", "....", ".").Topics[0]
		w := r.begin()
		l, err := w.Trim(t.Context(), topic, topic.Logs[0], 2)
		r.ok(err)
		c.fault(r, chunkKey(topic, l, 0))
		got, err := w.DropTrimmed(t.Context(), topic, l)
		if (got.Run != l.Run) != c.restarts || (err == nil) != c.restarts || got.FirstFrom != 0 {
			t.Errorf("%s: got %+v and %v", name, got, err)
		}
	}
}

func TestTrimmedLogIsRewrittenAgainAfterAnInterruption(t *testing.T) {
	for _, sealBytes := range []int64{0, ChunkBytes} {
		r := newRig(t)
		r.sealBytes = sealBytes
		topic := &r.commit("orders", "....", ".").Topics[0]
		for range 2 {
			w := r.begin()
			l, err := w.Trim(t.Context(), topic, topic.Logs[0], 2)
			r.ok(err)
			got, err := w.DropTrimmed(t.Context(), topic, l)
			if isTail := sealBytes > 0; err != nil || (got.Run != l.Run) != isTail {
				t.Errorf("in a tail: %t; got %+v and %v", isTail, got, err)
			}
		}
	}
}

func TestChunksOfLaterRunsAreNeeded(t *testing.T) {
	const known = 5
	for name, c := range map[string]struct {
		wanted map[string]bool
		run    int64
		needed bool
	}{
		"no point names it":             {nil, known, false},
		"a later point may name it":     {nil, known + 1, true},
		"the next run can use it":       {map[string]bool{"id": true}, known + 1, true},
		"only a failed run wanted it":   {map[string]bool{}, known + 1, false},
		"a run after that has begun it": {map[string]bool{}, known + 2, true},
	} {
		n := newNeededChunks(known)
		n.wanted = c.wanted
		if got := n.has(chunkName{topicID: "id", series: "s", run: c.run}); got != c.needed {
			t.Errorf("%s: needed %t", name, got)
		}
	}
}

func TestFirstChunkThatALaterPointHasRewrittenIsNeeded(t *testing.T) {
	oldest := Log{First: 1, Next: 3, FirstFrom: 10}
	s := span{first: oldest, last: oldest, isOpen: true}
	for from, needed := range map[int64]bool{0: false, 10: true, 20: true} {
		if s.has(chunkID{number: 1, from: from}) != needed {
			t.Errorf("the chunk from offset %d: needed %t", from, !needed)
		}
	}
}

func TestExpiryLeavesOtherObjectsAlone(t *testing.T) {
	r := newRig(t)
	const foreign = logsFolder + "notes.txt"
	r.ok(r.createObject(t.Context(), header{Key: foreign}, nil))
	r.commitNamed("a")
	r.commitNamed("a")
	r.checkExpiry(r.commitNamed("a"), false, "[2 3] []")
	if !slices.Contains(r.listKeys(logsFolder), foreign) {
		t.Error("an object that is no chunk was deleted")
	}
}

func TestExpiryThatCannotDecideDeletesNothing(t *testing.T) {
	for name, prepare := range map[string]func(*rig, *Point, *Retention){
		"no time to keep":       func(_ *rig, _ *Point, rule *Retention) { rule.Keep = 0 },
		"an incomplete listing": func(_ *rig, newest *Point, _ *Retention) { newest.Number++ },
		"a point cannot be deleted": func(r *rig, _ *Point, _ *Retention) {
			r.intercept().failWith(store.ErrDenied, "delete points/")
		},
		"a restore reads a damaged point": func(r *rig, _ *Point, rule *Retention) {
			r.damagePoint(2)
			rule.Restoring = []Range{{2, 2}}
		},
	} {
		r := newRig(t)
		for range 3 {
			r.commitNamed("a")
		}
		newest, rule := r.commitNamed("a"), Retention{Keep: time.Hour}
		prepare(r, newest, &rule)
		before := r.listKeys("")
		if _, err := r.Expire(t.Context(), newest, rule); err == nil || !slices.Equal(before, r.listKeys("")) {
			t.Errorf("%s: got %v, and the store has %v", name, err, r.listKeys(""))
		}
	}
}

// listOld returns a point for each letter, an hour apart: good (g), with faults (f), or damaged (d).
func listOld(letters string) (old []Listed, newest Summary) {
	for i, letter := range letters {
		l := Listed{Summary: Summary{Number: int64(i + 1), Time: time.Unix(int64(i)*3600, 0)}}
		l.Incomplete = letter == 'f'
		if letter == 'd' {
			l = Listed{Summary: Summary{Number: l.Number}, Damage: new(Damage)}
		}
		old = append(old, l)
	}
	return old, Summary{Number: 99, Time: time.Unix(99*3600, 0)}
}

func TestDamagedPointStandsInForNoOther(t *testing.T) {
	for _, c := range []struct {
		letters      string
		emptiedAfter int64
		want         string
	}{
		{"ggd", 0, "oldest 2, complete 0, held []"},
		{"ggdff", 0, "oldest 5, complete 2, held []"},
		{"gdgg", 2, "oldest 4, complete 0, held [1]"},
	} {
		old, newest := listOld(c.letters)
		newest.EmptiedAfter = c.emptiedAfter
		plan := planExpiry(old, newest, Retention{Keep: time.Hour})
		if got := fmt.Sprintf("oldest %d, complete %d, held %v", plan.oldest, plan.complete, plan.held); got != c.want {
			t.Errorf("%s: %s, want %s", c.letters, got, c.want)
		}
		for _, number := range append(plan.held, plan.complete) {
			if number > 0 && !plan.holds(number) {
				t.Errorf("%s: the chunks of point %d are not kept", c.letters, number)
			}
		}
	}
}

func TestLastPointBeforeTheClusterShrankIsHeld(t *testing.T) {
	old, newest := listOld("gggg")
	old[0].Bytes, old[1].Bytes, old[2].Bytes = 1000, 950, 500
	if plan := planExpiry(old, newest, Retention{Keep: time.Hour}); !slices.Equal(plan.held, []int64{2}) {
		t.Errorf("it holds %v", plan.held)
	}
}

func TestPointWithAFaultOfAllTopicsIsNoGoodCopy(t *testing.T) {
	id := uuid.UUID{1}
	plan := expiryPlan{oldest: 2, lastGood: map[int64][]string{}, faulty: map[uuid.UUID]bool{id: true}}
	plan.findGoodCopies(&Point{Summary: Summary{Number: 1}, Topics: []Topic{{ID: id}}, Faults: []string{"unassigned"}})
	if !plan.faulty[id] {
		t.Error("the search for a good copy ends")
	}
}

func TestFreeingSpaceKeepsTheMergedChunksOfEarlierPoints(t *testing.T) {
	r := newRig(t)
	r.sealBytes = ChunkBytes
	r.commit("orders", ".")
	for range mergeBase {
		r.grow(".")
	}
	r.freeSpace(1000*time.Hour, 'o')
	if findings := r.verifyAll(); len(findings) > 0 {
		t.Errorf("got %v", findings)
	}
}

// A damaged point has no time, which must not make the recent ones before it count as old.
func TestDamagedPointIsNotTakenForAnOldOne(t *testing.T) {
	listed, _ := listOld("ggdg")
	if old, _ := selectOld(listed, listed[0].Time); len(old) != 1 {
		t.Errorf("%d points count as old", len(old))
	}
}
