package link

import (
	"cmp"
	"context"
	"hash/crc32"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/source"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/wake"
	"weir/internal/common/config"
	"weir/internal/node/coordinator"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// Controller takes a request to the active controller.
type Controller interface {
	Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
}

// Options configures a Manager.
type Options struct {
	NodeID    int32
	ClusterID string
	// Dial returns what connects to a link's source.
	Dial func(mirror.Source) (source.Dialer, error)
	// Connect returns a connection to a broker of this cluster, which may be this one.
	Connect    func(node int32) coordinator.Node
	Controller Controller
	// Image returns the newest image, and CatchUp waits until that has all that the controller had committed before the call.
	Image   func() *image.Image
	CatchUp func(context.Context) error
	Clock   clock.Clock
	Logger  *slog.Logger

	// Interval is the pause between rounds, RetryInterval the first pause while something is unfinished, and Timeout bounds a
	// request. Zero selects the default.
	Interval, RetryInterval, Timeout time.Duration
	// ReleaseInterval is the pause between searches for offsets that the source lacks. Zero selects the default.
	ReleaseInterval time.Duration
	// ReplicationFactor is default.replication.factor if the broker's file sets it, and otherwise 0.
	ReplicationFactor int16
	// OpenWithoutACLs is allow.everyone.if.no.acl.found.
	OpenWithoutACLs bool
	// HasUserGroups is set if ACLs for Group: principals apply here.
	HasUserGroups bool
}

// WithSettings returns o with the values from a broker's file.
func (o Options) WithSettings(s *config.Static) Options {
	o.ReplicationFactor = int16(s.FixedOr("default.replication.factor", 0))
	o.OpenWithoutACLs = s.AllowIfNoACL()
	o.HasUserGroups = s.HasGroupsClaim()
	o.ReleaseInterval = s.Millis("offsets.retention.check.interval.ms")
	return o
}

// Manager runs the links that fall to this broker. It has no task while there are none.
type Manager struct {
	o Options

	mu      sync.Mutex
	runners map[string]*runner
	ending  []*runner
	lookups map[mirror.Source]*source.Client // for FindReserved
	applied bool
	stopped bool
}

// New returns a Manager, which starts with the first Apply.
func New(o Options) *Manager {
	o.Interval, o.RetryInterval = cmp.Or(o.Interval, 2*time.Second), cmp.Or(o.RetryInterval, 100*time.Millisecond)
	o.Timeout, o.ReleaseInterval = cmp.Or(o.Timeout, 15*time.Second), cmp.Or(o.ReleaseInterval, 10*time.Minute)
	return &Manager{o: o, runners: map[string]*runner{}, lookups: map[mirror.Source]*source.Client{}}
}

// Apply starts, wakes and ends the tasks of links. It does not wait.
func (m *Manager) Apply(img *image.Image, d *image.Delta) {
	m.mu.Lock()
	defer m.mu.Unlock()
	first, set := !m.applied, img.Mirrors()
	m.applied = true
	m.closeLookupsLocked(set)
	if m.stopped || set.NumLinks()+len(m.runners) == 0 {
		return
	}
	changed := first || d.IsSnapshot() || d.MirrorsChanged()
	if !changed && len(d.ChangedBrokers()) == 0 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(m.runners)) {
		if l := set.Link(name); l == nil || brokerOf(img, name) != m.o.NodeID || !m.runners[name].serves(l) {
			m.endLocked(name)
		}
	}
	for l := range set.Links() {
		if r := m.runners[l.Name]; r != nil {
			if r.link = l; changed {
				wake.Signal(r.wake)
			}
		} else if brokerOf(img, l.Name) == m.o.NodeID {
			m.runners[l.Name] = startRunner(&m.o, l)
		}
	}
}

func (m *Manager) endLocked(name string) {
	r := m.runners[name]
	delete(m.runners, name)
	r.cancel()
	m.ending = append(slices.DeleteFunc(m.ending, (*runner).hasEnded), r)
}

// brokerOf returns the broker that runs a link, or -1. A link moves only when its broker leaves or a preferred one returns.
func brokerOf(img *image.Image, link string) int32 {
	best, highest := int32(-1), uint64(0)
	name := uint64(crc32.ChecksumIEEE([]byte(link))) << 32
	for b := range img.Brokers() {
		rank := name | uint64(b.ID)
		for range 2 { // mixes the bits
			rank = (rank ^ rank>>31) * 0x9e3779b97f4a7c15
		}
		if b.Active() && (best < 0 || rank > highest) {
			best, highest = b.ID, rank
		}
	}
	return best
}

// LinkStatus reports on the links that this broker runs, by name.
func (m *Manager) LinkStatus() []mirror.LinkStatus {
	m.mu.Lock()
	defer m.mu.Unlock()
	var out []mirror.LinkStatus
	for _, name := range slices.Sorted(maps.Keys(m.runners)) {
		out = append(out, m.runners[name].status())
	}
	return out
}

// Stop ends all tasks, and waits for them until ctx ends.
func (m *Manager) Stop(ctx context.Context) {
	m.mu.Lock()
	m.stopped = true
	m.closeLookupsLocked(mirror.Set{})
	for _, name := range slices.Sorted(maps.Keys(m.runners)) {
		m.endLocked(name)
	}
	ending := slices.Clone(m.ending)
	m.mu.Unlock()
	for _, r := range ending {
		if !r.hasEnded() {
			clock.Select(ctx, m.o.Clock, r.ended, nil, nil)
		}
	}
}
