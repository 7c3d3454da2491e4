package meter

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/measure/traffic"
)

// HintFile holds the topics' last uses. It is in the metadata directory, which a running node always has.
const HintFile = ".weir-topic-use"

// How many periods pass between two looks at the list of topics, and between two hints.
const (
	periodsPerListing = int(time.Minute / traffic.Period)
	periodsPerHint    = int(15 * time.Minute / traffic.Period)
)

// Cluster is the latest metadata.
type Cluster interface {
	ListBrokers() []int32
	// Topics yields each topic's id and name.
	Topics(yield func(uuid.UUID, string) bool)
	HasTopic(id uuid.UUID) bool
}

// Options make a Recorder.
type Options struct {
	FS  vfs.FS
	Dir string
	// CleanEpoch is the broker epoch of the previous run if that stopped cleanly, and otherwise traffic.NoEpoch.
	CleanEpoch int64
	Cluster    Cluster
	Clock      clock.Clock
	Logger     *slog.Logger
}

// Recorder owns a broker's table and its connections' meters.
type Recorder struct {
	o       Options
	started time.Time

	mu       sync.Mutex
	table    *traffic.Table
	meters   map[*Meter]struct{}
	hintUses int64 // the table's count of uses at the last hint
}

// New returns a recorder that knows what the hint holds.
func New(o Options) *Recorder {
	r := &Recorder{o: o, started: o.Clock.Now(), meters: map[*Meter]struct{}{}}
	r.table = traffic.NewTable(r.now())
	hint, err := r.readHint()
	if err == nil {
		r.table.Restore(hint, o.CleanEpoch, r.now())
	} else if !errors.Is(err, fs.ErrNotExist) {
		o.Logger.Warn("cannot read the topics' last uses; watching begins again", "dir", o.Dir, "err", err)
	}
	return r
}

func (r *Recorder) readHint() (traffic.Hint, error) {
	data, err := vfs.ReadHint(r.o.FS, filepath.Join(r.o.Dir, HintFile))
	if err != nil {
		return traffic.Hint{}, err
	}
	return traffic.ParseHint(data)
}

func (r *Recorder) now() traffic.ClockReading {
	now := r.o.Clock.Now()
	return traffic.ClockReading{MonotonicMs: now.Sub(r.started).Milliseconds(), WallMs: now.UnixMilli()}
}

// Open returns the meter of a new connection.
func (r *Recorder) Open(user, clientID, address string) *Meter {
	m := &Meter{recorder: r}
	m.sample.User, m.sample.ID, m.sample.Address = traffic.SanitizeName(user), traffic.SanitizeName(clientID), address
	m.sample.Connects = 1
	r.mu.Lock()
	defer r.mu.Unlock()
	r.meters[m] = struct{}{}
	return m
}

// Run collects the meters until the context ends. The metadata must be current.
func (r *Recorder) Run(ctx context.Context) {
	for period := 0; ctx.Err() == nil; period++ {
		r.rotate(period%periodsPerListing == 0)
		if (period+1)%periodsPerHint == 0 {
			r.WriteHint(traffic.NoEpoch)
		}
		clock.Sleep(ctx, r.o.Clock, traffic.Period)
	}
}

func (r *Recorder) rotate(listsTopics bool) {
	brokers := r.o.Cluster.ListBrokers()
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.collectLocked()
	r.table.Rotate(now)
	r.table.SetBrokers(brokers, now)
	for m := range r.meters {
		m.mu.Lock()
		m.hasPolled = false
		m.mu.Unlock()
	}
	if listsTopics {
		r.table.SetTopics(r.o.Cluster.Topics, r.o.Cluster.HasTopic, now)
	}
}

func (r *Recorder) collectLocked() traffic.ClockReading {
	now := r.now()
	for m := range r.meters {
		m.moveTo(r.table, now)
	}
	return now
}

// Report returns the broker's load, including the latest requests.
func (r *Recorder) Report() traffic.Report {
	r.mu.Lock()
	defer r.mu.Unlock()
	report := r.reportClientsLocked()
	report.Topics, report.Offenders = r.table.ListTopics(), r.table.ListOffenders(r.now())
	return report
}

// CountOffence notes records that lack the schemas which their topic requires.
func (r *Recorder) CountOffence(o traffic.Offence) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.table.AddOffence(o, r.now())
}

// DescribeOffences returns the offences of each topic that has any, by its name.
func (r *Recorder) DescribeOffences() map[string]traffic.Offences {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.table.DescribeOffences(r.o.Cluster.HasTopic, r.now())
}

// ReportClients is Report without the topics, whose listing holds up new connections.
func (r *Recorder) ReportClients() traffic.Report {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.reportClientsLocked()
}

func (r *Recorder) reportClientsLocked() traffic.Report {
	now := r.collectLocked()
	open := map[traffic.Source]traffic.Open{}
	for m := range r.meters {
		m.mu.Lock()
		source, library := m.sample.Source, m.sample.Library
		m.mu.Unlock()
		open[source] = traffic.Open{Connections: open[source].Connections + 1, Library: library}
	}
	return r.table.Report(open, now)
}

// DescribeTopics collects the latest requests, and returns a function that describes a topic's use.
func (r *Recorder) DescribeTopics() func(uuid.UUID) traffic.TopicUse {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.collectLocked()
	return func(id uuid.UUID) traffic.TopicUse {
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.table.DescribeTopic(id, r.now())
	}
}

// WriteHint stores the topics' use. After the last request of a run, pass its broker epoch. With traffic.NoEpoch it
// writes only if a topic has been used since the last hint.
func (r *Recorder) WriteHint(stoppedEpoch int64) {
	r.mu.Lock()
	now := r.collectLocked()
	if stoppedEpoch == traffic.NoEpoch && r.table.CountUses() == r.hintUses {
		r.mu.Unlock()
		return
	}
	r.hintUses = r.table.CountUses()
	hint := r.table.Save(stoppedEpoch, now)
	r.mu.Unlock()

	// The directory is not synced: an older hint has another epoch, so it does not pass for a complete one.
	data, err := hint.Encode()
	if err == nil {
		err = vfs.WriteHint(r.o.FS, filepath.Join(r.o.Dir, HintFile), data)
	}
	if err != nil {
		r.o.Logger.Warn("cannot store the topics' last uses", "dir", r.o.Dir, "err", err)
	}
}
