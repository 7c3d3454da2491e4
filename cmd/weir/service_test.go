package main

import (
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"syscall"
	"testing"

	"weir/internal/common/base/escape"
	"weir/internal/common/config"
)

func TestJournaldPriorities(t *testing.T) {
	var out strings.Builder
	journald := journaldWriter{to: &out}
	options := &slog.HandlerOptions{Level: slog.LevelDebug}
	priorities := map[slog.Level]string{
		slog.LevelDebug: "<7>", slog.LevelInfo: "<6>", slog.LevelWarn: "<4>", slog.LevelError: "<3>",
	}
	for _, handler := range []slog.Handler{
		slog.NewTextHandler(journald, options), slog.NewJSONHandler(escape.JSONWriter{To: journald}, options),
	} {
		for level, want := range priorities {
			out.Reset()
			slog.New(handler).Log(t.Context(), level, "a\n\u009b level=ERROR")
			if got := out.String(); !strings.HasPrefix(got, want) || strings.Count(got, "<") != 1 {
				t.Errorf("%s: %q", level, got)
			}
		}
	}
	out.Reset()
	_, err := fmt.Fprintln(journald, "weir: failed\nhint: retry")
	if err != nil || out.String() != "<3>weir: failed\n<3>hint: retry\n" {
		t.Errorf("got %q, %v", out.String(), err)
	}
}

func TestOnlyJournaldGetsPriorities(t *testing.T) {
	var stat syscall.Stat_t
	if err := syscall.Fstat(syscall.Stderr, &stat); err != nil {
		t.Fatal(err)
	}
	for stream, want := range map[string]bool{"": false, "0:0": false, fmt.Sprint(stat.Dev, ":", stat.Ino): true} {
		t.Setenv("JOURNAL_STREAM", stream)
		if _, got := logOutput().(journaldWriter); got != want {
			t.Errorf("JOURNAL_STREAM=%s: priorities: %t", stream, got)
		}
	}
}

func TestFormatAdviceNamesTheUserOfAService(t *testing.T) {
	t.Setenv("INVOCATION_ID", "1")
	for socket, want := range map[string]int{"": 0, "notify": 2} {
		t.Setenv("NOTIFY_SOCKET", socket)
		got := formatAdvice(&config.Node{Controller: true}, "file")
		if strings.Count(got, "sudo -u "+lookUpUser(os.Geteuid())+" weir storage format") != want {
			t.Errorf("NOTIFY_SOCKET=%s: %s", socket, got)
		}
	}
}

func TestOwnerAdviceIsOnlyForLogDirectoriesOfOthers(t *testing.T) {
	dir, owner := t.TempDir(), os.Geteuid()
	for _, c := range []struct {
		path string
		uid  int
		want bool
	}{{dir + "/.lock", owner + 1, true}, {dir + "/.lock", owner, false}, {dir + ".jks", owner + 1, false}} {
		denied := &fs.PathError{Op: "open", Path: c.path, Err: syscall.EACCES}
		got := adviseOnOwner(denied, &config.Node{MetadataDir: dir, LogDirs: []string{dir, dir + "2"}}, c.uid).Error()
		if strings.HasSuffix(got, "sudo chown -RH "+lookUpUser(c.uid)+" "+dir+" "+dir+"2") != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
