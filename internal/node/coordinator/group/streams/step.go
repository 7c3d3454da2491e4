package streams

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/deadline"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/coordinator/group/streams/topology"
	"weir/internal/node/metadata/image"
)

// Settings are those of one group.
type Settings struct {
	MaxSize            int           // group.streams.max.size
	Session            time.Duration // streams.session.timeout.ms
	Heartbeat          time.Duration // streams.heartbeat.interval.ms
	AssignmentInterval time.Duration // streams.assignment.interval.ms
	InitialDelay       time.Duration // streams.initial.rebalance.delay.ms
	Standbys           int           // streams.num.standby.replicas
	RackTags           []string      // streams.rack.aware.assignment.tags
	OffsetInterval     time.Duration // streams.task.offset.interval.ms
	RecoveryLag        int64         // streams.acceptable.recovery.lag
}

// Error is what a request is refused with.
type Error = consumer.Error

func refuse(kind *kerr.Error, format string, args ...any) *Error {
	return &Error{Kind: kind, Text: fmt.Sprintf(format, args...)}
}

// Timer is a deadline of a member, or of the group if Member is empty.
type Timer struct {
	Kind   TimerKind
	Group  string
	Member string
}

// TimerKind says what a timer limits.
type TimerKind uint8

// The timers.
const (
	Session TimerKind = iota
	Revocation
	InitialDelay
)

// Step is the moment at which a method is called, and what came of it.
type Step struct {
	Now      time.Time
	Settings Settings
	Image    *image.Image
	// TopicsAt changes whenever the hash of any topic may have changed.
	TopicsAt int64
	Hashes   *consumer.Hashes
	Timers   *deadline.Queue[Timer]
	Soft     *Soft

	Records    []Record
	Notes      []string // lines for the log
	Notices    []notice.Event
	Rebalances int // group epochs that heartbeats began, as Kafka's metric counts them
	// Missing are the internal topics that the sender of a heartbeat should create. The list is shared.
	Missing []topology.InternalTopic
}

// Soft is what the coordinator remembers of a group without storing it. The zero value suits a new or just loaded group.
type Soft struct {
	shutdownBy string // the member that asked for the application's shutdown
	resolved   resolution
	progress   Progress
	positions  int // in progress
}

// resolution is a topology's layout for the topics as they were last seen.
type resolution struct {
	topology.Layout
	err       error
	taskCount int
	hash      int64
	of        *topology.Topology
	topicsAt  int64
	// endpoints is derived from the layout and the members.
	endpoints endpointCache
}

// resolve returns the layout of t, which is computed again only if one of its topics has changed.
func (s *Step) resolve(t *topology.Topology) *resolution {
	r := &s.Soft.resolved
	if r.of == t && r.topicsAt == s.TopicsAt {
		return r
	}
	if hash := s.Hashes.Sum(s.Image, t.Topics); r.of != t || r.hash != hash {
		*r = resolution{of: t, hash: hash}
		r.Layout, r.err = t.Resolve(partitionsIn(s.Image))
		for _, n := range r.Tasks {
			r.taskCount += int(n)
		}
	}
	r.topicsAt = s.TopicsAt
	return r
}

func partitionsIn(img *image.Image) func(topic string) int32 {
	return func(name string) int32 {
		if t, ok := img.Topic(name); ok {
			return int32(t.NumPartitions())
		}
		return 0
	}
}

// draft is a group in the middle of an event. Records are applied as they are written, so each rule reads the result of the
// rules before it, and nothing has to be undone if the event fails.
type draft struct {
	*Group
	s *Step
}

func (d *draft) write(kind Kind, member string, value records.Message) {
	r := Record{Kind: kind, Group: d.ID, Member: member, Value: value}
	d.s.Records, d.Group = append(d.s.Records, r), Apply(d.Group, &r)
}

func (d *draft) note(format string, args ...any) {
	d.s.Notes = append(d.s.Notes, "streams group "+d.ID+": "+fmt.Sprintf(format, args...))
}

func (d *draft) report(kind notice.Kind, attrs ...any) {
	d.s.Notices = append(d.s.Notices, notice.New(kind, d.ID, attrs...))
}

// raiseEpoch stores meta with the next group epoch.
func (d *draft) raiseEpoch(meta records.StreamsGroupMetadataValue, reason string) {
	meta.Epoch = d.meta.Epoch + 1
	d.write(KindGroup, "", &meta)
	d.note("epoch %d: %s", meta.Epoch, reason)
	d.report(notice.GroupRebalancing, "epoch", meta.Epoch, "cause", reason)
}

func (d *draft) setTimer(kind TimerKind, member string, after time.Duration) {
	d.s.Timers.Set(Timer{kind, d.ID, member}, d.s.Now.Add(after))
}

func (d *draft) startRevocationTimer(m *member) {
	d.setTimer(Revocation, m.id, time.Duration(m.meta.RebalanceTimeoutMs)*time.Millisecond)
}
