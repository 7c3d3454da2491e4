package notice

import (
	"bytes"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"time"
)

type rig struct {
	now    time.Time
	log    bytes.Buffer
	board  *Board
	logger *slog.Logger
}

func newRig(level slog.Level) *rig {
	r := &rig{now: time.Unix(1_700_000_000, 0)}
	r.board = NewBoard(func() time.Time { return r.now })
	text := slog.NewTextHandler(&r.log, &slog.HandlerOptions{Level: level})
	r.logger = r.board.Attach(slog.New(text)).With("logger", "test")
	return r
}

func (r *rig) lines() int { return strings.Count(r.log.String(), "\n") }

func TestRepeatsAreCountedAndLoggedOnceAMinute(t *testing.T) {
	r := newRig(slog.LevelInfo)
	for i := range 3 {
		Report(r.logger, GroupFull, "g", "try", i, "cause", LogOnly("private"))
		r.now = r.now.Add(31 * time.Second)
	}
	if log := r.log.String(); r.lines() != 2 || !strings.Contains(log, "group=g try=2 cause=private times=3") {
		t.Errorf("log:\n%s", log)
	}
	want := []Notice{{GroupFull, "g", 3, 31_000, map[string]string{"try": "2"}}}
	if got := r.board.Notices(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	r.now = r.now.Add(keep)
	if got := r.board.Notices(); got != nil {
		t.Errorf("after a day: %v", got)
	}
}

func TestAFloodIsBoundedAndDisplacesNoOtherKind(t *testing.T) {
	r := newRig(slog.LevelInfo)
	Report(r.logger, TimestampRefused, "t")
	for i := range 5000 {
		Report(r.logger, GroupFull, fmt.Sprint(i, strings.Repeat("x", 2*maxTextBytes)))
	}
	got := r.board.Notices()
	if len(got) != fewSubjects+1 || r.lines() != lineBurst+1 || got[fewSubjects].Subject != "t" {
		t.Fatalf("%d notices, %d lines", len(got), r.lines())
	}
	if s := got[0].Subject; !strings.HasPrefix(s, "4999x") || len(s) > maxTextBytes+len(ellipsis) {
		t.Errorf("the newest subject is %q", s)
	}
}

func TestAClientCannotMakeALineLong(t *testing.T) {
	r, long := newRig(slog.LevelInfo), strings.Repeat("x", 1<<20)
	Report(r.logger, GroupProtocolMismatch, long, "protocols", long, "message", LogOnly(long))
	if n := r.log.Len(); n == 0 || n > 2*maxLogOnlyBytes {
		t.Errorf("the line has %d bytes", n)
	}
}

func TestDailyRestartsDoNotAddUp(t *testing.T) {
	r := newRig(slog.LevelInfo)
	for range 3 {
		r.now = r.now.Add(23 * time.Hour)
		for _, kind := range []Kind{GroupMemberFenced, GroupMemberFenced, ShareDeliveryLimit} {
			Report(r.logger, kind, "g")
		}
	}
	if got := r.board.Notices(); len(got) != 2 || got[0].Count != 2 || got[1].Count != 3 {
		t.Errorf("got %v", got)
	}
}

func TestTheLogLevelDoesNotHideNotices(t *testing.T) {
	r := newRig(slog.LevelError)
	Report(r.logger, GroupFull, "g")
	if r.lines() != 0 || len(r.board.Notices()) != 1 {
		t.Errorf("%d lines, notices %v", r.lines(), r.board.Notices())
	}
	if Forget(r.logger, GroupFull, "g"); r.board.Notices() != nil {
		t.Error("the notice was not forgotten")
	}
}

func TestOnlyLastingRebalancesCount(t *testing.T) {
	for gap, want := range map[time.Duration]int{100 * time.Millisecond: 0, 30 * time.Second: 1, 5 * time.Minute: 0} {
		r := newRig(slog.LevelInfo)
		for range 50 {
			Report(r.logger, GroupRebalancing, "g")
			r.now = r.now.Add(gap)
		}
		if got := len(r.board.Notices()); got != want || min(r.lines(), 1) != want {
			t.Errorf("every %v: %d notices and %d lines", gap, got, r.lines())
		}
	}
}

func TestRedact(t *testing.T) {
	sees := func(scope Scope, name string) bool { return strings.HasPrefix(name, string(scope)) }
	n := Notice{Kind: GroupOffsetsExpired, Subject: "group1", Details: map[string]string{
		"topic": "topic1", "topics": "topic1,secret", "resource_type": "GROUP", "resource": "topic1",
	}}
	if !n.Redact(sees) || !reflect.DeepEqual(n.Details, map[string]string{"topic": "topic1", "resource_type": "GROUP"}) {
		t.Errorf("details: %v", n.Details)
	}
	for _, subject := range []string{"topic1", "group" + ellipsis} {
		if n.Subject = subject; n.Redact(sees) {
			t.Errorf("%s is visible", subject)
		}
	}
}
