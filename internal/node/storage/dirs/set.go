package dirs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/space"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/journal"
)

// Options opens a Set.
type Options struct {
	FS          vfs.FS
	LogDirs     []string // log.dirs, in their order
	MetadataDir string   // metadata.log.dir; "" is the first of LogDirs. It is locked and checked like the others
	ClusterID   string   // "" takes what the directories say
	NodeID      int32
	// RecoveryThreads is num.recovery.threads.per.data.dir; less than 1 is 1.
	RecoveryThreads int
	// Cores sizes the recovery.
	Cores int
	// Adopted is set on a node that was converted from ZooKeeper mode. Its clean shutdown there counts as one in broker epoch 0.
	Adopted  bool
	Cordoned []string // cordoned.log.dirs
	Clock    clock.Clock
	Rand     io.Reader // for ids and unique names; the Set calls it from one goroutine at a time
	Logger   *slog.Logger
	// Log gives the options that a partition's log is opened with. The Set itself fills in FS, Dir, Topic, Partition,
	// RecoveryPoint, LogStart, HadCleanShutdown, Clock, Logger, Lowered and Progress.
	Log func(p checkpoint.TopicPartition) storage.Options
	// Offline is told once for each directory that fails, from the goroutine that met the error and with no lock held.
	// logs are those that were open in it; they are closed when it returns. It may be nil.
	Offline func(d *Dir, logs []*storage.Log, err error)
	// ReserveBytes is the size of each log directory's reserve, up to 1 % of its volume. With 0 the logs may fill the volume.
	ReserveBytes int64
	// JournalPace is for simulations.
	JournalPace journal.Pace
	// Full is called when a directory refuses records for lack of space. It may be nil.
	Full func(dir string)
	// Loaded is told of each partition whose logs Load has opened, or given up, with no lock held. It may be nil.
	Loaded func(p checkpoint.TopicPartition)
}

// Set is the log directories of this node. It knows which one holds a partition, and chooses one for a new log.
// Its methods may be used concurrently.
type Set struct {
	o         Options
	log       *slog.Logger
	clusterID string
	dirs      []*Dir // log.dirs in their order, then a metadata directory of its own; fixed after Open
	metadata  *Dir
	fatal     chan error // holds the first failure that the node cannot survive
	readOnly  bool       // see Check

	closed atomic.Bool // set under mu

	// mu guards what follows; it is held for memory work only.
	mu       sync.Mutex
	current  map[checkpoint.TopicPartition]*entry
	future   map[checkpoint.TopicPartition]*entry
	creating map[slot]*Dir                     // taken by a Create that is at work, with where it tries first
	created  sync.Cond                         // on mu: creating has lost an element
	loads    []*loading                        // what Find has found, nil before
	loading  map[checkpoint.TopicPartition]int // how many logs of each Load has still to open
	failures []Failure
	cordoned []string
}

// dirGroup returns a group that runs one function for each directory.
func (s *Set) dirGroup() *errgroup.Group {
	g := new(errgroup.Group)
	g.SetLimit(clock.Parallelism(s.o.Clock, -1))
	return g
}

// oneAtATime lets goroutines share a reader.
type oneAtATime struct {
	mu sync.Mutex
	r  io.Reader
}

func (o *oneAtATime) Read(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.r.Read(p)
}

type entry struct {
	log *storage.Log
	dir *Dir
}

// Open locks the directories and checks their meta.properties. A directory whose disk fails is offline from the start;
// the error is for what must stop the node: a directory in use, of another cluster or node, not formatted, or a
// metadata directory that cannot be read.
func Open(o Options) (*Set, error) { return open(o, false) }

// Check returns the error that Open would, except for a directory in use. It takes no lock and writes nothing.
func Check(o Options) error {
	_, err := open(o, true)
	return err
}

func open(o Options, readOnly bool) (*Set, error) {
	o.Rand = &oneAtATime{r: o.Rand}
	s := &Set{
		o: o, log: o.Logger, clusterID: o.ClusterID, cordoned: o.Cordoned, readOnly: readOnly,
		current: map[checkpoint.TopicPartition]*entry{}, future: map[checkpoint.TopicPartition]*entry{},
		creating: map[slot]*Dir{}, loading: map[checkpoint.TopicPartition]int{},
	}
	s.created.L = &s.mu
	s.fatal = make(chan error, 1)
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	if len(o.LogDirs) == 0 {
		return nil, errors.New("no log directory is configured")
	}
	if err := s.nameDirs(); err != nil {
		return nil, err
	}
	if err := s.takeAll(); err != nil {
		return nil, errors.Join(err, s.unlock())
	}
	if !readOnly && o.ReserveBytes > 0 {
		s.reserveSpace()
	}
	return s, nil
}

