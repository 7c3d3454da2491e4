package storage

import (
	"testing"

	"weir/internal/common/config"
)

// Every case opens the same files: the checkpoint says 0, and the first segment begins at 4.
func TestOnlyStartDecidesWhereALogStarts(t *testing.T) {
	for name, c := range map[string]struct {
		tiered, turnedOff bool
		clean             bool
		start, stored     int64
	}{
		"tiered":                {tiered: true, clean: true},
		"tiered, after a crash": {tiered: true},
		"local, after a crash":  {start: 4},
		"local, missing prefix": {clean: true, start: 4},
		"tiering turned off":    {turnedOff: true, clean: true, start: 4, stored: 4},
	} {
		t.Run(name, func(t *testing.T) {
			e := newTieredEnv(t)
			e.offload(0, 2)
			e.stop()
			o, cfg := e.options(), topicConfig()
			o.Evidence.HadCleanShutdown = c.clean
			cfg.RemoteStorage, cfg.RemoteDeleteOnDisable = c.tiered, c.turnedOff
			l, err := Open(o)
			check(t, err)
			want := func(step string, start, stored int64) {
				t.Helper()
				if l.LogStart() != start || l.StoredLogStart() != stored {
					t.Fatalf("after %s: log start %d, stored %d; want %d, %d", step, l.LogStart(), l.StoredLogStart(), start, stored)
				}
			}
			for _, early := range []*config.Topic{topicConfig(), e.cfg, cfg} {
				l.SetConfig(early)
				want("SetConfig", 0, 0)
			}
			for range 2 {
				l.Start(cfg, e)
				check(t, l.CommitLogStart())
				want("Start", c.start, c.stored)
			}
			if damage := l.Audit(3).Damage; (damage != nil) != (c.stored < c.start) {
				t.Errorf("the audit reports %v", damage)
			}
			check(t, l.AcceptLoss())
			want("AcceptLoss", c.start, c.start)
		})
	}
}

// Another replica has uploaded the records that this one has lost. A log start above them would have them deleted.
func TestTieringThatIsTurnedOnLaterKeepsAMissingPrefix(t *testing.T) {
	e := newTieredEnv(t)
	e.offload(0, 2)
	e.stop()
	l, err := Open(e.options())
	check(t, err)
	e.log = l
	l.Start(topicConfig(), e)
	e.want(4, 4)
	l.SetConfig(e.cfg)
	e.settle()
	if damage := l.Audit(3).Damage; damage != nil {
		t.Errorf("the audit reports remote records: %v", damage)
	}
	check(t, l.AcceptLoss())
	if stored := l.StoredLogStart(); stored != 0 {
		t.Errorf("the checkpoint gets log start %d", stored)
	}
	e.want(0, 4)
}

func TestAMissingPrefixEndsNoMirroredTransaction(t *testing.T) {
	e := newTieredEnv(t)
	e.offload(0, 2)
	_, err := e.log.Truncate(4) // removes the marker
	check(t, err)
	e.append(spec{leader: 3})
	e.stop()
	l, err := Open(e.options())
	check(t, err)
	l.Start(topicConfig(), e)
	if l.SetCopiedEnd(5); l.FirstUnstable() != 4 {
		t.Errorf("the first unstable offset is %d, want 4", l.FirstUnstable())
	}
	if check(t, l.AcceptLoss()); l.FirstUnstable() != -1 {
		t.Errorf("the first unstable offset is %d after the loss was accepted", l.FirstUnstable())
	}
}
