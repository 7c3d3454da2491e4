package share

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/backoff"
	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/deadline"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/metadata/image"
)

// Config holds the broker's settings for share groups.
type Config struct {
	MaxSize int // group.share.max.size
	// InitializeRetry is group.share.initialize.retry.interval.ms, the longest backoff after a failed initialization.
	InitializeRetry time.Duration
	// Settings returns a group's session timeout, heartbeat interval and assignment interval.
	Settings func(img *image.Image, group string) consumer.Settings
}

// Error is the reason for refusing a request.
type Error = consumer.Error

func refuse(kind *kerr.Error, format string, args ...any) *Error {
	return &Error{Kind: kind, Text: fmt.Sprintf(format, args...)}
}

// Timer is the session of a member.
type Timer struct {
	Group  string
	Member string
}

// Soft is what the coordinator remembers of a group without storing it. The zero value suits a new or just loaded group.
type Soft struct {
	checked       inputs // of the last look at the subscribed topics
	uninitialized bool   // that look found partitions without share state
	change        *Change
	retryAt       time.Time // no initialization starts before
	backoff       backoff.Delay[time.Duration]

	restoredLosses int64 // see restoreState
}

// inputs identifies all that a look at the subscribed topics depends on. Every change of a subscription raises the epoch.
type inputs struct {
	epoch    int32
	ledger   *ledger
	topicsAt int64
}

// Step is one decision about one group. A method that returns an error has changed nothing.
type Step struct {
	Now    time.Time
	Config *Config
	Image  *image.Image
	// TopicsAt changes whenever the hash of any topic may have changed.
	TopicsAt int64
	Hashes   *consumer.Hashes
	Timers   *deadline.Queue[Timer]
	Soft     *Soft
	// StartsAtZero reports whether a partition was absent when the group subscribed. It may be nil.
	StartsAtZero func(topic uuid.UUID, partition int32) bool
	// Group is the working copy, with Records applied. It is nil once the group is deleted.
	Group *Group

	Records []Record // to be appended atomically
	// Change, if set, is to be carried out once Records are committed, and then passed to Finish. If they are not,
	// it must be passed to Abort.
	Change     *Change
	Notes      []string // lines for the log
	Notices    []notice.Event
	Rebalances int // how often the group epoch was raised
}

func (s *Step) write(kind Kind, member string, value records.Message) {
	r := Record{Kind: kind, Group: s.Group.ID, Member: member, Value: value}
	s.Records, s.Group = append(s.Records, r), Apply(s.Group, &r)
}

func (s *Step) writeLedger(l *ledger) {
	if !l.equal(s.Group.ledger) {
		s.write(KindLedger, "", l.value())
	}
}

func (s *Step) raiseEpoch(metadataHash int64) {
	s.write(KindGroup, "", &records.ShareGroupMetadataValue{Epoch: s.Group.Epoch + 1, MetadataHash: metadataHash})
	s.Rebalances++
	if why := consumer.ExplainIdle(s.Image, s.Group.names.Names(), 0); why != "" {
		s.note("%s", why)
	}
}

func (s *Step) note(format string, args ...any) {
	s.Notes = append(s.Notes, "share group "+s.Group.ID+": "+fmt.Sprintf(format, args...))
}

func (s *Step) settings() consumer.Settings { return s.Config.Settings(s.Image, s.Group.ID) }
