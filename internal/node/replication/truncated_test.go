package replication

import "testing"

func TestLogThatIsFetchedAgainIsKeptButNotReportedAsLost(t *testing.T) {
	for refetch, want := range map[bool]int{false: 1, true: 0} {
		e := newEnv(t)
		e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1))
		r := e.get(t1, 0)
		e.produce(r, "x")
		e.noError(e.prepareTruncation(r, 0, refetch))
		truncated, err := e.Truncations()
		e.noError(err)
		damage, err := e.Damage()
		e.noError(err)
		if kept := e.count("/a", "-stray"); kept != 1 || truncated.Total != want || damage.Strays.Total != 0 {
			t.Errorf("refetch %v: %d folders, reported as %+v and %+v", refetch, kept, truncated, damage.Strays)
		}
	}
}
