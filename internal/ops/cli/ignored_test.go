package cli

import (
	"errors"
	"io"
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
		"orders":                               "did you mean --topic orders?",
		"topic":                                "did you mean --topic?",
		"--topic a\uff0cb":                     "--topic has a full-width character (U+FF0C)",
		"--topic a b\u200b":                    "it has an invisible character (U+200B)",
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

func TestMissedFlagStopsAChange(t *testing.T) {
	options := []Option{{Name: "delete"}, {Name: "dry-run"}, {Name: "group", Arg: "name", Many: true}}
	for line, want := range map[string]string{
		"a|\u2013dry-run":          "a typographic dash (U+2013); did you mean --dry-run?",
		"a|\u2014\u2014dry-run":    "U+2014",
		"a|\uff0d\uff0ddry-run":    "a full-width character (U+FF0D)",
		"a|\u201c--dry-run\u201d":  "a typographic quote (U+201C)",
		"a|\u00a0--dry-run":        "a non-ASCII space (U+00A0)",
		"a|\u200b--dry-run":        "an invisible character (U+200B)",
		"a\u3000--dry-run":         "(U+3000) joins --dry-run",
		"a| --dry-run":             "did you mean --dry-run?",
		"a|--|--dry-run":           "did you mean --dry-run?",
		"a|\u2013|dry-run":         "did you mean --dry-run?",
		"a|\u2013zookeeper|z:2181": "type the flag again",
		"password=a|\u2013hunter2": "type the flag again",

		"a|b":                       "",
		"my|group":                  "",
		"a \u2013 b\u00a0c":         "",
		"a|--dry-run|\u2013group|b": "",
	} {
		for _, action := range []string{"--delete", "--group=read"} {
			var stderr strings.Builder
			j := &Jopt{Options: options, Changes: []string{"delete"}}
			_, err := j.Parse(&Env{Stderr: &stderr}, strings.Split(action+"|--group|"+line, "|"))
			refusal, refused := errors.AsType[*Failure](err)
			switch {
			case refused != (want != "" && action == "--delete"):
				t.Errorf("%s %q: %v", action, line, err)
			case refused && (!strings.Contains(refusal.Hint, want) || strings.Contains(refusal.Hint, "hunter2")):
				t.Errorf("%q: hint %q", line, refusal.Hint)
			case !refused && want != "" && stderr.Len() == 0:
				t.Errorf("%q: no hint", line)
			}
		}
	}
}

func FuzzPastedWords(f *testing.F) {
	f.Add("a\u00a0\u2013dry-run", "\u201c--x")
	f.Fuzz(func(t *testing.T, value, stray string) {
		j := &Jopt{Options: []Option{{Name: "dry-run"}, {Name: "topic", Arg: "name"}}, AlwaysChanges: true}
		if _, err := j.Parse(&Env{Stderr: io.Discard}, []string{"--topic", value, "--", stray, "\u2013dry-run"}); err == nil {
			t.Errorf("%q, %q: the change goes ahead", value, stray)
		}
	})
}
