package dumplog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"weir/internal/ops/cli"
)

// What testdata/dumps expects is what Apache Kafka's tool printed about these files, which Apache Kafka wrote (but for the old
// formats, tiered storage and what is damaged). It is recorded by
//
//	go test -tags interop -run InteropDumps -rewrite ./internal/ops/tool/kafka/dumplog
func TestDumps(t *testing.T) {
	datadriven.RunTest(t, "testdata/dumps", func(t *testing.T, d *datadriven.TestData) string {
		var out, errs bytes.Buffer
		e := &cli.Env{Name: "kafka-dump-log", Stdout: &out, Stderr: &errs}
		code := cli.Main(t.Context(), e, Command(), strings.Fields(d.Input))
		return printed(t, ".", out.String(), errs.String(), code)
	})
}

var hints = regexp.MustCompile(`(?m)^hint: .*\n`)

// printed is what a tool that ran in dir said and how it ended. NUL stands in records, but not in a text file.
func printed(t *testing.T, dir, out, errs string, code int) string {
	t.Helper()
	here, err := filepath.Abs(dir)
	if err != nil {
		t.Fatal(err)
	}
	text := strings.ReplaceAll(out, "\x00", `\0`)
	if !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	text += strings.ReplaceAll(hints.ReplaceAllString(errs, ""), here, "DIR")
	if code != 0 {
		text += fmt.Sprintf("exit code %d\n", code)
	}
	return text
}

func TestObjectOfTieredStorage(t *testing.T) {
	segment, err := os.ReadFile("testdata/__remote_log_metadata-0/00000000000000000000.log")
	path := filepath.Join(t.TempDir(), "00000000000000000000-s-bNjt10QOOzsibv49lFrA.log")
	if err := errors.Join(err, os.WriteFile(path, segment, 0o600)); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	code := cli.Main(t.Context(), &cli.Env{Stdout: &out, Stderr: &out}, Command(), []string{"--files", path})
	if code != 0 || !strings.Contains(out.String(), "Log starting offset: 0\nbaseOffset: 0 ") {
		t.Errorf("exit code %d:\n%s", code, &out)
	}
}

func TestText(t *testing.T) {
	for in, want := range map[string]string{
		"é水": "é水", "\xff\xfe": "\uFFFD\uFFFD", "a\xe6\xb0b": "a\uFFFDb", "\xf0\x9f\x98": "\uFFFD", "\xf0\x80\x80": "\uFFFD\uFFFD\uFFFD",
		"\xed\xa0\x80": "\uFFFD", "\xc0\x80": "\uFFFD\uFFFD", "\xf4\x90": "\uFFFD\uFFFD",
	} {
		if got := text([]byte(in)); got != want {
			t.Errorf("%q: %q, want %q", in, got, want)
		}
	}
}

// After Ctrl-C there is what was read until then, and nothing about it.
func TestInterrupted(t *testing.T) {
	var out, errs bytes.Buffer
	ctx, stop := context.WithCancel(t.Context())
	stop()
	code := cli.Main(ctx, &cli.Env{Stdout: &out, Stderr: &errs}, Command(), []string{"--files", "testdata/plain-0/00000000000000000000.log"})
	if code != 130 || !strings.HasPrefix(out.String(), "Dumping ") || errs.Len() > 0 {
		t.Errorf("exit code %d\n%s%s", code, out.String(), errs.String())
	}
}
