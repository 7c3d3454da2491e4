package journal

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// pacedFile is 32 times pacedTail, so each such tail adds one to the file's lead.
const (
	pacedTail = 8 << 10
	pacedFile = 32 * pacedTail
)

func (*lossyLog) Classify() (string, bool) { return "t", false }

// topicLog is a log of a chosen topic.
type topicLog struct {
	*lossyLog
	topic     string
	hasMarker bool
}

func (l *topicLog) Classify() (string, bool) { return l.topic, l.hasMarker }

// pacedMachine has a checkpoint that is due, and lets a test act before each of its flushes.
type pacedMachine struct {
	*machine
	all     []*lossyLog
	flushes []bool // whether each has included the other files
}

func newCrowdedMachine(t *testing.T, logs int) *pacedMachine {
	m := &pacedMachine{machine: newPacedMachine(t, Pace{Bytes: pacedFile})}
	for range logs {
		m.append(m.addLog("early").lossyLog, "one")
	}
	return m
}

func (m *pacedMachine) addLog(topic string) *topicLog {
	l := &topicLog{lossyLog: m.createLog(fmt.Sprint("t-", len(m.all))), topic: topic}
	m.all = append(m.all, l.lossyLog)
	return l
}

// prepareFlushes makes the checkpoint call step with the number of logs that it has flushed.
func (m *pacedMachine) prepareFlushes(step func(flushed int) error) {
	for _, l := range m.all {
		l.onFlush = func(_ int64, all bool) error {
			m.flushes = append(m.flushes, all)
			return step(len(m.flushes) - 1)
		}
	}
	m.clock.Advance(defaultCheckpointAge)
}

func (m *pacedMachine) runCheckpoint(step func(flushed int)) {
	m.prepareFlushes(func(flushed int) error {
		step(flushed)
		return nil
	})
	check(m.t, m.Checkpoint(m.t.Context()))
}

// write tops a log's tail up to a size, and reports whether a round takes it.
func (m *pacedMachine) write(l *topicLog, size int, turn Turn) bool {
	l.text += strings.Repeat("r", max(size-len(l.text)+int(l.durable), 0))
	isPostponed := m.SyncOrPostpone([]Log{l}, turn) != nil
	if isPostponed == (l.durable == int64(len(l.text))) {
		m.t.Fatalf("postponed: %t, with %d of %d bytes durable", isPostponed, l.durable, len(l.text))
	}
	return !isPostponed
}

// flood returns how many tails the journal takes before it postpones the log.
func (m *pacedMachine) flood(l *topicLog, turn Turn) (taken int) {
	for m.write(l, pacedTail, turn) {
		taken++
	}
	return taken
}

func TestHeavyTopicAdvancesWithTheCheckpoint(t *testing.T) {
	m := newCrowdedMachine(t, defaultManyLogs)
	var reports []string
	m.o.OnSlowed = func(logs int, rate int64) { reports = append(reports, fmt.Sprint(logs, " ", rate/pacedTail)) }
	var taken []int
	var heavy, light, state *topicLog
	m.runCheckpoint(func(flushed int) {
		if flushed == 0 {
			heavy, light, state = m.addLog("heavy"), m.addLog("light"), m.addLog("")
			m.clock.Advance(time.Second)
		}
		if n := m.flood(heavy, FirstTry); n > 0 {
			taken = append(taken, n)
		}
		if !m.write(light, 10, FirstTry) || !m.write(state, 10, FirstTry) {
			t.Errorf("a small write waits after %d flushes", flushed)
		}
	})
	if len(taken) < 8 || taken[0] != leadToPostpone || slices.Max(taken[1:]) > 4 {
		t.Errorf("the heavy topic has advanced in steps of %v", taken)
	}
	if want := fmt.Sprint(defaultManyLogs, " ", m.w.active.used/pacedTail); !slices.Equal(reports, []string{want}) {
		t.Errorf("the reports are %q, want %q", reports, want)
	}
	if !m.flushes[0] || m.flushes[1] {
		t.Errorf("the flushes that include the other files are %v", m.flushes)
	}
	if !m.write(heavy, pacedTail, FirstTry) {
		t.Error("the heavy topic waits after the checkpoint")
	}
	m.cutPower()
	m.wantDurable(m.all...)
}

