package storage

import (
	"errors"
	"testing"

	"weir/internal/base/vfs/space"
	"weir/internal/storage/producer"
)

func (e *env) restrict(r space.Restriction) *space.Gate {
	e.log.gate = &space.Gate{FS: e.log.fs, Dir: "/", Reserve: space.NewReserve(e.log.fs, "/reserve")}
	e.log.gate.Restrict(map[string]space.Restriction{e.log.Topic(): r})
	return e.log.gate
}

func TestWhichAppendsARestrictionRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		batches               []byte
		append                Append
		byLeaders, byEveryone bool
	}{
		"a producer": {build(spec{}), Append{Assign: true}, true, true},
		"a mirror":   {build(spec{}), Append{FromSource: true}, true, true},
		"a follower": {build(spec{}), Append{FromLeader: true}, false, true},
		"a move":     {build(spec{}), Append{}, false, false},
		"a marker":   {marker(1, 0, false, 0), Append{Assign: true}, false, false},
	} {
		for followers, want := range map[bool]bool{false: c.byLeaders, true: c.byEveryone} {
			e := newEnv(t, nil)
			gate := e.restrict(space.Restriction{LeadersRefuse: true, FollowersRefuse: followers})
			gate.Refused = func(string) { t.Errorf("%s: the disk is handed over", name) }
			c.append.LeaderEpoch, c.append.Origin, c.append.TxnVersion = 9, producer.OriginReplication, -1
			_, err := e.log.Append(c.batches, c.append)
			isRefused := errors.As(err, new(*GrowthError)) && Transient(err) && !DiskFailed(err)
			if isRefused != want || !want && err != nil {
				t.Errorf("%s, followers refuse: %t: got %v", name, followers, err)
			}
		}
	}
}
