package storage

import (
	"slices"
	"testing"

	"weir/internal/node/storage/epoch"
)

// withEpochs returns a log that starts locally at offset 4, after a change of its epoch file. Nothing shows that Weir wrote it.
func withEpochs(t *testing.T, change func([]epoch.Entry)) *tieredEnv {
	e, epochs := newTieredEnv(t), allEpochs()
	e.offload(0, 2)
	e.stop()
	change(epochs)
	check(t, writeEpochs(e.log.fs, testDir, epochs))
	o := e.options()
	o.Config = topicConfig()
	var err error
	e.log, err = Open(o)
	check(t, err)
	e.attach()
	e.settle()
	return e
}

func TestDamagedEpochsDoNotRaiseTheLogStart(t *testing.T) {
	e := withEpochs(t, func(h []epoch.Entry) { h[0].StartOffset = 1 })
	if e.want(0, 4); !slices.Equal(e.log.Epochs(), allEpochs()) || e.log.Audit(3).Damage != nil {
		t.Errorf("epochs %v, audit %+v", e.log.Epochs(), e.log.Audit(3))
	}
}

func TestEpochsThatContradictTheRemoteSegmentsAreDamage(t *testing.T) {
	e := withEpochs(t, func(h []epoch.Entry) { h[1].StartOffset = 1 })
	if e.want(0, 4); e.log.Audit(3).Damage == nil {
		t.Errorf("no damage with the epochs %v", e.log.Epochs())
	}
}
