package metalog

import (
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"math"
	"path/filepath"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// Open loads the log, repairs it after a crash and takes up the role that
// quorum-state allows. It starts no goroutine.
func Open(o Options) (*Log, error) {
	if o.Limits.CleanIntervalMs == 0 {
		o.Limits.CleanIntervalMs = 60_000
	}
	reserve, fsys := openReserve(o.FS, o.Dir)
	o.FS = fsys
	l := &Log{o: o, reserve: reserve, dir: filepath.Join(o.Dir, PartitionDir), wake: make(chan struct{}, 1),
		requests: map[uint64]func(kraft.ResponseBody, []vfs.Region){}, cleanAt: o.Clock.Now()}
	if err := o.FS.MkdirAll(l.dir, vfs.DirMode); err != nil {
		return nil, err
	}
	if err := o.FS.SyncDir(o.Dir); err != nil {
		return nil, err
	}
	var err error
	if l.snapshots, err = l.listSnapshots(); err != nil {
		return nil, err
	}
	hint, err := l.readHint()
	if errors.Is(err, fs.ErrPermission) {
		l.o.Logger.Warn("ignoring an unreadable record of the committed metadata offset", "err", err)
		err = nil
	}
	if err != nil {
		return nil, err
	}
	if err := l.repairClosed(hint); err != nil {
		return nil, err
	}
	state, err := l.readState()
	if err != nil {
		return nil, err
	}
	if err := l.checkSegments(hint, state); err != nil {
		return nil, err
	}
	if err := l.openStore(l.findSyncedEnd(hint)); err != nil {
		return nil, err
	}
	l.correctHint(hint)
	if err := l.openCore(hint, state); err != nil {
		return nil, errors.Join(err, l.store.Close())
	}
	return l, nil
}

// openStore recovers the log, whose records below syncedEnd are known to be on disk.
func (l *Log) openStore(syncedEnd int64) error {
	lim := l.o.Limits
	store, err := storage.Open(storage.Options{
		FS: l.o.FS, Dir: l.dir, Topic: "__cluster_metadata", TopicID: uuid.MetadataTopic,
		// As Kafka does, all of it is recovered each time: there is no checkpoint of
		// the metadata partition, and all of it is read at start anyway.
		Config: &config.Topic{
			SegmentBytes: lim.SegmentBytes, SegmentMs: lim.SegmentMs, SegmentIndexBytes: 10 << 20, IndexIntervalBytes: 4096,
			RetentionMs: -1, RetentionBytes: -1, FileDeleteDelayMs: lim.DeleteDelayMs,
			FlushMessages: math.MaxInt64, FlushMs: math.MaxInt64, MaxMessageBytes: lim.MaxBatchBytes,
			CompressionType: "producer", TimestampType: "CreateTime", TimestampBeforeMaxMs: math.MaxInt64, TimestampAfterMaxMs: math.MaxInt64,
			MinInsyncReplicas: 1,
		},
		Clock: l.o.Clock, Logger: l.o.Logger, Evidence: storage.Evidence{SyncedEnd: syncedEnd},
	})
	if err != nil {
		return err
	}
	store.Start(store.Config(), nil)
	l.store = store
	l.opened.Store(store)
	if err := l.fitStore(); err != nil {
		return errors.Join(err, l.store.Close())
	}
	// The flush rewrites what the last process may have left in the page cache, so all of it counts as flushed.
	if err := l.store.Flush(l.store.LogEnd()); err != nil {
		return errors.Join(err, l.store.Close())
	}
	return nil
}

// latest is the newest snapshot that holds state, nil when there is none.
func (l *Log) latest() *kraft.Position {
	if n := len(l.snapshots); n > 0 && l.snapshots[n-1].Offset > 0 {
		id := l.snapshots[n-1]
		return &id
	}
	return nil
}

// fitStore makes log and snapshots continue each other: the log must not begin
// above every snapshot, nor end below the newest.
func (l *Log) fitStore() error {
	start, end := l.store.LogStart(), l.store.LogEnd()
	latest := l.latest()
	if latest == nil {
		if start > 0 {
			return &storage.CorruptError{Dir: l.dir, File: "OFFSET-EPOCH.checkpoint", Offset: start,
				Err: fmt.Errorf("the log begins at offset %d and there is no snapshot of what came before", start)}
		}
		return nil
	}
	if last, _ := l.store.LatestEpoch(); end < latest.Offset || last < latest.Epoch && (start < latest.Offset || end > latest.Offset) {
		l.o.Logger.Warn("metadata log ends before the newest snapshot: starting it there", "dir", l.dir, "log_end", end, "snapshot", fileName(*latest))
		if err := l.store.RestartAt(latest.Offset); err != nil {
			return err
		}
	} else if start > latest.Offset {
		return &storage.CorruptError{Dir: l.dir, File: fileName(*latest), Offset: start,
			Err: fmt.Errorf("the log begins at offset %d, above the newest snapshot", start)}
	}
	l.store.SetHighWatermark(latest.Offset)
	if start := l.start(); start.Offset > l.store.LogStart() {
		if _, err := l.store.SetLogStart(start.Offset); err != nil {
			return err
		}
	}
	return nil
}

// start is the snapshot at which readers may begin: the oldest within the log.
func (l *Log) start() kraft.Position {
	from := l.store.LogStart()
	if from == 0 {
		return kraft.Position{}
	}
	i := slices.IndexFunc(l.snapshots, func(id kraft.Position) bool { return id.Offset >= from })
	return l.snapshots[i]
}

func (l *Log) openCore(hint committedHint, state *kraft.QuorumState) error {
	set, err := kraft.NewVoterSet(slices.Clone(l.o.Voters))
	if err != nil {
		return err
	}
	members := kraft.Members{Static: set}
	if n := len(l.snapshots); n > 0 {
		if members.Log, err = l.checkNewest(l.snapshots[n-1]); err != nil {
			return err
		}
	}
	outline := kraft.Outline{Start: l.start(), End: l.store.LogEnd(), Flushed: l.store.LogEnd(), Snapshot: l.latest()}
	for _, e := range l.store.Epochs() {
		if outline.Start.Offset == outline.End {
			break // the epochs of a log that a snapshot replaced just before a crash; only the snapshot's counts
		}
		outline.Epochs = append(outline.Epochs, kraft.EpochStart{Epoch: e.Epoch, Start: max(e.StartOffset, outline.Start.Offset)})
	}
	if outline.Snapshot != nil {
		l.delivered, l.load = outline.Snapshot.Offset, outline.Snapshot
	}
	if err := l.scan(l.delivered, &members); err != nil {
		return err
	}
	if state != nil {
		l.writers.stored = kraft.LeaderAndEpoch{ID: state.Leader, Epoch: state.Epoch}
	}
	l.core = kraft.New(kraft.Options{Self: l.o.Self, Endpoints: l.o.Endpoints, Timeouts: l.o.Timeouts, State: state,
		Log: outline, Members: members, Rand: l.o.Rand, NowMs: l.nowMs(), Committed: hint.End, Seeds: l.o.Seeds})
	if err := l.applyHint(hint); err != nil {
		return err
	}
	l.history.probes, l.history.confirmed = map[uint64]func(kraft.ResponseBody){}, l.committedEnd() == 0
	l.publish()
	return nil
}

// checkNewest reads the newest snapshot, and returns its control records.
func (l *Log) checkNewest(id kraft.Position) ([]kraft.Control, error) {
	advice := "put a copy of the file back; without one move it away: then the node starts if its log still holds all that led to it, and refuses otherwise"
	var visit func(records.Versioned) bool
	levels := Levels{}
	if id.Offset == 0 {
		visit = func(v records.Versioned) bool {
			levels.Add(v)
			return true
		}
		if l.store.LogEnd() == 0 {
			advice = "it has the feature levels, SCRAM users and voters of a new cluster: " +
				"if the cluster has never run, format empty directories again; otherwise move the file away"
		}
	}
	head, err := readFile(l.o.FS, l.path(id), id.Offset-1, visit)
	if err != nil {
		return nil, fmt.Errorf("%w (%s)", err, advice)
	}
	l.firstLevels = levels
	return head.control, nil
}

// scan reads what the log from offset on says about membership, and how much of it must be committed: a controller
// writes records only once the batch that opens its epoch is.
func (l *Log) scan(from int64, members *kraft.Members) error {
	opened := kraft.Position{}
	if id := l.latest(); id != nil {
		opened = *id
	}
	for b, err := range l.batchesBetween(from, l.store.LogEnd()) {
		if err != nil {
			return err
		}
		if !b.IsControl() {
			l.history.committed = opened.Offset
			continue
		}
		if b.LeaderEpoch() > opened.Epoch {
			opened = endOf(b)
		}
		cs, err := membership(b)
		if err != nil {
			return l.corruptAt(b.BaseOffset(), err)
		}
		members.Log = append(members.Log, cs...)
	}
	return nil
}

// batchesBetween walks over the log's batches between two offsets. A hole is an error: this log is never compacted.
func (l *Log) batchesBetween(from, to int64) iter.Seq2[batch.Batch, error] {
	return func(yield func(batch.Batch, error) bool) {
		for from < to {
			raw, err := l.read(from, to)
			if err != nil {
				yield(nil, err)
				return
			}
			for b, err := range split(raw) {
				if err == nil && (b.BaseOffset() > from || b.NextOffset() <= from) {
					err = fmt.Errorf("the next batch has offset %d (is %020d.log missing?)", b.BaseOffset(), from)
				}
				if err != nil {
					yield(nil, l.corruptAt(from, err))
					return
				}
				if !yield(b, nil) {
					return
				}
				from = b.NextOffset()
			}
		}
	}
}

func (l *Log) corruptAt(offset int64, err error) error {
	return &storage.CorruptError{Dir: l.dir, File: l.segmentOf(offset), Offset: offset, Err: err}
}

func (l *Log) statePath() string { return filepath.Join(l.dir, "quorum-state") }

func (l *Log) readState() (*kraft.QuorumState, error) {
	s, _, err := checkpoint.ReadQuorumState(l.o.FS, l.statePath())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return &kraft.QuorumState{Epoch: s.LeaderEpoch, Leader: s.LeaderID, Voted: kraft.Replica{ID: s.VotedID, Dir: s.VotedDirectoryID}}, nil
}

// writeState makes epoch, leader and vote durable.
func (l *Log) writeState(q kraft.QuorumState) error {
	set, version := l.core.Voters()
	s := records.NewQuorumStateData()
	s.LeaderEpoch, s.LeaderID, s.VotedID, s.VotedDirectoryID = q.Epoch, q.Leader, q.Voted.ID, q.Voted.Dir
	if version == 0 {
		s.CurrentVoters = []records.QuorumStateDataCurrentVoter{}
		for _, v := range set.Voters() {
			s.CurrentVoters = append(s.CurrentVoters, records.QuorumStateDataCurrentVoter{VoterID: v.ID})
		}
	}
	return checkpoint.WriteQuorumState(l.o.FS, l.statePath(), &s, min(version, 1))
}
