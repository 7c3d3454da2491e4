package main

import (
	"os"
	"os/exec"
	"runtime/debug"
	"strings"
	"testing"
)

func TestOneReleaseNumberEverywhere(t *testing.T) {
	for _, c := range []struct{ file, prefix string }{
		{"packaging/helm/weir/Chart.yaml", "version: "},
		{"packaging/helm/weir/Chart.yaml", "appVersion: "},
		{"CHANGELOG.md", "## "},
	} {
		text, err := os.ReadFile("../../" + c.file)
		if err != nil {
			t.Fatal(err)
		}
		_, rest, _ := strings.Cut(string(text), "\n"+c.prefix)
		got, _, _ := strings.Cut(rest, "\n")
		if got != weirRelease {
			t.Errorf("%s has %q, but the release is %s", c.file, c.prefix+got, weirRelease)
		}
	}
	packaged, err := exec.Command("sh", "../../packaging/version").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, got := range []string{buildVersion(), strings.TrimSpace(string(packaged))} {
		if !strings.HasPrefix(got+".", weirRelease+".") {
			t.Errorf("the version %s is not one of release %s", got, weirRelease)
		}
	}
}

func TestPlainBuildNamesItsCommit(t *testing.T) {
	revision := debug.BuildSetting{Key: "vcs.revision", Value: "0123abcdef"}
	committed := debug.BuildSetting{Key: "vcs.time", Value: "2030-01-02T03:04:05Z"}
	for want, settings := range map[string][]debug.BuildSetting{
		"":                               nil,
		".20300102030405.g0123abc":       {revision, committed, {Key: "vcs.modified", Value: "false"}},
		".20300102030405.g0123abc.dirty": {revision, committed, {Key: "vcs.modified", Value: "true"}},
	} {
		if got := formatCommit(settings); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
