package fitness

import (
	"testing"
	"time"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

func TestMissingPrefix(t *testing.T) {
	const none = image.NoLeader
	all, gone, same := ids(1, 2, 3), uuid.DirLost, uuid.Zero
	plain := func(*Facts) {}
	withELR := func(f *Facts) { f.ELRIsOnline = true }
	noRoom := func(f *Facts) { f.LeaderHasPrefix = true }
	repairable := func(f *Facts) { f.LeaderHasPrefix, f.HasRoom = true, true }
	oldVersion := func(f *Facts) { f.CanReport, f.Active, f.HasRoom = false, false, true }
	for name, c := range map[string]struct {
		leader   int32
		isr, elr []int32
		listed   uuid.UUID
		adjust   func(*Facts)
		action   Action
		dir      uuid.UUID
	}{
		"no leader":                  {none, nil, ids(1, 2), here, plain, Serve, here},
		"elected, the ELR is down":   {1, ids(1), ids(2), here, plain, Close, same},
		"elected, the ELR is empty":  {1, ids(1), nil, here, plain, AcceptLoss, same},
		"elected, the ELR runs":      {1, ids(1), ids(2), here, withELR, Close, gone},
		"elected in a full ISR":      {1, all, nil, here, plain, Close, gone},
		"the successor is undecided": {2, ids(2), ids(1), gone, plain, Withdraw, gone},
		"the successor has failed":   {none, nil, ids(1, 2), gone, plain, Serve, here},
		"needed for writes":          {2, ids(2), ids(1), gone, repairable, Serve, here},
		"before its first fetch":     {2, ids(2, 3), nil, here, plain, Serve, here},
		"no room for a second copy":  {2, ids(2, 3), nil, gone, noRoom, Serve, here},
		"spared":                     {2, ids(2, 3), nil, gone, repairable, SetAside, gone},
		"elected without LOST":       {1, all, nil, same, oldVersion, AcceptLoss, same},
		"spared without LOST":        {2, ids(2, 3), nil, same, oldVersion, SetAside, gone},
	} {
		f := facts(LacksPrefix, c.leader, c.isr, c.elr, c.listed)
		c.adjust(&f)
		if v := Decide(f, Verdict{}); v.Action != c.action || v.Directory != c.dir {
			t.Errorf("%s: action %d in %s, want %d in %s", name, v.Action, v.Directory, c.action, c.dir)
		}
	}
}

func TestLeaderWithoutPrefixWaitsForTheELROnlyAfterAStart(t *testing.T) {
	decide := func(previous Verdict, uptime time.Duration, leader int32, isr, elr []int32, want Action) Verdict {
		t.Helper()
		f := facts(LacksPrefix, leader, isr, elr, here)
		f.Uptime = uptime
		v := Decide(f, previous)
		if v.Action != want {
			t.Fatalf("after %s: action %d, want %d", uptime, v.Action, want)
		}
		return v
	}
	v := decide(Verdict{}, 0, image.NoLeader, nil, ids(1, 2), Serve)
	v = decide(v, time.Hour, 1, ids(1), ids(2), Close)
	v = decide(v, time.Hour+elrWait-1, 1, ids(1), ids(2), Close)
	decide(v, time.Hour+elrWait, 1, ids(1), ids(2), AcceptLoss)

	following := decide(Verdict{}, 0, 2, ids(1, 2), nil, Serve)
	decide(following, time.Hour, 1, ids(1), ids(2), AcceptLoss)
}

func TestPrefixRepairLeavesTheELRFirst(t *testing.T) {
	var uptime time.Duration
	step := func(previous Verdict, isr, elr []int32, listed uuid.UUID, action Action, dir uuid.UUID) Verdict {
		t.Helper()
		uptime += repairStagger
		f := facts(LacksPrefix, 2, isr, elr, listed)
		f.MinISR, f.LeaderHasPrefix, f.HasRoom, f.Uptime = 3, true, true, uptime
		v := Decide(f, previous)
		if v.Action != action || v.Directory != dir {
			t.Fatalf("action %d in %s, want %d in %s", v.Action, v.Directory, action, dir)
		}
		return v
	}
	all, others, gone := ids(1, 2, 3), ids(2, 3), uuid.DirLost
	v := step(Verdict{}, all, nil, here, Serve, here)
	v = step(v, all, nil, here, Withdraw, gone)
	returning := step(v, others, ids(1), gone, Close, here)
	v = step(returning, others, nil, here, Close, gone)
	step(v, others, nil, gone, SetAside, gone)

	// The leader has taken it back into the ISR at once, so it tries again without fetching.
	v = step(returning, all, nil, here, Close, gone)
	step(v, others, ids(1), gone, Close, here)

	// An Apache Kafka controller keeps the replica in the ELR, so it stops trying.
	v = step(returning, others, ids(1), here, Serve, here)
	v = step(v, all, nil, here, Serve, here)
	step(v, all, nil, here, Serve, here)
}
