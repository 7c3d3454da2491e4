package notice

import (
	"cmp"
	"container/list"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"weir/internal/common/base/loggers"
)

const (
	keep            = 24 * time.Hour
	fewSubjects     = 32   // of one kind
	crowdedSubjects = 1000 // of a crowded kind
	maxTextBytes    = 512  // of a subject or a detail
	maxLogOnlyBytes = 16 << 10
	ellipsis        = "…"

	// routinePause is the time without an event after which the count of a routine kind restarts.
	routinePause = time.Hour

	// The lines of one kind, about all subjects.
	lineBurst      = 20
	linesPerSecond = 0.2

	// A frequent kind counts once it has happened frequentCount times within frequentWindow. Events less than frequentGap apart
	// count as one, or a large group that starts would look like one that churns.
	frequentCount  = 10
	frequentWindow = 10 * time.Minute
	frequentGap    = 5 * time.Second

	// A persistent kind counts once it has gone on for persistentAge, without a pause of persistentPause.
	persistentAge   = 10 * time.Minute
	persistentPause = 6 * time.Minute
)

// Board holds the recent events of one node. Each kind has its own room, so a flood of one displaces no other.
// It is safe for concurrent use.
type Board struct {
	now func() time.Time

	mu    sync.Mutex
	kinds map[Kind]*history
}

// history is the events of one kind.
type history struct {
	lines     *loggers.Limiter
	order     list.List // of *entry, most recent first
	bySubject map[string]*list.Element
}

type entry struct {
	subject string
	count   int64
	last    time.Time // zero while a frequent kind is rare
	details map[string]string
	lines   *loggers.Limiter
	recent  []time.Time // of a frequent kind

	began, seen time.Time // of a persistent kind
}

// NewBoard returns an empty board.
func NewBoard(now func() time.Time) *Board {
	return &Board{now: now, kinds: map[Kind]*history{}}
}

// add records an event. It returns how often that has happened, and whether a line is due.
func (b *Board) add(kind Kind, subject string, attrs []any, logs bool) (count int64, due bool) {
	s, now, details := specs[kind], b.now(), detailsOf(attrs)
	b.mu.Lock()
	defer b.mu.Unlock()
	h := b.openHistory(kind)
	e := h.touch(s, clip(subject))
	if !e.last.IsZero() && (now.Sub(e.last) >= keep || s.routine && now.Sub(e.last) >= routinePause) {
		e.count = 0
	}
	if s.frequent && !e.countsAsFrequent(now) || s.persistent && !e.countsAsPersistent(now) {
		return 0, false
	}
	e.count, e.last, e.details = max(e.count+1, int64(len(e.recent))), now, details
	if !logs || s.everyLine {
		return e.count, logs
	}
	if _, due = e.lines.Admit(now); due {
		_, due = h.lines.Admit(now)
	}
	return e.count, due
}

func (b *Board) recall(kind Kind, subject string, at time.Time, attrs []any) {
	now := b.now()
	if now.Sub(at).Abs() >= keep {
		return
	}
	if at.After(now) { // it was dated by another clock
		at = now
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.openHistory(kind).touch(specs[kind], clip(subject))
	if at.After(e.last) {
		e.last, e.details = at, detailsOf(attrs)
	}
}

// openHistory returns a kind's history, which it creates if needed. mu is held.
func (b *Board) openHistory(kind Kind) *history {
	h := b.kinds[kind]
	if h == nil {
		h = &history{lines: loggers.NewLimiter(lineBurst, linesPerSecond), bySubject: map[string]*list.Element{}}
		b.kinds[kind] = h
	}
	return h
}

// touch returns the subject's entry as the most recent one, and evicts the oldest if there is no room.
func (h *history) touch(s spec, subject string) *entry {
	if el := h.bySubject[subject]; el != nil {
		h.order.MoveToFront(el)
		return el.Value.(*entry)
	}
	if n := h.order.Len(); n >= crowdedSubjects || n >= fewSubjects && !s.crowded {
		delete(h.bySubject, h.order.Remove(h.order.Back()).(*entry).subject)
	}
	e := &entry{subject: strings.Clone(subject), lines: loggers.NewLimiter(1, 1/cmp.Or(s.interval, time.Minute).Seconds())}
	h.bySubject[e.subject] = h.order.PushFront(e)
	return e
}

func (e *entry) countsAsFrequent(now time.Time) bool {
	if n := len(e.recent); n > 0 && now.Sub(e.recent[n-1]) < frequentGap {
		return false
	}
	e.recent = append(e.recent, now)
	for len(e.recent) > frequentCount || now.Sub(e.recent[0]) > frequentWindow {
		e.recent = e.recent[1:]
	}
	return len(e.recent) == frequentCount
}

func (e *entry) countsAsPersistent(now time.Time) bool {
	if e.seen.IsZero() || now.Sub(e.seen) >= persistentPause {
		e.began = now
	}
	e.seen = now
	return now.Sub(e.began) >= persistentAge
}

func (b *Board) remove(kind Kind, subject string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if h := b.kinds[kind]; h != nil {
		if el := h.bySubject[clip(subject)]; el != nil {
			delete(h.bySubject, h.order.Remove(el).(*entry).subject)
		}
	}
}

// Notices returns the events of the last day by kind, the most recent subject first. A nil Board has none.
func (b *Board) Notices() []Notice {
	if b == nil {
		return nil
	}
	now := b.now()
	b.mu.Lock()
	defer b.mu.Unlock()
	var out []Notice
	for _, kind := range Kinds() {
		h := b.kinds[kind]
		if h == nil {
			continue
		}
		for el := h.order.Front(); el != nil; el = el.Next() {
			if e := el.Value.(*entry); !e.last.IsZero() && now.Sub(e.last) < keep {
				out = append(out, Notice{kind, e.subject, e.count, now.Sub(e.last).Milliseconds(), maps.Clone(e.details)})
			}
		}
	}
	return out
}

func detailsOf(attrs []any) map[string]string {
	details := make(map[string]string, len(attrs)/2)
	for i := 0; i+1 < len(attrs); i += 2 {
		switch key := fmt.Sprint(attrs[i]); value := attrs[i+1].(type) {
		case LogOnly:
		case time.Time:
			details[key] = value.UTC().Format(time.RFC3339)
		default:
			details[key] = clip(fmt.Sprint(value))
		}
	}
	return details
}

// clip bounds a client's text. A result that is not s ends in an ellipsis, and shares no memory with it.
func clip(s string) string { return clipTo(s, maxTextBytes) }

func clipTo(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	return strings.ToValidUTF8(s[:limit], "") + ellipsis
}
