package accesslog

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/security/principal"
)

func newAccessLog(out io.Writer) (*Log, *clock.Manual) {
	now := clock.NewManual(time.Unix(1e9, 0))
	l := New(slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: slog.LevelError})), now)
	l.SetEnabled(true)
	return l, now
}

func makeUse(topic int) Use { return Use{Topic: uuid.UUID{1, byte(topic), byte(topic >> 8)}} }

func read(l *Log, uses *Uses, topic int) {
	if use := makeUse(topic); l.NeedsLine(uses, use) {
		l.RecordUse(uses, use, Client{Principal: principal.User("ana"), ID: "app"}, "orders", "")
	}
}

func wantCount(t *testing.T, lines *strings.Builder, part string, want int) {
	t.Helper()
	if got := strings.Count(lines.String(), part); got != want {
		t.Errorf("%q occurs %d times, want %d, in %.500s", part, got, want, lines)
	}
}

func TestOnlyAFirstUseAllocates(t *testing.T) {
	for enabled, want := range map[bool]int{false: 0, true: 2} {
		lines, uses := new(strings.Builder), new(Uses)
		l, _ := newAccessLog(lines)
		l.SetEnabled(enabled)
		allocations := testing.AllocsPerRun(10, func() { read(l, uses, 1); read(l, uses, 2) })
		if allocations != 0 || len(uses.retryMs) != want {
			t.Errorf("enabled %t: %v allocations, %d topics", enabled, allocations, len(uses.retryMs))
		}
		l.Flush(t.Context())
		wantCount(t, lines, "\n", want)
	}
}

func TestTurningItOnAgainRecordsOpenConnections(t *testing.T) {
	l, _ := newAccessLog(io.Discard)
	uses := new(Uses)
	for _, on := range []bool{true, true, false, true, true} {
		l.SetEnabled(on)
		read(l, uses, 1)
	}
	if len(l.queue) != 2 {
		t.Errorf("%d lines, want 2", len(l.queue))
	}
}

func TestFloodIsReportedAndHidesNobodyElse(t *testing.T) {
	lines, uses := new(strings.Builder), new(Uses)
	l, now := newAccessLog(lines)
	for range commonBurst + shareBurst + 6 {
		l.RecordLogin(Client{Principal: principal.User("ana")}, Login{})
	}
	read(l, uses, 1)
	read(l, uses, 1)
	l.RecordLogin(Client{Principal: principal.User("bo")}, Login{})
	l.Flush(t.Context())
	wantCount(t, lines, "User:ana", commonBurst+shareBurst)
	wantCount(t, lines, "User:bo", 1)
	wantCount(t, lines, "dropped_lines=7\n", 1)

	lines.Reset()
	for range 3 {
		now.Advance(retryInterval)
		read(l, uses, 1)
	}
	l.Flush(t.Context())
	wantCount(t, lines, "action=read", 1)
	wantCount(t, lines, droppedMessage, 0)
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

func TestStalledOutputBlocksNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines, resume := new(strings.Builder), make(chan struct{})
		l, now := newAccessLog(writerFunc(func(p []byte) (int, error) {
			<-resume
			return lines.Write(p)
		}))
		go l.Run(t.Context())
		l.RecordLogin(Client{}, Login{})
		synctest.Wait()
		for range maxQueuedLines + 3 {
			now.Advance(time.Second)
			l.RecordLogin(Client{}, Login{})
		}
		close(resume)
		synctest.Wait()
		wantCount(t, lines, "action=login", 1+maxQueuedLines)
		wantCount(t, lines, "dropped_lines=3\n", 1)
	})
}

func TestFailedWriteCountsAsDropped(t *testing.T) {
	l, _ := newAccessLog(writerFunc(func([]byte) (int, error) { return 0, io.ErrShortWrite }))
	l.RecordLogin(Client{}, Login{})
	l.Flush(t.Context())
	l.Flush(t.Context())
	if l.Dropped() != 1 {
		t.Errorf("%d dropped lines", l.Dropped())
	}
}

func TestMemoryOfAConnectionIsBounded(t *testing.T) {
	l, now := newAccessLog(io.Discard)
	uses := new(Uses)
	for topic := range 2*maxUses + 1 {
		now.Advance(2 * time.Second / commonPerSecond)
		read(l, uses, topic)
		l.Flush(t.Context())
	}
	if len(uses.retryMs) != maxUses || l.Dropped() != 1 {
		t.Errorf("%d topics, %d dropped lines", len(uses.retryMs), l.Dropped())
	}
	now.Advance(forgetInterval)
	read(l, uses, 2*maxUses)
	if len(l.queue) != 1 {
		t.Error("the topic beyond the limit never gets its line")
	}
}

func TestAccessTextIsEscapedAndBounded(t *testing.T) {
	lines := new(strings.Builder)
	l := New(slog.New(slog.NewJSONHandler(lines, nil)), clock.System{})
	text := strings.Repeat("a\n\u202e\u009b\xff", 5000)
	l.RecordUse(new(Uses), makeUse(1), Client{Principal: principal.User(text), ID: text}, "t", text)
	l.Flush(t.Context())
	wantCount(t, lines, "\n", 1)
	if got := lines.String(); len(got) > 10*maxTextBytes || strings.ContainsAny(got, "\u202e\u009b") {
		t.Errorf("%d bytes: %q", len(got), got)
	}
}

// BenchmarkKnownTopic measures all that the recording adds to a request for each of its topics.
func BenchmarkKnownTopic(b *testing.B) {
	for _, topics := range []int{1, 1024} {
		b.Run(fmt.Sprint("topics=", topics), func(b *testing.B) {
			l, _ := newAccessLog(io.Discard)
			uses := new(Uses)
			for i := 0; b.Loop(); i++ {
				read(l, uses, i&(topics-1))
			}
		})
	}
}

// BenchmarkAccessLine measures a first use, with its write to a file.
func BenchmarkAccessLine(b *testing.B) {
	file, err := os.Create(filepath.Join(b.TempDir(), "log"))
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()
	l, now := newAccessLog(file)
	for b.Loop() {
		now.Advance(time.Second)
		read(l, new(Uses), 1)
		l.Flush(b.Context())
	}
}
