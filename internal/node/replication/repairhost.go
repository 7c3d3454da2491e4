package replication

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/fitness"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/repair"
	"weir/internal/node/storage"
	"weir/internal/node/storage/salvage"
)

func (d *disk) newRepairer() *repair.Repairer {
	return repair.New(repair.Options{
		NodeID:    d.o.NodeID,
		Host:      repairHost{d.m, d},
		FS:        d.o.FS,
		Clock:     d.o.Clock,
		Logger:    d.o.Logger,
		StampTime: d.o.StampTime,
		ScrubRate: d.o.Static.Long("weir.scrub.bytes.per.second"),
		Speedup:   d.o.Pace.Speedup,
	})
}

// Damage reports the damage that is not repaired yet, the evidence of repairs, and the other folders that were set aside.
// It leaves out the files of a stalled disk, so that the doctor gets a response when it is needed most.
func (m *Manager) Damage() (salvage.DamageReport, error) {
	var standing []salvage.DamagedSegment
	for _, d := range m.disks {
		standing = append(standing, d.repairer.StandingDamage()...)
	}
	var paths []string
	var evidence []salvage.Copy
	responsive := m.disks.responsive()
	for _, d := range responsive {
		copies, err := d.repairer.ListEvidence(d.dir.Path)
		if err != nil {
			return salvage.DamageReport{}, err
		}
		evidence = append(evidence, copies...)
		paths = append(paths, d.dir.Path)
	}
	report := salvage.NewDamageReport(standing, evidence)
	report.Unread = m.disks.listUnread(responsive)
	strays, err := salvage.FindStrays(m.o.FS, paths)
	report.Strays = strays
	return report, err
}

// RepairCounts sums over the disks. It takes no lock.
func (m *Manager) RepairCounts() repair.Counts {
	sum := repair.Counts{ScrubPasses: m.scrubPasses.count.Load()}
	for _, d := range m.disks {
		c := d.repairer.Counts()
		sum.Damaged += c.Damaged
		sum.Repaired += c.Repaired
		sum.Reindexed += c.Reindexed
		sum.ScrubbedBytes += c.ScrubbedBytes
	}
	return sum
}

// scrubPasses counts how often all of the broker's records have been verified.
type scrubPasses struct {
	count    atomic.Int64
	mu       sync.Mutex
	finished disks // those that have ended a pass since count last rose
}

// repairHost implements repair.Host for one disk.
type repairHost struct {
	m    *Manager
	disk *disk
}

// NoteScrubPass implements repair.Host.
func (h repairHost) NoteScrubPass() {
	passes := &h.m.scrubPasses
	passes.mu.Lock()
	defer passes.mu.Unlock()
	if !slices.Contains(passes.finished, h.disk) {
		passes.finished = append(passes.finished, h.disk)
	}
	hasRecords := func(r *partition.Replica) bool { return r.Log().Size() > 0 }
	for _, d := range h.m.disks {
		if !slices.Contains(passes.finished, d) && slices.ContainsFunc(d.listReplicas(), hasRecords) {
			return
		}
	}
	passes.finished = nil
	passes.count.Add(1)
}

// Replicas implements repair.Host.
func (h repairHost) Replicas() []*partition.Replica {
	if !h.m.joined.Load() {
		return nil
	}
	return h.disk.listReplicas()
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
	after := h.m.ledger.updateOpen(r, func(s *state) {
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
	case fitness.Replaceable(h.m.ledger.facts(img, p, &s)):
		_, _, err := h.m.refills.findRoom(replicaKey(r), replicaName(r), r.Log().Dir())
		return err
	case !img.Features().Directories():
		return fmt.Errorf("%w; fetching the whole log again needs metadata.version 3.7-IV2", storage.ErrNoFit)
	case !slices.Contains(p.ISR, witness):
		return fmt.Errorf("broker %d is no longer in sync", witness)
	}
	return fmt.Errorf("%w; the whole log is fetched again once the partition can spare this replica", storage.ErrNoFit)
}

// BeginReplacement implements repair.Host.
func (h repairHost) BeginReplacement(r *partition.Replica, witness int32, cause error) {
	h.m.ledger.updateOpen(r, func(s *state) {
		s.reasons, s.witness, s.cause = s.reasons|fitness.Unpatchable, witness, cause
	})
	h.m.dispatcher.submit(func(p *plan) { p.add(replicaKey(r), needsRole) }).runHere()
}

// CancelReplacement implements repair.Host.
func (h repairHost) CancelReplacement(r *partition.Replica) {
	cancel := func(*view) {
		h.m.ledger.updateOpen(r, func(s *state) { s.set(fitness.Unpatchable, 0) })
	}
	// Outside the queue, the replica might return while its log is being set aside.
	h.m.dispatcher.submit(func(p *plan) { p.addJob(replicaName(r), cancel) }).runHere()
}
