package replication

import (
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/common/base/wake"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/racks"
	"weir/internal/node/metadata/standing"
	"weir/internal/node/replication/fitness"
	"weir/internal/node/replication/partition"
)

// ledger holds what is known about each replica, and package fitness's verdict on it. The watchdog uses it while a disk hangs,
// so its lock is never held during a file operation, a call of a log or logging.
type ledger struct {
	m *Manager
	o *Options

	mu       sync.Mutex
	states   map[image.PartitionID]*state
	unsent   map[image.PartitionID]struct{} // the controller may have to be told their directories
	retry    map[image.PartitionID]struct{} // the next Tick places them again
	assigned chan struct{}                  // unsent has grown
}

// state is one replica's line in the ledger.
type state struct {
	topic   string
	replica *partition.Replica // nil unless it is open
	reasons fitness.Reasons
	cause   error // of the reasons that close the replica or set its log aside
	home    uuid.UUID
	active  bool
	witness int32
	verdict fitness.Verdict
	reach   measurement

	shortfall shortfall // until the replica leads or is in sync with another

	// Only with fitness.LacksPrefix.
	prefixHolder *int32 // the leader, if its log starts earlier
	hasRoom      bool   // for a second copy of the log

	download      *download
	remoteFailure string // the last one that was logged

	staleEpoch int32 // the leader epoch for which Stale and Lagging hold

	sent   uuid.UUID        // the directory that was last sent to the controller
	sentAt *image.Partition // the partition at that time; nil if the request failed
	unseen uuid.UUID        // the real directory that was last sent, until the image shows it
}

// set makes the reasons in mask those of reasons, and leaves the others alone.
func (s *state) set(mask, reasons fitness.Reasons) { s.reasons = s.reasons&^mask | reasons&mask }

// mustSend reports whether the controller lists the replica elsewhere, or may yet bring it back because of an earlier request.
func (s *state) mustSend(p *image.Partition, self int32) bool {
	want := s.verdict.Directory
	switch {
	case want == uuid.Zero:
		return false
	case p.Directory(self) == want:
		return want == uuid.DirLost && s.unseen != uuid.Zero && (s.sent != want || s.sentAt == nil)
	}
	return s.sent != want || s.sentAt != p
}

func replicaKey(r *partition.Replica) image.PartitionID {
	return image.PartitionID{Topic: r.TopicID(), Partition: r.ID()}
}

// update is the only way to change a replica's state. It applies change, decides again by the latest image and returns the
// result, which is zero for a replica that this broker does not have.
func (l *ledger) update(k image.PartitionID, change func(*state)) state {
	l.mu.Lock()
	defer l.mu.Unlock()
	s, img := l.states[k], l.m.image.Load()
	p := img.Partition(k)
	if s == nil || p == nil {
		return state{}
	}
	if p.Directory(l.o.NodeID) == s.unseen {
		s.unseen = uuid.Zero
	}
	if p.LeaderEpoch != s.staleEpoch {
		s.set(fitness.Stale|fitness.Lagging, 0)
	}
	if s.reasons.Has(fitness.Refilling) && fitness.AwaitsComparison(p, l.o.NodeID) && !l.mayWinUnfairly(img, p,
		s.topic) {
		s.set(fitness.Refilling, 0)
	}
	change(s)
	s.verdict = fitness.Decide(l.facts(img, p, s), s.verdict)
	if s.mustSend(p, l.o.NodeID) {
		l.unsent[k] = struct{}{}
		wake.Signal(l.assigned)
	}
	if s.verdict.Action == fitness.SetAside {
		l.retry[k] = struct{}{}
	}
	return *s
}

// mayWinUnfairly reports whether an unclean election could choose this replica without a comparison, although another one runs.
func (l *ledger) mayWinUnfairly(img *image.Image, p *image.Partition, topic string) bool {
	c, _ := l.m.Effective().StoredTopic(img.Configs(image.ResourceTopic, topic)) // the replica logs invalid settings
	return c.UncleanElection && slices.ContainsFunc(p.Replicas, func(id int32) bool {
		b, registered := img.Broker(id)
		return id != l.o.NodeID && registered && b.Active()
	})
}

