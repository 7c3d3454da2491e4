package metalog

import (
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"weir/internal/node/metadata/kraft"
	"weir/test/harness/testseed"
)

func (q *quorum) wantEverywhere(want []string, what any) {
	q.t.Helper()
	for id, m := range q.nodes {
		if !slices.Equal(m.names, want) {
			q.t.Errorf("%v: node %d has %v, want %v", what, id, m.names, want)
		}
	}
}

// recordLog returns what a running node logs from now on.
func (m *member) recordLog() *bytes.Buffer {
	var text bytes.Buffer
	m.o.Logger = slog.New(slog.NewTextHandler(&text, &slog.HandlerOptions{Level: slog.LevelWarn}))
	return &text
}

func TestEmptyVotersDoNotOutvoteOneWithMetadata(t *testing.T) {
	pauses := [][]int{{0, 0}, {0, 20_000}, {5000, 50}}
	for seed, order := range [][]int32{{1, 2, 3}, {2, 1, 3}, {2, 3, 1}, {3, 2, 1}} {
		for _, pausesMs := range testseed.Scale([][]int{pauses[(seed+2)%len(pauses)]}, pauses) {
			q := newQuorum(t, uint64(seed))
			q.write("a", 3)
			want := q.leader().names
			q.stop(1, 2, 3)
			q.nodes[2].disk, q.nodes[3].disk = newDisk(t), newDisk(t)
			for i, id := range order {
				q.start(id)
				if i < len(pausesMs) {
					q.run(pausesMs[i])
				}
			}
			q.run(8000)
			q.wantEverywhere(want, []any{order, pausesMs})
		}
	}
}

func TestPowerCutDuringTheCopyDoesNotEndTheWait(t *testing.T) {
	q := newQuorum(t, 3)
	holder := q.leader().o.Self.ID
	emptied, outdated := holder%3+1, (holder+1)%3+1
	q.write("a", 3)
	q.stop(outdated)
	q.write("b", 90)
	want := q.leader().names
	q.stop(emptied)
	q.nodes[emptied].disk = newDisk(t)
	q.start(outdated)
	q.cut[outdated] = true
	q.start(emptied)
	for len(q.nodes[emptied].names) == 0 {
		q.run(1)
	}
	q.crash(emptied)
	q.stop(holder)
	clear(q.cut)
	q.start(emptied)
	if end := q.nodes[emptied].LogEnd(); end == 0 || end >= q.nodes[holder].LogEnd() {
		t.Fatalf("its log ends at %d, which is no part of the whole", end)
	}
	q.run(10_000)
	q.start(holder)
	q.run(8000)
	q.wantEverywhere(want, "after the return")
}

func TestWaitingVoterSaysForWhom(t *testing.T) {
	q := newQuorum(t, 3)
	q.stop(3)
	text := q.nodes[1].recordLog()
	q.run(40_000)
	if got := strings.Count(text.String(), "voters=[3]"); got != 2 || !slices.Equal(q.nodes[1].Awaited(), []int32{3}) {
		t.Errorf("it waits for %v, and has logged in 40 s:\n%s", q.nodes[1].Awaited(), text)
	}
}

func TestVotersThatStartTogetherDoNotWarn(t *testing.T) {
	q := newQuorum(t, 3)
	text := q.nodes[1].recordLog()
	q.run(10_000)
	if text.Len() > 0 || q.nodes[1].HighWatermark() <= 0 {
		t.Errorf("its high watermark is %d, and it has logged:\n%s", q.nodes[1].HighWatermark(), text)
	}
}

func TestSoleVoterWithoutItsStateSaysWhyItWaits(t *testing.T) {
	q := newQuorum(t, 3)
	q.stop(1, 2, 3)
	m := q.nodes[1]
	o := options(newDisk(t), q.clock)
	o.Voters, o.Transport = nil, wire{q, 1}
	set, err := kraft.NewVoterSet([]kraft.Voter{{Replica: o.Self, MaxVersion: 1}})
	if err != nil {
		t.Fatal(err)
	}
	if err := WriteFirstSnapshot(o.FS, o.Dir, &set, nil, 0); err != nil {
		t.Fatal(err)
	}
	for _, o.Seeds = range []int{0, 2, 0} {
		l, err := Open(o)
		if err != nil {
			t.Fatal(err)
		}
		m.testNode, m.down = &testNode{Log: l, listener: &listener{log: l}, t: t, clock: q.clock}, false
		l.Register(m.listener)
		text := m.recordLog()
		q.run(4000)
		isWarned, leads := strings.Contains(text.String(), "waits for a leader"), l.Leader().ID == o.Self.ID
		if want := o.Seeds > 0; isWarned != want || l.AwaitsLeader() != want || leads == want {
			t.Errorf("with %d bootstrap servers its leader is %v, and it has logged:\n%s", o.Seeds, l.Leader(), text)
		}
		// A voter whose hint says that it was alone refuses to start after a loss, instead of fetching.
		m.hint.End = kraft.Position{Offset: l.LogEnd(), Epoch: l.core.State().Epoch}
		l.saveHint()
		if hint := mustReadHint(t, l); hint.Alone != leads {
			t.Errorf("with %d bootstrap servers its hint is %+v", o.Seeds, hint)
		}
		q.stop(1)
		if err := o.FS.Remove(l.statePath()); err != nil && o.Seeds == 0 {
			t.Fatal(err)
		}
	}
}

func TestWaitingVoterIsQuietForThreeElectionTimeouts(t *testing.T) {
	q := newQuorum(t, 3)
	q.stop(3)
	m := q.nodes[1]
	text := m.recordLog()
	q.run(2900)
	if text.Len() > 0 {
		t.Errorf("within three election timeouts it has logged:\n%s", text)
	}
	q.run(200)
	if !strings.Contains(text.String(), "voters=[3]") {
		t.Errorf("after three election timeouts it has logged:\n%s", text)
	}
	m.Awaited()[0] = 9
	if got := m.Awaited(); !slices.Equal(got, []int32{3}) {
		t.Errorf("a caller has changed the awaited voters to %v", got)
	}
}
