package replication

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/mirror"
)

// electUncleanly lets broker 2 lead in epoch 1, and then this one in epoch 2 with the given mirror state.
func (e *env) electUncleanly(state mirror.Topic) {
	e.replay(part(t1, 0, 2, 1, dirA, 1, 2))
	election := part(t1, 0, 1, 2, dirA, 1, 2).(*records.PartitionRecord)
	election.ISR, election.LeaderRecoveryState = []int32{1}, 1
	e.replay(withMirror(state, election)...)
}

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
			e.electUncleanly(mirror.Topic{State: mirror.Ended, Cuts: []mirror.Cut{c.cut}})
			remain, kept := e.valuesIn(r.Log().Dir()), strings.Join(e.copiesKept(), ",")
			if s := r.Status(); remain != c.remain || kept != c.kept || !s.Leading || s.EpochStart != int64(len(remain)) {
				t.Errorf("the log holds %q, and %q is kept; %+v", remain, kept, s)
			}
		})
	}
}

func TestUncleanLeaderWaitsUntilItCanTruncateToTheCut(t *testing.T) {
	e := newEnv(t)
	r := e.fill()
	e.diskA().salvage.FS = errfs.Wrap(e.fs, errfs.Rule{Op: errfs.Open, Err: syscall.EMFILE})
	e.electUncleanly(mirror.Topic{State: mirror.Ended, Cuts: []mirror.Cut{{Offset: 3, Epoch: 1}}})
	if e.Tick(e.clock.Now()); r.Status().Leading || r.Log().LogEnd() != 5 {
		t.Fatalf("without a copy: %+v, %+v", r.Status(), r.Log().Offsets())
	}
	e.diskA().salvage.FS = e.fs
	e.Tick(e.clock.Now())
	if remain, kept := e.valuesIn(r.Log().Dir()), strings.Join(e.copiesKept(), ","); remain != "012" || kept != "34" || !r.Status().Leading {
		t.Errorf("the log holds %q, and %q is kept; %+v", remain, kept, r.Status())
	}
}

func TestUncleanLeaderThatCannotTruncateToTheCutGoesOffline(t *testing.T) {
	for name, prepare := range map[string]func(e *env){
		"the copy fails": func(e *env) {
			e.diskA().salvage.FS = errfs.Wrap(e.fs, errfs.Rule{Op: errfs.Write, Err: syscall.EIO})
		},
		"damage hides the cut": func(e *env) {
			e.clock.Advance(dropPause) // recent appends are not verified
			e.noError(e.fs.FlipBit("/a/a-0/00000000000000000000.log", 30, 1), e.fs.FlipBit("/a/a-0/00000000000000000000.log", 100, 1))
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := newEnv(t)
			r := e.fill()
			prepare(e)
			// The consent is left from an earlier reversal, and must not empty the log.
			e.electUncleanly(mirror.Topic{State: mirror.Ended, Cuts: []mirror.Cut{{Offset: 1, Epoch: 1}}, DropWithoutCopy: true})
			e.Tick(e.clock.Now())
			_, err := e.Replica(t1, 0)
			if !errors.As(err, new(*OfflineError)) || !strings.Contains(err.Error(), "beyond the cut") || r.Status().Leading || r.Log().LogEnd() != 5 {
				t.Errorf("%v; %+v, %+v", err, r.Status(), r.Log().Offsets())
			}
		})
	}
}

func TestRetentionWaitsUntilAMirrorHasEnded(t *testing.T) {
	e := newEnv(t)
	log := e.fill().Log()
	log.SetHighWatermark(log.LogEnd())
	startAfterRetention := func(state mirror.Topic) int64 {
		e.replay(withMirror(state)...)
		_, err := log.Retain(e.clock.Now().AddDate(100, 0, 0))
		e.noError(err)
		return log.LogStart()
	}
	if start := startAfterRetention(mirror.Topic{State: mirror.Paused}); start != 0 {
		t.Errorf("the mirror starts at %d", start)
	}
	if start := startAfterRetention(mirror.Topic{State: mirror.Ended, Cuts: []mirror.Cut{{Offset: 5}}}); start != 5 {
		t.Errorf("the ended mirror starts at %d", start)
	}
}
