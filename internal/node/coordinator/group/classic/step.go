package classic

import (
	"io"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clockguard"
	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/deadline"
)

// Config is what the rules depend on.
type Config struct {
	// MaxSize is group.max.size.
	MaxSize int
	// InitialDelay is group.initial.rebalance.delay.ms: how long the first
	// rebalance of an empty group waits for more members.
	InitialDelay time.Duration
}

// Timer identifies a deadline. When it fires, it is passed to [Group.Due].
type Timer struct {
	Group  string
	kind   timerKind
	member string // only for session
}

type timerKind uint8

const (
	session       timerKind = iota // a member or reserved id expires
	phaseDeadline                  // the phase stops waiting for joins or syncs
	overdue                        // the awaited members are logged again
)

// Waiter takes the answer of one request. Cores never call it: they put it into
// Answers, which are given out once all is committed, unless Answer.IsImmediate.
type Waiter func(kmsg.Response)

// Waiting is a request that has not been answered.
type Waiting struct {
	To      Waiter
	Version int16 // of the request
}

// Answer is an answer to give.
type Answer struct {
	To       Waiter
	Response kmsg.Response
}

// IsImmediate reports whether the answer need not wait for the commit of earlier records. There are two kinds:
//   - A member is admitted to a further generation of a classic group, which is stored only with its assignment.
//     After a failed join kafka-go forgets its member id, and the group then waits for that member's session to end.
//   - A member learns that it is unknown. Until then it goes on reading records whose offsets it cannot commit.
//     Should its removal be lost, it has only rejoined needlessly, as on Apache Kafka.
func (a Answer) IsImmediate() bool {
	unknown := kerr.UnknownMemberID.Code
	switch r := a.Response.(type) {
	case *kmsg.JoinGroupResponse:
		return r.LeaderID != "" && r.Generation > 1 // a consumer group's answers name no leader
	case *kmsg.HeartbeatResponse:
		return r.ErrorCode == unknown
	case *kmsg.ConsumerGroupHeartbeatResponse:
		return r.ErrorCode == unknown
	case *kmsg.StreamsGroupHeartbeatResponse:
		return r.ErrorCode == unknown
	case *kmsg.TxnOffsetCommitResponse:
		return slices.ContainsFunc(r.Topics, func(t kmsg.TxnOffsetCommitResponseTopic) bool {
			return len(t.Partitions) > 0 && t.Partitions[0].ErrorCode == unknown
		})
	case *kmsg.OffsetCommitResponse:
		return slices.ContainsFunc(r.Topics, func(t kmsg.OffsetCommitResponseTopic) bool {
			return len(t.Partitions) > 0 && t.Partitions[0].ErrorCode == unknown
		})
	}
	return false
}

// Step is the moment at which a method is called, and what came of it.
type Step struct {
	Now    time.Time
	Wall   clockguard.Bounds // for timestamps and expiry
	Rand   io.Reader
	Config *Config
	Timers *deadline.Queue[Timer]

	// Answers are given when everything this step has seen is committed.
	Answers []Answer
	// Record, when set, is the group's new stored state.
	Record *records.GroupMetadataValue
	// Then, when set, is the next step of the same request: it is called when
	// Record is committed (failed is nil) or was refused.
	Then func(s *Step, failed *kerr.Error)
	// Notes are lines for the log, and so are Waits.
	Notes   []string
	Waits   []*Missing
	Notices []notice.Event
}

func (s *Step) answer(w *Waiting, r kmsg.Response) {
	r.SetVersion(w.Version)
	s.Answers = append(s.Answers, Answer{To: w.To, Response: r})
}

func ms(n int32) time.Duration { return time.Duration(n) * time.Millisecond }
