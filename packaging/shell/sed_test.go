package main

import (
	"strings"
	"testing"
)

// test/root/packaging compares the commands' results with those of GNU's tools.
func FuzzEdit(f *testing.F) {
	f.Add(`s/\(a*\)[]b[:digit:]]\+$/\1&\//g`, "aab\n", false)
	f.Add(`/^(a|b)\/$/d`, "b/", true)
	f.Add(`s|*^|\`, "", false)
	f.Fuzz(func(t *testing.T, script, line string, extended bool) {
		e, err := parseEdit(script, extended)
		if err != nil {
			return
		}
		if got := applyEdits([]edit{e}, line); got != line && !e.pattern.MatchString(strings.TrimSuffix(line, "\n")) {
			t.Errorf("%q changes %q to %q without a match", script, line, got)
		}
	})
}

// At this size, parsing that takes quadratic time does not end within the test's timeout.
func TestLongScripts(t *testing.T) {
	long := strings.Repeat("b", 1<<20)
	if e, err := parseEdit("s/a/"+long+"/", false); err != nil || applyEdits([]edit{e}, "a") != long {
		t.Errorf("a long replacement: %v", err)
	}
	if _, err := parseEdit("s/"+strings.Repeat("[", 1<<18)+"/b/", false); err == nil {
		t.Error("an open bracket is accepted")
	}
}
