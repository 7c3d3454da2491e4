package metalog

import (
	"slices"
	"testing"

	"weir/internal/base/vfs"
	"weir/internal/config"
	"weir/internal/metadata/kraft"
)

const testFormationMs = 6000

// emptyTwo stops all voters and wipes 2 and 3. It returns what was committed.
func emptyTwo(q *quorum) []string {
	q.write("a", 3)
	want := q.leader().names
	q.stop(1, 2, 3)
	q.nodes[2].disk, q.nodes[3].disk, q.formationMs = newDisk(q.t), newDisk(q.t), testFormationMs
	return want
}

func (q *quorum) wantEverywhere(want []string, what any) {
	q.t.Helper()
	for id, m := range q.nodes {
		if !slices.Equal(m.names, want) {
			q.t.Errorf("%v: node %d has %v, want %v", what, id, m.names, want)
		}
	}
}

func TestEmptyVotersDoNotOutvoteOneWithMetadata(t *testing.T) {
	for seed, order := range [][]int32{{1, 2, 3}, {2, 1, 3}, {2, 3, 1}, {3, 2, 1}} {
		for _, pausesMs := range [][]int{{0, 0}, {0, testFormationMs - 1000}, {2 * testFormationMs, 50}} {
			q := newQuorum(t, uint64(seed))
			want := emptyTwo(q)
			for i, id := range order {
				if q.start(id); i < len(pausesMs) {
					q.run(pausesMs[i])
				}
			}
			q.run(8000)
			q.wantEverywhere(want, []any{order, pausesMs})
		}
	}
}

func TestEmptyVotersKeepWaitingForOneThatHadMetadata(t *testing.T) {
	q := newQuorum(t, 3)
	want := emptyTwo(q)
	q.start(2)
	q.nodes[2].Request(1, kraft.VoteRequest{Epoch: 1, Candidate: kraft.Replica{ID: 1}, Voter: kraft.Replica{ID: 2},
		Last: kraft.Position{Offset: 4, Epoch: 1}, PreVote: true}, func(kraft.ResponseBody, []vfs.Region) {})
	q.start(3) // never hears of it
	q.run(3 * testFormationMs)
	if got := q.nodes[2].formation.holders; !slices.Equal(got, []int32{1}) {
		t.Errorf("it warned that it waits for %v, want voter 1", got)
	}
	q.start(1)
	q.run(10_000)
	q.wantEverywhere(want, "after its return")
}

func TestNewClusterWaitsOnlyForAnAbsentVoter(t *testing.T) {
	for _, ids := range [][]int32{{1, 2, 3}, {1, 2}} {
		q := newQuorum(t, 3)
		q.stop(1, 2, 3)
		q.formationMs = testFormationMs
		for _, id := range ids {
			q.start(id)
		}
		began := q.clock.Now()
		for q.nodes[1].HighWatermark() <= 0 && q.clock.Now().Sub(began).Seconds() < 30 {
			q.run(100)
		}
		least, most := int64(0), int64(2200)
		if len(ids) < 3 {
			least, most = testFormationMs, testFormationMs+4200
		}
		if ms := q.clock.Now().Sub(began).Milliseconds(); ms < least || ms > most {
			t.Errorf("voters %v formed a cluster in %d ms", ids, ms)
		}
		if warned := q.nodes[1].formation.timedOut || q.nodes[2].formation.timedOut; warned != (len(ids) < 3) {
			t.Errorf("voters %v warned of an empty cluster: %v", ids, warned)
		}
	}
}

// A voter that hears late of the first leader asks for pre-votes, which that leader refuses.
func TestEmptyVoterThatFindsALeaderDoesNotWarn(t *testing.T) {
	for seed := range uint64(5) {
		q := newQuorum(t, seed)
		late := q.nodes[3]
		for late.core.State().Epoch == 0 {
			q.run(1)
		}
		q.cut[3] = true
		q.leader()
		for late.core.Role() == kraft.Prospective {
			q.run(1)
		}
		for late.core.Role() != kraft.Prospective {
			q.run(1)
		}
		clear(q.cut)
		for ms := 0; late.HighWatermark() <= 0; ms++ {
			q.run(1)
			if len(late.formation.holders) > 0 || ms > 10_000 {
				t.Fatalf("seed %d: after %d ms it waits for %v", seed, ms, late.formation.holders)
			}
		}
	}
}

func TestWaitForAllVoters(t *testing.T) {
	s, _, err := config.Host{}.Load("f", nil, []string{keyWaitForAll + "=true"})
	if err != nil {
		t.Fatal(err)
	}
	q := newQuorum(t, 3)
	q.stop(1, 2, 3)
	q.formationMs = timeouts(s).FormationMs
	q.start(1)
	q.start(2)
	if q.run(60_000); q.nodes[1].HighWatermark() > 0 {
		t.Fatal("two of three voters formed a cluster")
	}
	q.start(3)
	if q.run(10_000); q.nodes[1].HighWatermark() <= 0 {
		t.Fatal("all three formed no cluster")
	}
}
