package demo

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// failingDemo returns the options of a demo whose nodes can be formatted, but exit when they start.
func failingDemo(t *testing.T) Options {
	t.Helper()
	exe := filepath.Join(t.TempDir(), "node")
	script := "#!/bin/sh\n[ \"$1\" = storage ] || { echo starting; echo 'the cause'; exit 1; }\n"
	if err := os.WriteFile(exe, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	return Options{Exe: exe, Dir: filepath.Join(t.TempDir(), "new"), Nodes: 3, Out: io.Discard, Console: "127.0.0.1:0"}
}

func wantFailure(t *testing.T, o Options, want string) {
	t.Helper()
	if err := Run(t.Context(), o); err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("got %v, want %q", err, want)
	}
}

func TestStartNamesWhyANodeExited(t *testing.T) {
	wantFailure(t, failingDemo(t), `has exited: "the cause"`)
}

func TestRefusedDemoChangesNoSettings(t *testing.T) {
	o := failingDemo(t)
	wantFailure(t, o, "has exited")
	read := func() string {
		text, err := os.ReadFile(filepath.Join(o.Dir, "node-1", settingsFile))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	before := read()
	for _, nodes := range []int{1, 5} {
		other := o
		other.Nodes = nodes
		wantFailure(t, other, "a demo with --nodes 3")
	}
	running, err := claimDir(o.Dir, o.Nodes)
	if err != nil {
		t.Fatal(err)
	}
	wantFailure(t, o, "another demo is running")
	if after := read(); after != before {
		t.Errorf("the settings changed from\n%s\nto\n%s", before, after)
	}
	if err := running.Close(); err != nil {
		t.Fatal(err)
	}
	wantFailure(t, o, "has exited")
}

func TestEditedSettingsDoNotHideTheNumberOfNodes(t *testing.T) {
	o := failingDemo(t)
	wantFailure(t, o, "has exited")
	o.Nodes = 1
	for text, want := range map[string]string{
		"controller.quorum.voters = 1@a:1,\\\n  2@a:2,3@a:3\n": "a demo with --nodes 3",
		"node.id=1\n": "lacks controller.quorum.voters",
	} {
		if err := os.WriteFile(filepath.Join(o.Dir, "node-1", settingsFile), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		wantFailure(t, o, want)
	}
}
