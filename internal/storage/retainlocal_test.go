package storage

import (
	"slices"
	"testing"
)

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
