package shell

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/datadriven"

	"weir/internal/ops/cli"
)

const log = "testdata/00000000000000000000.log"

// testdata/tree is what Apache Kafka's shell prints about the same log. That log has a record of each kind.
func TestTree(t *testing.T) {
	want, err := os.ReadFile("testdata/tree")
	if err != nil {
		t.Fatal(err)
	}
	// Unlike Kafka's shell, this one hides SCRAM credentials.
	want = bytes.ReplaceAll(want, []byte("salt=01c8, storedKey=03, serverKey=0405"), []byte("salt=[hidden], storedKey=[hidden], serverKey=[hidden]"))
	var out bytes.Buffer
	e := &cli.Env{Name: "kafka-metadata-shell", Stdout: &out, Stderr: &out}
	if code := cli.Main(t.Context(), e, Command(), []string{"--snapshot", log, "tree", "image"}); code != 0 || out.String() != string(want) {
		t.Errorf("exit code %d\n%s", code, out.String())
	}
}

// One dialogue in a terminal of 100 columns. But for help and man, Apache Kafka's shell answers the same.
func TestSession(t *testing.T) {
	img, err := load(log)
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	s := &session{root: build(img, "4.3.1", "abc"), out: &out, width: 100, talk: true}
	datadriven.RunTest(t, "testdata/session", func(t *testing.T, d *datadriven.TestData) string {
		out.Reset()
		for line := range strings.Lines(d.Input) {
			s.line(strings.TrimSuffix(line, "\n"))
		}
		return out.String()
	})
}

func TestComplete(t *testing.T) {
	img, err := load(log)
	if err != nil {
		t.Fatal(err)
	}
	s := &session{root: build(img, "4.3.1", "abc"), talk: true}
	for line, want := range map[string]string{
		"tr": "tree ", "c": "c", "ls im": "ls image/", "ls image/topics/byName/al": "ls image/topics/byName/alpha/", "cat /local/v": "cat /local/version ",
		"ls image/cl": "ls image/cl", "ls image/s": "ls image/scram/", "ls nope": "ls nope", "ls image/p": "ls image/pro",
	} {
		if got, _ := s.complete(line); got != want {
			t.Errorf("%q becomes %q, want %q", line, got, want)
		}
	}
}

// A log directory stands for its newest snapshot and what the log has behind it.
func TestFolder(t *testing.T) {
	dir := t.TempDir()
	meta := filepath.Join(dir, "__cluster_metadata-0")
	if err := os.Mkdir(meta, 0o755); err != nil {
		t.Fatal(err)
	}
	if _, err := load(dir); err == nil {
		t.Error("an empty folder was taken for a log")
	}
	data, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"00000000000000000000.log", "00000000000000000010-0000000001.checkpoint", "00000000000000000043-0000000003.checkpoint", "00000000000000000043.log"} {
		content := data
		if name == "00000000000000000043.log" {
			content = nil
		}
		if err := os.WriteFile(filepath.Join(meta, name), content, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	files, err := inFolder(dir)
	if err != nil || len(files) != 2 || filepath.Base(files[0]) != "00000000000000000043-0000000003.checkpoint" || filepath.Base(files[1]) != "00000000000000000043.log" {
		t.Errorf("%v, %v", files, err)
	}
	img, err := load(dir)
	if err != nil || img.Offset != 42 || img.NumTopics() != 3 {
		t.Errorf("%+v, %v", img, err)
	}
}

func TestTruncated(t *testing.T) {
	data, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	for names, ok := range map[string]bool{"0.log": true, "0.log 9.log": false, "9-1.checkpoint": false} {
		dir := t.TempDir()
		for _, name := range strings.Fields(names) {
			if err := os.WriteFile(filepath.Join(dir, name), data[:len(data)-1], 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := load(dir); (err == nil) != ok {
			t.Errorf("%s: %v", names, err)
		}
	}
}

func TestInterruptedWhileReading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, w := io.Pipe()
		defer w.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := run(ctx, &cli.Env{Stdin: in}, []string{"--snapshot", log}); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
	})
}

func TestSnapshotWithoutFooter(t *testing.T) {
	data, err := os.ReadFile("../../../../node/metadata/metalog/testdata/apache-4.3.1-bootstrap.checkpoint")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "bootstrap.checkpoint")
	for n := range len(data) + 1 {
		if err := os.WriteFile(file, data[:n], 0o644); err != nil {
			t.Fatal(err)
		}
		if _, err := load(file); (err == nil) != (n == len(data)) {
			t.Errorf("%d of %d bytes: %v", n, len(data), err)
		}
	}
}
