package storage

import (
	"errors"
	"testing"

	"weir/internal/common/base/vfs/space"
	"weir/internal/node/storage/producer"
)

func (e *env) restrict(r space.Restriction) *space.Gate {
	e.log.gate = &space.Gate{FS: e.log.fs, Dir: "/", Reserve: space.NewReserve(e.log.fs, "/reserve")}
	e.log.gate.Restrict(map[string]space.Restriction{e.log.Topic(): r})
	return e.log.gate
}

func TestRestrictionDoesNotHideAGapThatMayBeARetry(t *testing.T) {
	e := newEnv(t, nil)
	e.restrict(space.Restriction{LeadersRefuse: true})
	gap := producer.ErrOutOfOrderSequence
	for refusal, isReplaced := range map[error]bool{gap: true, errors.Join(gap, &producer.ForgottenError{}): false} {
		err := e.log.explainGap(refusal, build(spec{}), Append{Assign: true})
		if errors.As(err, new(*GrowthError)) != isReplaced {
			t.Errorf("replaced: want %t", isReplaced)
		}
	}
}

func TestWhichAppendsARestrictionRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		batches   []byte
		append    Append
		isRefused bool
	}{
		"a producer":           {build(spec{}), Append{Assign: true}, true},
		"a mirror":             {build(spec{}), Append{FromSource: true}, true},
		"a follower or a move": {build(spec{}), Append{}, false},
		"a marker":             {marker(1, 0, false, 0), Append{Assign: true}, false},
	} {
		for isSpared, want := range map[bool]bool{false: c.isRefused, true: false} {
			e := newEnv(t, nil)
			spared := map[int32]bool{e.log.Partition(): isSpared, e.log.Partition() + 1: true}
			gate := e.restrict(space.Restriction{LeadersRefuse: true, Spared: spared})
			gate.Refused = func(string) { t.Errorf("%s: the disk is handed over", name) }
			c.append.LeaderEpoch, c.append.Origin, c.append.TxnVersion = 9, producer.OriginReplication, -1
			_, err := e.log.Append(c.batches, c.append)
			isRefused := errors.As(err, new(*GrowthError)) && Transient(err) && !DiskFailed(err)
			if isRefused != want || !want && err != nil {
				t.Errorf("%s, spared: %t: got %v", name, isSpared, err)
			}
		}
	}
}
