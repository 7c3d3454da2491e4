package cli

import (
	"strings"
	"testing"
)

func TestIgnoredWordsAreNamed(t *testing.T) {
	j := &Jopt{Options: []Option{{Name: "topic", Arg: "name"}, {Name: "replication-factor", Arg: "n"}}}
	for line, want := range map[string]string{
		"--topic a":                            "",
		"--topic a b":                          "ignored: b;",
		"--topic a \u2013replication-factor 3": "did you mean --replication-factor?",
		"--topic \u201ca\u201d":                "--topic has a typographic quote",
		"--topic password=a hunter2":           "not shown",
	} {
		var stderr strings.Builder
		_, err := j.Parse(&Env{Stderr: &stderr}, strings.Fields(line))
		got := stderr.String()
		if err != nil || !strings.Contains(got, want) || (got == "") != (want == "") || strings.Contains(got, "hunter2") {
			t.Errorf("%s: %q, %v", line, got, err)
		}
	}
}
