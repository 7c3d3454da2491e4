package main

import (
	"io"
	"strings"
	"testing"
)

func TestToShortCommand(t *testing.T) {
	for line, want := range map[string]string{
		"topics list": "topic list", "topics describe orders -b h:1": "topic describe orders -b h:1", "consumer-groups list": "group list",
		"topics --list": "", "topics list --list": "", "topics delete --describe --topic t": "", "topics create -create -topic t": "",
		"groups list -list": "", "topics orders": "", "topics": "",
	} {
		if want == "" {
			want = line
		}
		if got := strings.Join(toShortCommand(strings.Fields(line)), " "); got != want {
			t.Errorf("%s became %s, want %s", line, got, want)
		}
	}
}

// None of these lines gets as far as connecting.
func TestShortCommandsRefuseBadLines(t *testing.T) {
	for line, want := range map[string]string{
		"consume":                          "an argument is missing",
		"consume t --offset -5":            "--last",
		"consume t --since 1h --until 2h":  "earlier than",
		"consume t --since 2026":           "not a time",
		"consume t -g g --last 5":          "weir group seek",
		"consume t --group=":               "--group is empty",
		"consume t -o yaml":                "json, text",
		"consume t -l five":                "flag: must be an integer",
		"consume --topic t":                "the topic needs no flag: weir consume TOPIC",
		"produce t two words":              "needs quotes",
		"produce t --tombstone":            "needs --key",
		"produce t v -H a:b":               "name=value",
		"topic --list":                     "weir topics takes",
		"topic trim t":                     "either --before or --offset",
		"topic empty t --partitions=":      "invalid argument",
		"topic delete t –dry-run":          "typographic dash",
		"topic create t -p 0":              "1 or more",
		"group seek g":                     "exactly one position",
		"group seek g start --shift 1":     "exactly one position",
		"cluster inof":                     `unknown command "inof"`,
		"cluster set a.b=1 --broker minus": "invalid argument",
	} {
		root := rootCommand()
		root.SetOut(io.Discard)
		root.SetArgs(strings.Fields(line))
		if err := root.Execute(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
}