// nameDirs builds s.dirs from the configuration.
func (s *Set) nameDirs() error {
	for _, path := range s.o.LogDirs {
		path = filepath.Clean(path)
		if s.byPath(path) != nil {
			return fmt.Errorf("log directory %s is configured twice", path)
		}
		d := newDir(s, path)
		d.data = true
		s.dirs = append(s.dirs, d)
	}
	s.metadata = s.dirs[0]
	if s.o.MetadataDir != "" {
		path := filepath.Clean(s.o.MetadataDir)
		if s.metadata = s.byPath(path); s.metadata == nil {
			s.metadata = newDir(s, path)
			s.dirs = append(s.dirs, s.metadata)
		}
	}
	return nil
}

func (s *Set) takeAll() error {
	var missing []string
	for _, d := range s.dirs {
		err := s.take(d)
		var identity *IdentityError
		var locked *LockedError
		var damaged *checkpoint.Error
		switch {
		case err == nil:
		case errors.Is(err, fs.ErrNotExist):
			missing = append(missing, d.Path)
		case errors.As(err, &identity), errors.As(err, &locked), errors.As(err, &damaged):
			return err
		case d == s.metadata:
			return fmt.Errorf("metadata directory %s cannot be used: %w", d.Path, err)
		default:
			s.log.Error("log directory is offline from the start", "dir", d.Path, "err", err)
			d.failed = err
		}
	}
	if len(missing) > 0 {
		return &NotFormattedError{missing}
	}
	if err := s.checkMetadataPlace(); err != nil {
		return err
	}
	return s.checkJournals()
}

// take locks d and reads its meta.properties. A missing directory or file is fs.ErrNotExist.
func (s *Set) take(d *Dir) error {
	fsys, file := s.o.FS, filepath.Join(d.Path, checkpoint.MetaFile)
	if _, err := fsys.Stat(file); err != nil {
		return err
	}
	if !s.readOnly {
		lock, err := fsys.Lock(filepath.Join(d.Path, ".lock"))
		if err != nil {
			return lockError(d.Path, err)
		}
		d.lock = lock
	}
	meta, err := checkpoint.ReadMetaProperties(fsys, file)
	if err != nil {
		return err
	}
	if s.clusterID == "" {
		s.clusterID = meta.ClusterID
	}
	if meta.ClusterID != s.clusterID {
		return &IdentityError{file, "cluster.id", s.clusterID, meta.ClusterID}
	}
	if meta.NodeID != s.o.NodeID {
		return &IdentityError{file, "node.id", strconv.Itoa(int(s.o.NodeID)), strconv.Itoa(int(meta.NodeID))}
	}
	if meta.DirectoryID.IsZero() { // formatted before 3.7
		if s.readOnly {
			return nil
		}
		meta.DirectoryID = uuid.Random(s.o.Rand)
		claim := space.Claim{Reserve: space.NewReserve(fsys, filepath.Join(d.Path, ReserveFile)), Percent: 100}
		lending := space.Lend(fsys, func(string) (name, content space.Claim) { return claim, claim })
		if err := checkpoint.WriteMetaProperties(lending, file, meta); err != nil {
			return err
		}
		s.log.Info("log directory got its id", "dir", d.Path, "id", meta.DirectoryID)
	}
	if meta.DirectoryID.Reserved() {
		return &IdentityError{file, "directory.id", "an id that is not reserved", meta.DirectoryID.String()}
	}
	for _, other := range s.dirs {
		if other != d && other.ID == meta.DirectoryID {
			return &IdentityError{file, "directory.id", meta.DirectoryID.String() + " in " + other.Path + " already", meta.DirectoryID.String()}
		}
	}
	d.ID = meta.DirectoryID
	return nil
}

// metadataLogDir is the directory of the metadata log in the metadata directory.
const metadataLogDir = "__cluster_metadata-0"

