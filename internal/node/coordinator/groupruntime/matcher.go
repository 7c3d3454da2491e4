package groupruntime

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"regexp"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/limit"
	"weir/internal/common/base/pattern"
)

const (
	// matchLimit is how long one pattern may be matched in one lookup. Waiting for a turn does not count.
	matchLimit = 30 * time.Second
	quickTurn  = 50 * time.Millisecond
	slowTurn   = 500 * time.Millisecond
	// quickBytes is the size of the largest pattern that gets a quick turn. It takes at most milliseconds for a name.
	quickBytes = 512 << 10
)

var (
	errTooSlow  = fmt.Errorf("matching it against the topics took more than %v", matchLimit)
	errUnwanted = errors.New("the pattern is no longer in use")
)

// matcher matches the patterns of all groups against topic names. A small pattern gets one short turn in the quick
// lane, which is enough for most. Whatever is left takes turns in the slow lane, where it delays only other slow ones.
// A pattern is compiled anew for each turn, so that at most two are in memory.
type matcher struct {
	clock  clock.Clock
	quick  lane
	slow   lane
	memory *limit.Limit
	test   func(re *regexp.Regexp, name string) bool
}

// lane runs one turn at a time, in the order of arrival.
type lane struct {
	free     chan struct{}
	turn     time.Duration
	maxBytes int64
}

func newLane(turn time.Duration, maxBytes int64) lane {
	l := lane{make(chan struct{}, 1), turn, maxBytes}
	l.free <- struct{}{}
	return l
}

func newMatcher(c clock.Clock, limits *limit.Set) *matcher {
	return &matcher{
		clock: c, quick: newLane(quickTurn, quickBytes), slow: newLane(slowTurn, pattern.MaxMemory), test: (*regexp.Regexp).MatchString,
		memory: limits.Register(limit.Spec{
			Name: "group_pattern_bytes", Max: quickBytes + pattern.MaxMemory,
			Effect: "a consumer group's pattern is too expensive to match, and its members are refused",
		}),
	}
}

// nameSource yields names in ascending order, beginning at first.
type nameSource func(first string) iter.Seq[string]

// search is the matching of one pattern.
type search struct {
	pattern string
	names   nameSource
	client  string
	wanted  func() bool // asked before each slow turn

	next    string // the first name that has not been tested
	matched []string
	spent   time.Duration
}

// match returns the names that match. It fails with errTooSlow, errUnwanted or the cause of ctx's end.
func (m *matcher) match(ctx context.Context, s *search) ([]string, error) {
	done := true // unless there is a name
	s.names("")(func(string) bool { done = false; return false })
	for l := &m.quick; !done; l = &m.slow {
		if s.spent > matchLimit {
			m.memory.Report(s.client)
			return nil, errTooSlow
		}
		if _, err := clock.Receive(ctx, m.clock, l.free, nil); err != nil {
			return nil, err
		}
		var err error
		done, err = m.takeTurn(ctx, l, s)
		l.free <- struct{}{}
		if err != nil {
			return nil, err
		}
	}
	return s.matched, nil
}

// takeTurn tests names until none is left or the turn is over. An invalid pattern, which only another version can have
// stored, matches nothing.
func (m *matcher) takeTurn(ctx context.Context, l *lane, s *search) (done bool, err error) {
	if l == &m.slow && !s.wanted() {
		return false, errUnwanted
	}
	size, invalid := pattern.Size(s.pattern)
	if invalid != nil || size > l.maxBytes {
		return invalid != nil, nil
	}
	m.memory.Add(s.client, size)
	defer m.memory.Release(s.client, size)
	re, invalid := pattern.Compile(s.pattern)
	if invalid != nil {
		return true, nil
	}
	began, elapsed := m.clock.Now(), time.Duration(0)
	for name := range s.names(s.next) {
		if elapsed >= l.turn || ctx.Err() != nil {
			// A turn that lasts much longer than it should has met a pause of the process, which is not the pattern's fault.
			s.next, s.spent = name, s.spent+min(elapsed, 2*l.turn)
			return false, context.Cause(ctx)
		}
		if m.test(re, name) {
			s.matched = append(s.matched, name)
		}
		elapsed = m.clock.Now().Sub(began)
	}
	return true, nil
}
