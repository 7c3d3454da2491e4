package fitness

import (
	"slices"
	"testing"
	"time"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

var here = uuid.UUID{1}

func ids(list ...int32) []int32 { return list }

// facts describes replica 1 of three, with min.insync.replicas=2 and broker 2 as the witness.
func facts(reasons Reasons, leader int32, isr, elr []int32, dir uuid.UUID) Facts {
	p := &image.Partition{Replicas: ids(1, 2, 3), Leader: leader, ISR: isr, ELR: elr, Directories: []uuid.UUID{dir, {2}, {3}}}
	return Facts{Self: 1, Partition: p, MinISR: 2, CanReport: true, Reasons: reasons, Home: here, Active: true, Witness: 2}
}

func TestRules(t *testing.T) {
	const none = image.NoLeader
	all, gone, same := ids(1, 2, 3), uuid.DirLost, uuid.Zero
	idle := func(f Facts) Facts { f.Active = false; return f }
	withELR := func(f Facts) Facts { f.ELRIsOnline = true; return f }
	returning := func(f Facts) Facts { f.Returning = true; return f }
	for name, c := range map[string]struct {
		facts  Facts
		action Action
		dir    uuid.UUID
	}{
		"no reason":                       {facts(0, 2, ids(2, 3), nil, gone), Serve, here},
		"recovering":                      {facts(Recovering, 2, ids(2), nil, here), Close, same},
		"tiered":                          {facts(Tiered|Partial, 2, ids(2), nil, gone), Close, gone},
		"broken":                          {facts(Broken, 1, all, nil, here), Close, gone},
		"broken and alone":                {facts(Broken, 1, ids(1), nil, here), Close, same},
		"incomplete at the start":         {idle(facts(Incomplete, 2, ids(2), nil, here)), SetAside, gone},
		"incomplete and eligible":         {idle(facts(Incomplete, 2, ids(2), ids(1), here)), Close, gone},
		"incomplete and elected":          {facts(Incomplete, 1, ids(1), nil, here), AcceptLoss, same},
		"incomplete, a better one is out": {facts(Incomplete, 1, ids(1), ids(2), here), Close, gone},
		"incomplete without a leader":     {facts(Incomplete, none, nil, nil, here), Close, same},
		"partial without a leader":        {facts(Partial, none, nil, nil, here), Serve, here},
		"partial, a better one is out":    {facts(Partial, none, nil, ids(2), here), Close, gone},
		"unreadable, known to the leader": {facts(Unreadable, 2, ids(2), nil, here), Close, gone},
		"unreadable and withdrawn":        {facts(Unreadable, 2, ids(2), nil, gone), SetAside, gone},
		"unreadable while returning":      {returning(facts(Unreadable, 2, ids(2), nil, gone)), Close, here},
		"unreadable and elected":          {facts(Unreadable, 1, ids(1), nil, here), Close, gone},
		"unreadable without a leader":     {facts(Unreadable, none, nil, nil, here), Close, same},
		"blocking, the ELR is down":       {facts(Damaged|Blocking, 1, ids(1), ids(2), here), Serve, here},
		"blocking, the ELR runs":          {withELR(facts(Damaged|Blocking, 1, ids(1), ids(2), here)), Withdraw, gone},
		"refilling and elected":           {facts(Refilling, 1, all, nil, here), Refill, gone},
		"unavailable":                     {facts(Unavailable, 2, ids(2), nil, gone), Serve, same},
		"damaged in a full ISR":           {facts(Damaged, 1, all, nil, here), Withdraw, gone},
		"damaged in a short ISR":          {facts(Damaged, 1, ids(1, 2), nil, here), Serve, here},
		"blocking a short ISR":            {facts(Damaged|Blocking, 1, ids(1, 2), nil, here), Withdraw, gone},
		"unpatchable and in sync":         {facts(Damaged|Unpatchable, 2, all, nil, here), Withdraw, gone},
		"unpatchable and withdrawn":       {facts(Damaged|Unpatchable, 2, ids(2, 3), nil, gone), SetAside, gone},
		"unpatchable while returning":     {returning(facts(Damaged|Unpatchable, 2, ids(2, 3), nil, gone)), Serve, here},
		"unpatchable and needed":          {facts(Damaged|Unpatchable, 2, ids(2), nil, gone), Serve, here},
		"unpatchable on a bad disk":       {facts(Damaged|Unpatchable|HandedOver, 2, ids(2, 3), nil, gone), Withdraw, gone},
		"stale and in sync":               {facts(Stale, 2, all, nil, here), Serve, here},
		"stale and eligible":              {facts(Stale, 2, ids(2), ids(1), here), Serve, here},
		"stale at the high watermark":     {facts(Stale, 2, ids(2, 3), nil, here), Withdraw, gone},
		"stale while returning":           {returning(facts(Stale, 2, ids(2, 3), nil, gone)), Serve, here},
		"lagging":                         {facts(Stale|Lagging, 2, ids(2, 3), nil, here), Serve, here},
		"lagging and eligible":            {facts(Stale|Lagging, 2, ids(2), ids(1), here), Withdraw, gone},
		"lagging without a leader":        {facts(Stale|Lagging, none, nil, ids(1), here), Serve, here},
		"handed over":                     {facts(HandedOver, 1, ids(1, 2), nil, here), Withdraw, gone},
		"handed over and alone":           {facts(HandedOver, 1, ids(1), nil, here), Serve, here},
	} {
		if v := Decide(c.facts, Verdict{}); v.Action != c.action || v.Directory != c.dir {
			t.Errorf("%s: action %d in %s, want %d in %s", name, v.Action, v.Directory, c.action, c.dir)
		}
	}
}

// A preferred election may make it the leader again, and a follower that cannot get past its damage never fills the ISR.
func TestBlockingReplicaGivesWayAfterGrowingPauses(t *testing.T) {
	leads, follows := facts(Damaged|Blocking, 1, ids(1, 2), nil, here), facts(Damaged|Blocking, 2, ids(2), nil, uuid.DirLost)
	var v Verdict
	for i, step := range []struct {
		facts  Facts
		uptime time.Duration
		lost   bool
	}{
		{leads, 0, true},
		{leads, time.Second, true},
		{follows, time.Second, false}, // the partition cannot spare it
		{leads, firstPause - 1, false},
		{leads, firstPause, true},
		{follows, firstPause, false},
		{leads, 2 * firstPause, false},
		{facts(0, 1, ids(1, 2), nil, here), 2 * firstPause, false}, // it is repaired, and then damaged again
		{leads, 2 * firstPause, true},
	} {
		step.facts.Uptime = step.uptime
		if v = Decide(step.facts, v); v.Lost() != step.lost {
			t.Fatalf("step %d: %+v", i, v)
		}
	}
}

func TestStaleReplicaStartsOverWithoutDirectoriesInTheMetadata(t *testing.T) {
	f := facts(Stale, 2, ids(2, 3), nil, uuid.Zero)
	f.CanReport = false
	if after, allowed := Refetch(f); after != 0 || !allowed {
		t.Errorf("reasons %b, allowed %v", after, allowed)
	}
}

func TestEveryCombinationIsSafe(t *testing.T) {
	partitions := []Facts{
		facts(0, image.NoLeader, nil, nil, here), facts(0, image.NoLeader, nil, ids(1), here), facts(0, image.NoLeader, nil, ids(2), here),
		facts(0, 1, ids(1), nil, here), facts(0, 1, ids(1), ids(2), here), facts(0, 1, ids(1, 2, 3), nil, here),
		facts(0, 2, ids(2), ids(1), uuid.DirLost), facts(0, 2, ids(2, 3), nil, here), facts(0, 2, ids(2, 3), nil, uuid.DirLost),
	}
	for _, f := range partitions {
		p := f.Partition
		counted := slices.Contains(p.ISR, 1) || slices.Contains(p.ELR, 1)
		better := slices.Contains(p.ISR, 2) || slices.Contains(p.ELR, 2)
		for f.Reasons = range 2 * HandedOver {
			v := Decide(f, Verdict{})
			_, emptied := Refetch(f)
			var wrong string
			switch again := Decide(f, v); {
			case again != v:
				wrong = "the verdict is not stable"
			case v.Action == SetAside && (counted || p.Leader != 2 || p.Directory(1) != uuid.DirLost || f.Reasons.Has(Tiered)):
				wrong = "a log that may be needed is set aside"
			case emptied && (counted || p.Leader != 2 || p.Directory(1) != uuid.DirLost && !f.Reasons.Has(Lagging)):
				wrong = "a log that may be needed is emptied"
			case v.Action == AcceptLoss && better && (f.Reasons.Has(unfit) || slices.Contains(p.ISR, 2)):
				wrong = "a loss is accepted although a better replica exists"
			case v.Directory == here && f.Reasons.Has(Recovering|Tiered|Broken|Unreadable|Incomplete|Refilling):
				wrong = "it returns although a reason remains"
			default:
				continue
			}
			t.Fatalf("%s: reasons %b, %+v: %+v", wrong, f.Reasons, *p, v)
		}
	}
}