func TestRoomGoesToMarkersAndThenToThoseWhoHaveWaited(t *testing.T) {
	m := newCrowdedMachine(t, defaultManyLogs)
	m.runCheckpoint(func(flushed int) {
		if flushed > 0 {
			return
		}
		heavy, state := m.addLog("heavy"), m.addLog("")
		taken := []int{m.flood(heavy, FirstTry), m.flood(heavy, Retry)}
		heavy.hasMarker = true
		taken = append(taken, m.flood(heavy, FirstTry))
		if !slices.Equal(taken, []int{8, 1, 3}) {
			t.Errorf("new, waiting and marked tails have got %v", taken)
		}
		if !m.write(heavy, pacedTail, Now) || !m.write(state, pacedFile/4, FirstTry) || !m.write(state, 10, FirstTry) {
			t.Error("a log waits that must not")
		}
	})
}

func TestCrowdOfTopicsCannotFillTheJournal(t *testing.T) {
	m := newCrowdedMachine(t, defaultManyLogs)
	var crowd []*topicLog
	m.runCheckpoint(func(flushed int) {
		for len(crowd) < 100 {
			crowd = append(crowd, m.addLog(fmt.Sprint("topic-", len(crowd))))
		}
		for _, l := range crowd {
			m.write(l, 300, Retry) // fails if the journal declines it
		}
		if !m.write(m.addLog(fmt.Sprint("small-", flushed)), 10, FirstTry) {
			t.Errorf("a small write waits after %d flushes", flushed)
		}
	})
}

func TestNobodyWaitsWhileTheDiskKeepsUp(t *testing.T) {
	for name, c := range map[string]struct{ logs, bytesPerFlush int }{
		"a file for each checkpoint": {defaultManyLogs, pacedFile / defaultManyLogs},
		"few logs":                   {defaultManyLogs - 1, pacedFile * 5 / 4 / defaultManyLogs},
	} {
		m := newCrowdedMachine(t, c.logs)
		m.o.OnSlowed = func(int, int64) { t.Errorf("%s: a slowdown is reported", name) }
		var heavy *topicLog
		m.runCheckpoint(func(flushed int) {
			if flushed == 0 {
				heavy = m.addLog("heavy")
			}
			if !m.write(heavy, c.bytesPerFlush, FirstTry) {
				t.Errorf("%s: a write waits after %d flushes", name, flushed)
			}
		})
		if slices.Contains(m.flushes, false) {
			t.Errorf("%s: the checkpoint has left out files", name)
		}
	}
}

func TestCheckpointThatEndsEarlyLeavesNobodyWaiting(t *testing.T) {
	for _, refusal := range []error{nil, syscall.EMFILE} {
		m := newCrowdedMachine(t, defaultManyLogs)
		m.o.OnSlowed = func(int, int64) { t.Error("a rate is reported that no checkpoint has reached") }
		ctx, cancel := context.WithCancel(t.Context())
		var heavy *topicLog
		m.prepareFlushes(func(int) error {
			heavy = m.addLog("heavy")
			m.flood(heavy, Retry)
			cancel()
			return refusal
		})
		if m.Checkpoint(ctx) == nil || !m.write(heavy, pacedTail, FirstTry) {
			t.Errorf("after %v the checkpoint has succeeded, or the log still waits", refusal)
		}
	}
}

func TestShareLeavesToLargeTopicsWhatSmallOnesDoNotUse(t *testing.T) {
	for _, c := range []struct {
		sizes map[string]int64
		want  int64
	}{
		{nil, math.MaxInt64},
		{map[string]int64{"a": 40, "b": 59}, math.MaxInt64},
		{map[string]int64{"a": 500}, 100},
		{map[string]int64{"a": 500, "b": 10}, 90},
		{map[string]int64{"a": 500, "b": 60, "c": 10}, 45},
	} {
		if got := findShare(c.sizes, 100); got != c.want {
			t.Errorf("the share among %v is %d, want %d", c.sizes, got, c.want)
		}
	}
}