// updateOpen is update for callers that hold a replica, which may have been closed or replaced meanwhile.
func (l *ledger) updateOpen(r *partition.Replica, change func(*state)) state {
	return l.update(replicaKey(r), func(s *state) {
		if s.replica == r {
			change(s)
		}
	})
}

func (l *ledger) facts(img *image.Image, p *image.Partition, s *state) fitness.Facts {
	f := fitness.Facts{
		Self:      l.o.NodeID,
		Partition: p,
		Reasons:   s.reasons,
		Home:      s.home,
		Active:    s.active,
		Witness:   s.witness,
	}
	if s.reasons != 0 {
		f.Returning, f.Racks = s.unseen != uuid.Zero, racks.Of(img)
		f.MinISR, f.CanReport = l.m.MinISR(img, s.topic), img.Features().Directories()
		f.LeaderHasPrefix = s.prefixHolder != nil && *s.prefixHolder == p.Leader
		f.HasRoom = s.hasRoom
		f.ELRIsOnline = slices.ContainsFunc(p.ELR, func(id int32) bool { return standing.IsOnline(img, p, id) })
		f.Uptime = l.o.Clock.Now().Sub(l.m.began) * time.Duration(max(l.o.Pace.Speedup, 1))
	}
	return f
}

// get returns a copy of a replica's state, which is zero if there is none.
func (l *ledger) get(k image.PartitionID) state {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.states[k]; s != nil {
		return *s
	}
	return state{}
}

func (l *ledger) add(k image.PartitionID, topic string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.states[k] == nil {
		l.states[k] = &state{topic: topic}
	}
}

func (l *ledger) remove(k image.PartitionID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.states, k)
}

// listTroubled returns the replicas that have a reason.
func (l *ledger) listTroubled() (keys []image.PartitionID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for k, s := range l.states {
		if s.reasons != 0 {
			keys = append(keys, k)
		}
	}
	return keys
}

func (l *ledger) retryLater(k image.PartitionID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.retry[k] = struct{}{}
}

func (l *ledger) takeRetries() []image.PartitionID {
	l.mu.Lock()
	defer l.mu.Unlock()
	keys := slices.Collect(maps.Keys(l.retry))
	clear(l.retry)
	return keys
}

// takeUnsent returns at most limit directories to report, and notes them as sent.
func (l *ledger) takeUnsent(limit int) map[image.PartitionID]uuid.UUID {
	l.mu.Lock()
	defer l.mu.Unlock()
	img, dirs := l.m.image.Load(), map[image.PartitionID]uuid.UUID{}
	for _, k := range slices.SortedFunc(maps.Keys(l.unsent), image.PartitionID.Compare) {
		if len(dirs) == limit {
			break
		}
		delete(l.unsent, k)
		if s, p := l.states[k], img.Partition(k); s != nil && p != nil && s.mustSend(p, l.o.NodeID) {
			s.sent, s.sentAt = s.verdict.Directory, p
			if dirs[k] = s.sent; s.sent != uuid.DirLost {
				s.unseen = s.sent
			}
		}
	}
	return dirs
}

// markUnsent takes back a request that has failed. The next one carries the verdicts of its own time.
func (l *ledger) markUnsent(dirs map[image.PartitionID]uuid.UUID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for k := range dirs {
		if s := l.states[k]; s != nil {
			s.sentAt, l.unsent[k] = nil, struct{}{}
		}
	}
}

// caughtUp is called when a follower has come to hold all that its leader knows to be committed.
func (l *ledger) caughtUp(r *partition.Replica) {
	l.updateOpen(r, func(s *state) { s.set(fitness.Refilling|fitness.Stale|fitness.Lagging, 0) })
}
