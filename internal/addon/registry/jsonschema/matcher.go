package jsonschema

import (
	"io"
	"strings"
	"time"

	"weir/internal/addon/registry/schema"
	"weir/internal/common/base/pace"
)

const (
	// longMatch is the cost from which a match pauses. Below it, the library has faster methods for a whole string.
	longMatch = 4096
	// stepTime is roughly how long a step takes.
	stepTime = 20 * time.Nanosecond
	// maxUntimedSteps is how many steps a match may take between two readings of the clock.
	maxUntimedSteps = 1 << 14
)

// matcher runs the patterns for one record. A match's cost in steps is its worst case, which is often a hundred times
// the truth, so it is no reason to refuse a record. Once the steps are spent, the matches are timed instead.
type matcher struct {
	steps    budget
	overtime *schema.Overtime
	pacer    *pace.Pacer
}

// match is unsure if no engine runs the pattern, or if it takes too long.
func (m *matcher) match(p *pattern, text string) verdict {
	if p.compiled != nil {
		return m.matchLinearly(p, text)
	}
	b := p.getBacktracker()
	switch {
	case b == nil:
		return unsure
	case b.loose != nil && m.matchLinearly(b.loose, text) == invalid:
		return invalid
	case m.isExhausted():
		return unsure
	}
	began := m.overtime.Clock.Now()
	matches, err := b.exact.MatchString(text)
	m.spendTime(began)
	if err != nil { // it has reached a bound
		return unsure
	}
	return judgeMatch(matches)
}

func (m *matcher) isExhausted() bool { return m.overtime.Left() <= 0 }

func (m *matcher) matchLinearly(p *pattern, text string) verdict {
	steps := patternWeight * p.cost(text)
	if budget(steps) <= m.steps {
		m.steps.spend(steps)
		m.pacer.Spend(steps)
		return m.run(p, text, time.Time{})
	}
	if m.isExhausted() {
		return unsure
	}
	began := m.overtime.Clock.Now()
	result := m.run(p, text, began.Add(m.overtime.Left()))
	m.spendTime(began)
	return result
}

func (m *matcher) spendTime(began time.Time) {
	elapsed := m.overtime.Clock.Now().Sub(began)
	m.overtime.Spend(elapsed)
	m.pacer.Spend(1 + int(elapsed/stepTime))
}

// run gives up at the deadline, unless that is zero.
func (m *matcher) run(p *pattern, text string, deadline time.Time) verdict {
	if p.cost(text) < longMatch {
		return judgeMatch(p.compiled.MatchString(text))
	}
	paced := pacedText{text: strings.NewReader(text), pacer: m.pacer, steps: 1 + p.size/64}
	paced.clock, paced.deadline = m.overtime.Clock, deadline
	matches := p.compiled.MatchReader(&paced)
	if paced.isCut {
		return unsure
	}
	return judgeMatch(matches)
}

func judgeMatch(matches bool) verdict {
	if matches {
		return valid
	}
	return invalid
}

// pacedText counts steps for each character that a pattern reads, and ends early at its deadline.
type pacedText struct {
	text     *strings.Reader
	pacer    *pace.Pacer
	steps    int
	clock    schema.Clock
	deadline time.Time

	untimed int // the steps since the last reading of the clock
	isCut   bool
}

func (t *pacedText) ReadRune() (r rune, size int, err error) {
	t.pacer.Spend(t.steps)
	t.untimed += t.steps
	if t.untimed > maxUntimedSteps && !t.deadline.IsZero() {
		t.untimed, t.isCut = 0, t.clock.Now().After(t.deadline)
	}
	if t.isCut {
		return 0, 0, io.EOF
	}
	return t.text.ReadRune()
}
