package dirs

import (
	"testing"

	"weir/internal/protocol/uuid"
)

func TestCommitMarkSurvivesEveryKindOfStop(t *testing.T) {
	n, log := nodeWithEpochs(t, 1, 1)
	log.MarkCommit(3, 2)
	noError(t, n.set.ByPath("/a").WriteCommitMarks())
	for i, clean := range []bool{false, false, true, true, false} {
		if clean {
			noError(t, n.set.Close(7))
		} else {
			noError(t, n.set.Crash())
		}
		n.start()
		if mark, applies := n.mustLog().CommitMark(); !applies || mark.LeaderEpoch != 3 {
			t.Fatalf("start %d: %+v, applies: %t", i, mark, applies)
		}
	}
}

func TestCommitMarkAppliesOnlyToTheSameLastRecord(t *testing.T) {
	_, marked := nodeWithEpochs(t, 1, 1)
	marked.MarkCommit(3, 2)
	for name, epochs := range map[string][]int32{
		"same": {1, 1}, "shorter": {1}, "longer": {1, 1, 1}, "diverged": {1, 2}, "other topic": {1, 1},
	} {
		_, log := nodeWithEpochs(t, epochs...)
		mark, _ := marked.CommitMark()
		if name == "other topic" {
			mark.TopicID = uuid.UUID{0: 99}
		}
		log.SetCommitMark(mark)
		if _, applies := log.CommitMark(); applies != (name == "same") {
			t.Errorf("%s: the mark applies: %t", name, applies)
		}
	}
}
