package replication

import (
	"strings"
	"testing"

	"weir/internal/metadata/mirror"
	"weir/internal/protocol/records"
)

func TestUncleanLeaderOfAnEndedMirrorTruncatesToTheCut(t *testing.T) {
	for name, c := range map[string]struct {
		cut          mirror.Cut
		remain, kept string
	}{
		"it was out of sync at the cut":  {mirror.Cut{Offset: 3, Epoch: 1}, "012", "34"},
		"nothing was committed":          {mirror.Cut{Offset: 0, Epoch: 1}, "", "01234"},
		"it is behind the cut":           {mirror.Cut{Offset: 7, Epoch: 1}, "01234", ""},
		"its records were written later": {mirror.Cut{Offset: 3, Epoch: 0}, "01234", ""},
	} {
		t.Run(name, func(t *testing.T) {
			e := newEnv(t)
			r := e.fill()
			e.replay(part(t1, 0, 2, 1, dirA, 1, 2))
			election := part(t1, 0, 1, 2, dirA, 1, 2).(*records.PartitionRecord)
			election.ISR, election.LeaderRecoveryState = []int32{1}, 1
			e.replay(withMirror(mirror.Topic{State: mirror.Ended, Cuts: []mirror.Cut{c.cut}}, election)...)
			remain, kept := e.valuesIn(r.Log().Dir()), strings.Join(e.copiesKept(), ",")
			if s := r.Status(); remain != c.remain || kept != c.kept || !s.Leading || s.EpochStart != int64(len(remain)) {
				t.Errorf("the log holds %q, and %q is kept; %+v", remain, kept, s)
			}
		})
	}
}
