package fitness

import (
	"testing"

	"weir/internal/node/metadata/racks"
)

func TestDamagedReplicaStaysForItsRack(t *testing.T) {
	for ownRack, want := range map[string]Action{"a": Withdraw, "c": Serve} {
		f := facts(Damaged, 2, ids(1, 2, 3), nil, here)
		f.Racks = racks.New(3, false, map[int32]string{1: ownRack, 2: "a", 3: "b"})
		if got := Decide(f, Verdict{}).Action; got != want {
			t.Errorf("in rack %s: action %d, want %d", ownRack, got, want)
		}
	}
}
