package replication

import (
	"fmt"
	"slices"

	"weir/internal/metadata/image"
	"weir/internal/replication/fitness"
	"weir/internal/replication/partition"
	"weir/internal/replication/repair"
	"weir/internal/storage"
	"weir/internal/storage/salvage"
)

func (m *Manager) newRepairer() *repair.Repairer {
	return repair.New(repair.Options{
		NodeID: m.o.NodeID, Host: repairHost{m}, FS: m.o.FS, Clock: m.o.Clock, Logger: m.o.Logger,
		StampTime: m.o.StampTime, ScrubRate: m.o.Static.Long("weir.scrub.bytes.per.second"), Speedup: m.o.Pace.Speedup,
	})
}

// Damage reports the damage that is not repaired yet, the evidence of repairs, and the other folders that were set aside.
func (m *Manager) Damage() (salvage.DamageReport, error) {
	var paths []string
	for _, d := range m.o.Dirs.Dirs() {
		paths = append(paths, d.Path)
	}
	report, err := m.repairer.Report(paths)
	if err == nil {
		report.Strays, err = salvage.FindStrays(m.o.FS, paths)
	}
	return report, err
}

// RepairCounts takes no lock.
func (m *Manager) RepairCounts() repair.Counts { return m.repairer.Counts() }

// repairHost implements repair.Host.
type repairHost struct{ m *Manager }

// Replicas implements repair.Host.
func (h repairHost) Replicas() []*partition.Replica {
	if !h.m.joined.Load() {
		return nil
	}
	return h.m.list()
}

// Image implements repair.Host.
func (h repairHost) Image() *image.Image { return h.m.image.Load() }

// IsOpen implements repair.Host.
func (h repairHost) IsOpen(r *partition.Replica) bool { return h.m.isOpen(r) }

// Connect implements repair.Host.
func (h repairHost) Connect(broker int32) repair.Peer {
	return h.m.o.Connect(broker, fmt.Sprintf("broker-%d-repair", h.m.o.NodeID))
}

// Report implements repair.Host.
func (h repairHost) Report(r *partition.Replica, err error) { h.m.report(r, err) }

// SetDamage implements repair.Host.
func (h repairHost) SetDamage(r *partition.Replica, reasons fitness.Reasons) (withdrew bool) {
	var before fitness.Verdict
	after := h.m.updateOpen(r, func(s *state) {
		before = s.verdict
		s.set(fitness.Damaged|fitness.Blocking, reasons)
	})
	return after.replica == r && after.verdict.Lost() && !before.Lost()
}

// CheckReplacement implements repair.Host.
func (h repairHost) CheckReplacement(r *partition.Replica, witness int32) error {
	img, s := h.Image(), h.m.ledger.get(replicaKey(r))
	p := img.Partition(replicaKey(r))
	s.witness, s.reasons = witness, s.reasons|fitness.Unpatchable
	switch {
	case s.replica != r || p == nil:
		return storage.ErrClosed
	case fitness.Replaceable(h.m.facts(img, p, &s)):
		return h.m.checkRoom(r.Log().Dir())
	case !img.Features().Directories():
		return fmt.Errorf("%w; fetching the whole log again needs metadata.version 3.7-IV2", storage.ErrNoFit)
	case !slices.Contains(p.ISR, witness):
		return fmt.Errorf("broker %d is no longer in sync", witness)
	}
	return fmt.Errorf("%w; the whole log is fetched again once the partition can spare this replica", storage.ErrNoFit)
}

// BeginReplacement implements repair.Host.
func (h repairHost) BeginReplacement(r *partition.Replica, witness int32, cause error) {
	h.m.updateOpen(r, func(s *state) {
		s.reasons, s.witness, s.cause = s.reasons|fitness.Unpatchable, witness, cause
	})
	h.m.placeAgain([]image.PartitionID{replicaKey(r)})
}

// CancelReplacement implements repair.Host.
func (h repairHost) CancelReplacement(r *partition.Replica) {
	h.m.applying.Lock() // or the replica might return while its log is being set aside
	defer h.m.applying.Unlock()
	h.m.updateOpen(r, func(s *state) { s.set(fitness.Unpatchable, 0) })
}
