package statemachine

import (
	"testing"
)

// The metadata log may deliver a successor's batches before it reports the change of leader.
func TestSuccessorsBatchDoesNotCommitPendingWrites(t *testing.T) {
	for want, theirs := range map[string][]string{"a,x,": {"x"}, "a,x,y,": {"x", "y"}} {
		f := newFixture(t, nil)
		f.lead(1)
		kept, truncated := f.write("a"), f.write("b")
		f.commit(1, 1)
		f.m.Commit(Batch[string]{Base: 1, Last: int64(len(theirs)), Epoch: 2, Records: theirs})
		f.m.Follow()
		f.poll()
		if !kept.given || kept.err != nil || !isNotLeader(truncated.err) || f.lost != 1 {
			t.Errorf("committed write: %+v; truncated write: %+v; leadership lost %d times", kept, truncated, f.lost)
		}
		f.committed(want)
	}
}
