package storage

import (
	"slices"
	"testing"
	"time"
)

// switchOffAndOn turns tiering off with remote.log.delete.on.disable, and on again before any copy is deleted.
func (e *tieredEnv) switchOffAndOn() {
	off := *e.cfg
	off.RemoteStorage, off.RemoteDeleteOnDisable = false, true
	e.log.SetConfig(&off)
	e.log.SetConfig(e.cfg)
}

func TestCopiesFromBeforeADisableAreNotTrustedAtOnce(t *testing.T) {
	for name, steps := range map[string][]func(*tieredEnv){
		"time first":   {func(e *tieredEnv) { e.clock.Advance(time.Hour) }, func(e *tieredEnv) { e.upload(2) }},
		"upload first": {func(e *tieredEnv) { e.upload(2) }, func(e *tieredEnv) { e.clock.Advance(time.Minute) }},
		"deleted": {func(e *tieredEnv) {
			e.upload(2)
			again := *e.segments[0]
			again.ID[0]++
			e.segments[0] = &again
		}},
	} {
		t.Run(name, func(t *testing.T) {
			e := newTieredEnv(t)
			e.upload(0)
			e.switchOffAndOn()
			for _, step := range steps {
				e.offload()
				e.want(0, 0)
				step(e)
			}
			e.offload()
			e.want(0, 4)
		})
	}
}

func TestInventoryOfAReleaseWithoutTieringKeepsTheEpochsOfTheHead(t *testing.T) {
	e := newTieredEnv(t)
	e.offload(0, 2)
	e.stop()
	inventory := e.log.Inventory()
	inventory.Epochs = e.log.epochs.checksum(4, 6)
	o := e.options()
	o.Evidence.Inventory = &inventory
	l, err := Open(o)
	if check(t, err); !slices.Equal(l.epochs.History(), allEpochs()) {
		t.Errorf("epochs %v", l.epochs.History())
	}
}
