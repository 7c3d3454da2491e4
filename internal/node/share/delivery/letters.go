package delivery

import (
	"errors"
	"hash/crc32"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/backoff"
	"weir/internal/common/base/notice"
	"weir/internal/node/metadata/image"
	"weir/internal/node/share"
)

const (
	queueKey = "errors.deadletterqueue.topic.name"

	// letterLanes is the number of connections to one broker, and so of requests in flight to it. Only a shipment whose turn has
	// come holds records, which bounds the memory.
	letterLanes = 4
	maxLetters  = 500 // of one shipment

	maxLetterBackoff = 2 * time.Second
	// reportAfterMs is how long a failure that may pass, such as an election, goes unreported.
	reportAfterMs = 5000
)

// letterState is a share partition's progress with its dead letters. It is guarded by queue.mu.
type letterState struct {
	sending  bool
	backoff  backoff.Delay[time.Duration] // 0 unless the latest shipment failed
	failedAt int64                        // the first of the failures in a row
	retryAt  int64
	reported bool
}

// shipment is one attempt to write dead letters. A share partition has one at a time.
type shipment struct {
	q        *queue
	core     *share.Partition
	letters  []share.Letter
	settings groupSettings
	node     int32 // a broker, or toController
}

// lettersDueLocked returns when the next shipment should begin, or share.Never.
func (q *queue) lettersDueLocked() int64 {
	switch {
	case q.core == nil || q.letters.sending || !q.core.HasLetters():
		return share.Never
	case q.letters.backoff.Last() > 0:
		return q.letters.retryAt
	}
	return q.now()
}

// sendLetters begins a shipment if one is due. It does not wait, so that a slow queue delays no acknowledgement.
// Letters that are stored are sent whatever share.version is by now.
func (q *queue) sendLetters() {
	q.mu.Lock()
	if q.lettersDueLocked() > q.now() || !q.leads() {
		q.mu.Unlock()
		return
	}
	q.letters.sending = true
	s := &shipment{q: q, core: q.core, letters: q.core.Letters(maxLetters)}
	q.mu.Unlock()
	q.settings.refresh(q.m, q.key.Group) // the letters may come from newer settings than the goroutine has seen
	s.settings = q.settings.groupSettings

	switch s.settings.Queue {
	case "":
		q.report(notice.DeadLettersDropped, "offset", s.letters[0].Offset, "records", len(s.letters), "cause", queueKey+" was removed")
		s.finish(len(s.letters), nil)
	case q.replica.Topic(): // the records are in the queue already, and a copy would come back without end
		s.finish(len(s.letters), nil)
	default:
		to, err := s.findTarget()
		s.node = to.node
		lane := q.m.lanes[crc32.ChecksumIEEE([]byte(q.key.Group+q.replica.String()))%letterLanes]
		if err == nil && !lane.Put(to.node, s) {
			err = kerr.BrokerNotAvailable
		}
		if err != nil {
			s.finish(0, err)
		}
	}
}

// finish archives the first n letters, or plans another attempt after an error.
func (s *shipment) finish(n int, err error) {
	q := s.q
	q.mu.Lock()
	defer q.mu.Unlock()
	defer q.kickLocked()
	l, now := &q.letters, q.now()
	if err == nil || q.core != s.core {
		if q.core == s.core {
			q.core.Archive(s.letters[:n])
		}
		if l.reported {
			notice.Forget(q.m.o.Logger, notice.DeadLettersWaiting, q.key.Group)
		}
		*l = letterState{}
		return
	}
	if l.backoff.Last() == 0 {
		l.failedAt = now
	}
	l.sending, l.retryAt = false, now+l.backoff.Next(minBackoff, maxLetterBackoff).Milliseconds()
	// Nothing else would tell a partition without members that its group was reset or deleted.
	q.wantsLoad = q.wantsLoad || now-q.verifiedAt > verifyAfterMs
	if _, lasting := errors.AsType[unusableError](err); q.leads() && (lasting || now-l.failedAt >= reportAfterMs) {
		records, first := q.core.Waiting()
		q.report(notice.DeadLettersWaiting, "queue", s.settings.Queue, "offset", first, "records", records, "cause", err.Error())
		l.reported = true
	}
}

// reportDiscardedLocked is called before a core is dropped because the stored state is no longer its own.
func (q *queue) reportDiscardedLocked(err error) {
	if q.core == nil || errors.Is(err, kerr.FencedLeaderEpoch) { // the next leader has the letters
		return
	}
	if records, first := q.core.Waiting(); records > 0 {
		notice.Forget(q.m.o.Logger, notice.DeadLettersWaiting, q.key.Group)
		q.report(notice.DeadLettersDropped, "offset", first, "records", records, "cause", "the group's offsets were reset or deleted")
	}
}

func (q *queue) reportDisabledQueue() {
	if q.settings.Queue != "" && !q.settings.queuesEnabled {
		q.report(notice.DeadLettersDisabled, "queue", q.settings.Queue)
	}
}

// QueueStats counts what this broker has sent to a group's dead-letter queue.
type QueueStats struct {
	Group    string
	Records  int64
	Requests int64
	Failures int64
}

type letterCounts struct {
	mu      sync.Mutex
	byGroup map[string]QueueStats
}

// add counts a produce request.
func (c *letterCounts) add(img *image.Image, group string, records int, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, known := c.byGroup[group]
	if c.byGroup == nil {
		c.byGroup = map[string]QueueStats{}
	} else if !known {
		c.pruneLocked(img)
	}
	s.Group = group
	if s.Requests++; err == nil {
		s.Records += int64(records)
	} else {
		s.Failures++
	}
	c.byGroup[group] = s
}

func (c *letterCounts) list(img *image.Image) []QueueStats {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pruneLocked(img)
	return slices.Collect(maps.Values(c.byGroup))
}

func (c *letterCounts) pruneLocked(img *image.Image) {
	maps.DeleteFunc(c.byGroup, func(group string, _ QueueStats) bool { return img.Configs(image.ResourceGroup, group)[queueKey] == "" })
}
