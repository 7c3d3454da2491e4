package replication

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/base/clock"
	"weir/internal/metadata/image"
	"weir/internal/protocol/uuid"
	"weir/internal/replication/partition"
	"weir/internal/storage"
)

// A damaged replica resigns: it reports itself in the LOST directory, which ends its leadership and its place in the ISR.
// The controller does not trust it when it returns. If all did so at once while a broker is down, the partition would wait
// for that broker. So a replica resigns only from a full ISR that can spare it, unless the partition is stuck otherwise.
// It never does over damage that the others have too: no leader would serve more, and all might resign at once.

const (
	// controllerWait is how long a repair waits for the image to show what it has asked the controller for.
	controllerWait = 5 * time.Second
	// replacePause separates attempts to set a log aside, which read all of another replica. After a success it is
	// replacedPause, so that damage that recurs does not fill the disk.
	replacePause, replacedPause = time.Minute, time.Hour
)

// adjustRole resigns or returns as the job's damage and the partition demand, and reports whether it has resigned just now.
func (m *Manager) adjustRole(job *repairJob) bool {
	img, p, self := m.image.Load(), m.partitionOf(job.key()), m.o.NodeID
	damaged, uncommitted := false, false
	for _, s := range job.segments {
		if s.damage != nil && !s.shared {
			damaged, uncommitted = true, uncommitted || s.damage.Offset >= job.log.HighWatermark()
		}
	}
	if !damaged && !job.resigned || !img.Features().Directories() {
		return false
	}
	spare := m.canSpare(job, p)
	if job.resigned {
		if damaged && spare && p.Leader != partition.None {
			return false
		}
		job.resigned = false
		if dir, ok := m.DirectoryOf(image.PartitionID{Topic: job.replica.TopicID(), Partition: job.replica.ID()}); ok {
			m.assign(job.key(), dir)
		}
		return false
	}
	// Followers cannot get past damage that is uncommitted or cannot be patched, and a coordinator
	// loads its partition only when it begins to lead.
	stuck := p.Leader == self && len(p.ISR) > 1 && !job.forced && (uncommitted || job.unfit || strings.HasPrefix(job.replica.Topic(), "__"))
	if p.Directory(self) == uuid.DirLost || !stuck && (!spare || len(p.ISR) < len(p.Replicas)) {
		return false
	}
	job.resigned, job.forced = true, job.forced || stuck
	m.assign(job.key(), uuid.DirLost)
	return true
}

// returnIfNeeded keeps resigned replicas available to their partitions during a long step of a repair.
func (m *Manager) returnIfNeeded() {
	for r, job := range m.repairs.jobs {
		if job.resigned && m.isCurrent(r) {
			m.adjustRole(job)
		}
	}
}

// canSpare reports whether min.insync.replicas are in sync without this replica.
func (m *Manager) canSpare(job *repairJob, p *image.Partition) bool {
	others := len(p.ISR) - one(slices.Contains(p.ISR, m.o.NodeID))
	return others >= max(1, min(m.MinISR(m.image.Load(), job.replica.Topic()), len(p.Replicas)))
}

// awaitPartition waits for a condition in the image, at most controllerWait.
func (m *Manager) awaitPartition(ctx context.Context, k key, holds func(*image.Partition) bool) {
	deadline := m.o.Clock.Now().Add(controllerWait)
	for !holds(m.partitionOf(k)) && ctx.Err() == nil && m.o.Clock.Now().Before(deadline) {
		clock.Sleep(ctx, m.o.Clock, 10*time.Millisecond)
	}
}

// replaceLog sets a log aside that cannot be patched, so that all of it is fetched again. A part would not do: another replica may
// have compacted away the tombstones and markers that belong to the records which would stay. The witness, an in-sync replica,
// must first show that it can serve everything.
func (m *Manager) replaceLog(ctx context.Context, job *repairJob, d *storage.Damage, witness int32) error {
	k, now := job.key(), m.o.Clock.Now()
	job.unfit = true
	if err := m.checkReplaceable(job, witness); err != nil {
		return err
	}
	if next := m.repairs.replaced[k]; now.Before(next) {
		return fmt.Errorf("%w; fetching the whole log is not tried again before %s", storage.ErrNoFit, next.Format(time.RFC3339))
	}
	m.repairs.replaced[k] = now.Add(m.paced(replacePause))
	if !m.image.Load().Features().Directories() {
		return errors.New("fetching the whole log again needs metadata.version 3.7-IV2")
	}
	if err := m.checkRoom(job.log.Dir()); err != nil {
		return err
	}
	if err := m.readWhole(ctx, job, witness); err != nil {
		return fmt.Errorf("broker %d cannot serve the whole log: %w", witness, err)
	}
	if err := m.checkReplaceable(job, witness); err != nil { // reading may have taken hours
		return err
	}
	job.resigned = false // opening the replica again reports its directory
	m.fail(job.replica, errReplacing)
	m.assign(k, uuid.DirLost)
	m.awaitPartition(ctx, k, m.withdrawn)
	return m.finishReplace(job, d)
}

// checkReplaceable returns an error if the partition needs this replica or cannot rely on the witness.
func (m *Manager) checkReplaceable(job *repairJob, witness int32) error {
	switch p := m.partitionOf(job.key()); {
	case !m.isCurrent(job.replica):
		return storage.ErrClosed
	case !m.canSpare(job, p) || !job.resigned && p.Directory(m.o.NodeID) == uuid.DirLost:
		return fmt.Errorf("%w; the whole log is fetched again once the partition can spare this replica", storage.ErrNoFit)
	case !slices.Contains(p.ISR, witness):
		return fmt.Errorf("broker %d is no longer in sync", witness)
	}
	return nil
}

// withdrawn reports whether this replica is dispensable, and no leader can take it into the ISR.
func (m *Manager) withdrawn(p *image.Partition) bool {
	return m.dispensable(p) && p.Directory(m.o.NodeID) == uuid.DirLost
}

// finishReplace opens the replica again: with an empty log if the partition can do without it by now, else as it was.
func (m *Manager) finishReplace(job *repairJob, d *storage.Damage) (err error) {
	m.applying.Lock()
	defer m.applying.Unlock()
	k, img := job.key(), m.image.Load()
	t, ok := img.TopicByID(k.topic)
	if !ok || !errors.Is(m.offlineCause(k), errReplacing) {
		return storage.ErrClosed
	}
	p := placement{topic: t, id: k.partition, part: m.partitionOf(k)}
	if m.withdrawn(p.part) {
		m.holdLost(k)
		m.setAside(&p, job.log.Dir(), d.CorruptError)
		m.repairs.replaced[k] = m.o.Clock.Now().Add(m.paced(replacedPause))
	} else {
		m.release(k)
		job.log.Suspect(d.CorruptError)
		err = errors.New("the controller still counts on this replica")
	}
	clear(job.segments)
	m.placeAll(img, []placement{p})
	m.fetchers.apply()
	return err
}
