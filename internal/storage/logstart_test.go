package storage

import (
	"testing"

	"weir/internal/config"
)

// Every case opens the same files: the checkpoint says 0, and the first segment begins at 4.
func TestOnlyStartDecidesWhereALogStarts(t *testing.T) {
	for name, c := range map[string]struct {
		tiered, turnedOff bool
		clean             bool // then the leader epochs below the first segment are evidence of a loss
		start, stored     int64
	}{
		"tiered":                {tiered: true, clean: true},
		"local":                 {start: 4, stored: 4},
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
