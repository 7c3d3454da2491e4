package consumer

import (
	"fmt"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/notice"
	"weir/internal/node/coordinator/deadline"
	"weir/internal/node/metadata/image"
)

// Config is what the rules depend on, beside the settings of each group.
type Config struct {
	// MaxSize is group.consumer.max.size, ClassicMaxSize group.max.size, which bounds a
	// group that would become a classic one.
	MaxSize, ClassicMaxSize int
	// Assignors are those of group.consumer.assignors; the first is the default.
	Assignors []string
	// Upgrade and Downgrade are group.consumer.migration.policy: whether a group with
	// members may become one of this protocol, and a classic one again.
	Upgrade, Downgrade bool
	// RegexRefresh is group.consumer.regex.refresh.interval.ms.
	RegexRefresh time.Duration
}

// Settings are those that each group can have of its own.
type Settings struct {
	Session   time.Duration // consumer.session.timeout.ms
	Heartbeat time.Duration // consumer.heartbeat.interval.ms
	// AssignmentInterval is consumer.assignment.interval.ms: a target assignment is
	// not computed anew earlier after the last one.
	AssignmentInterval time.Duration
}

// Error is what a request is refused with.
type Error struct {
	Kind *kerr.Error
	Text string // for whoever asked
}

// Error is its text.
func (e *Error) Error() string { return e.Kind.Message + ": " + e.Text }

// Message returns the text for a response, or nil. Internal errors are not explained to clients.
func (e *Error) Message() *string {
	if e.Text == "" || e.Kind == kerr.UnknownServerError {
		return nil
	}
	return &e.Text
}

func refuse(kind *kerr.Error, format string, args ...any) *Error {
	return &Error{Kind: kind, Text: fmt.Sprintf(format, args...)}
}

// Soft is what the coordinator remembers of a group without storing it. The zero value suits a new or just loaded group.
type Soft struct {
	// checked is the group epoch that the last topic check arrived at, or 0 if a check is due. A group below it has lost
	// that check's append.
	checked  int32
	topicsAt int64 // Step.TopicsAt of that check
	lookups  lookups
}

// Timer is a deadline of a member.
type Timer struct {
	Kind          TimerKind
	Group, Member string
}

// TimerKind tells the timers of a member apart.
type TimerKind uint8

// The timers: the session, the time to give up partitions, and for members that use
// the classic protocol the times to join again and to ask for the assignment.
const (
	MemberSession TimerKind = iota
	MemberRevoke
	MemberJoin
	MemberSync
)

// Step is the moment at which a method is called, and what came of it.
type Step struct {
	Now    time.Time
	Rand   io.Reader
	Config *Config
	// Settings are those of the group.
	Settings Settings
	Image    *image.Image
	// TopicsAt changes whenever the hash of any topic may have changed.
	TopicsAt int64
	Hashes   *Hashes
	// NewTopicsAt is the offset of the newest image in which a topic was created.
	NewTopicsAt int64
	Timers      *deadline.Queue[Timer]

	Records []Record
	// Resolve, when set, is what to resolve now, beside the step's records and
	// whatever becomes of them; the result comes back with Group.RegexResolved.
	Resolve *Resolve
	Notes   []string // lines for the log
	Notices []notice.Event
	// Rebalances counts the group epochs that were begun for other topics or
	// subscribers, as Kafka's metric does.
	Rebalances int
}

func (s *Step) note(format string, args ...any) {
	s.Notes = append(s.Notes, fmt.Sprintf(format, args...))
}

func (s *Step) write(r ...Record) { s.Records = append(s.Records, r...) }

func (s *Step) setTimer(kind TimerKind, g *Group, member string, after time.Duration) {
	s.Timers.Set(Timer{Kind: kind, Group: g.ID, Member: member}, s.Now.Add(after))
}

func (s *Step) cancelTimer(kind TimerKind, g *Group, member string) {
	s.Timers.Cancel(Timer{Kind: kind, Group: g.ID, Member: member})
}

func (s *Step) cancelTimers(g *Group, member string) {
	for _, k := range []TimerKind{MemberSession, MemberRevoke, MemberJoin, MemberSync} {
		s.cancelTimer(k, g, member)
	}
}

func ms(n int32) time.Duration { return time.Duration(n) * time.Millisecond }