// checkMetadataPlace refuses a metadata log outside of the metadata directory: a changed metadata.log.dir would
// otherwise start an empty cluster beside the old one.
func (s *Set) checkMetadataPlace() error {
	for _, d := range s.dirs {
		if d == s.metadata || d.failed != nil {
			continue
		}
		place := filepath.Join(d.Path, metadataLogDir)
		if there, err := vfs.Exists(s.o.FS, place); err == nil && there {
			return fmt.Errorf("%s holds a metadata log, but the metadata directory is %s; %s", place, s.metadata.Path, s.adviseOnSecondLog(d))
		}
	}
	return nil
}

func (s *Set) adviseOnSecondLog(other *Dir) string {
	switch here, there := s.metadata.mayHoldMetadata(), other.mayHoldMetadata(); {
	case here && there:
		return "both have been used: compare them with weir dump-log, and move the outdated one out of the log directories"
	case there:
		return "only the former has records: set metadata.log.dir=" + other.Path
	case here:
		return "only the latter has records: move " + filepath.Join(other.Path, metadataLogDir) + " out of the log directories"
	}
	return "neither has records: restore the settings with which the node was formatted"
}

// mayHoldMetadata reports false if the directory has at most the snapshot that formatting writes.
func (d *Dir) mayHoldMetadata() bool {
	const firstSnapshot = "00000000000000000000-0000000000.checkpoint"
	entries, err := d.o.FS.ReadDir(filepath.Join(d.Path, metadataLogDir))
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != firstSnapshot })
}

// ClusterID is the id of the cluster that the directories belong to.
func (s *Set) ClusterID() string { return s.clusterID }

// MetadataDir is the directory of the metadata log.
func (s *Set) MetadataDir() *Dir { return s.metadata }

// AllDirs returns the directories of log.dirs in their order, including those that are offline.
func (s *Set) AllDirs() []*Dir { return slices.Clone(s.dirs[:len(s.o.LogDirs)]) }

// Dirs returns the directories of log.dirs that are live, in their order.
func (s *Set) Dirs() []*Dir {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.liveLocked()
}

func (s *Set) liveLocked() []*Dir {
	var live []*Dir
	for _, d := range s.dirs {
		if d.data && d.failed == nil {
			live = append(live, d)
		}
	}
	return live
}

// OfflineDirs returns the directories of log.dirs that are offline. Those that were so from the start have no id.
func (s *Set) OfflineDirs() []*Dir {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []*Dir
	for _, d := range s.dirs {
		if d.data && d.failed != nil {
			out = append(out, d)
		}
	}
	return out
}

// Failure returns the reason why d is offline, or nil.
func (s *Set) Failure(d *Dir) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return d.failed
}

// ByID returns the live directory with the id, or nil.
func (s *Set) ByID(id uuid.UUID) *Dir {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.dirs {
		if d.ID == id && d.failed == nil {
			return d
		}
	}
	return nil
}

// ByPath returns the directory configured as path, live or not, or nil.
func (s *Set) ByPath(path string) *Dir { return s.byPath(filepath.Clean(path)) }

func (s *Set) byPath(path string) *Dir {
	for _, d := range s.dirs {
		if d.Path == path {
			return d
		}
	}
	return nil
}

// SetCordoned replaces the directories that Create avoids (cordoned.log.dirs).
func (s *Set) SetCordoned(paths []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cordoned = slices.Clone(paths)
}

// Cordoned returns the ids of the live directories that are cordoned.
func (s *Set) Cordoned() []uuid.UUID {
	s.mu.Lock()
	defer s.mu.Unlock()
	var ids []uuid.UUID
	for _, d := range s.liveLocked() {
		if s.cordonedLocked(d) {
			ids = append(ids, d.ID)
		}
	}
	return ids
}

func (s *Set) cordonedLocked(d *Dir) bool {
	return slices.ContainsFunc(s.cordoned, func(p string) bool { return p == "*" || filepath.Clean(p) == d.Path })
}

func (s *Set) unlock() error {
	var errs []error
	for _, d := range s.dirs {
		d.stopJournal()
		if d.lock != nil {
			errs = append(errs, d.lock.Close())
			d.lock = nil
		}
	}
	return errors.Join(errs...)
}
