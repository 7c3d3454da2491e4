package main

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func wantLines(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestReport(t *testing.T) {
	kafka := facts{"api A": "1", "api A v0": "", "api A v1": "", "api A v1 request": "", "api AB": "2", "key k": "INT", "key same": "x"}
	weir := facts{"api A": "1", "api A v0": "", "key k": "LONG", "key same": "x", "key weir.a": "", "key old": ""}
	page := "`missing api AB` in text\n| `extra key weir.*`, `missing key gone` | because of `extra key old` |\n"
	wantLines(t, report(compare(kafka, weir), intended(page)),
		"missing api A v1", "missing api AB: 2", "extra key old", `changed key k: Kafka has "INT", Weir has "LONG"`,
		"listed as intended, but not found: missing key gone")
	wantLines(t, report(compare(kafka, kafka), nil))
}

func TestThePageListsDifferences(t *testing.T) {
	page, err := os.ReadFile("../../../" + differences)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Contains(intended(string(page)), "extra broker-key weir.*") {
		t.Errorf("found only %q", intended(string(page)))
	}
}

// invented is a release in which real messages have changed.
const invented = `error 1	OFFSET_OUT_OF_RANGE
error 999	NEW
topic-key retention.ms	LONG default=1 valid=[-1,...] dynamic=true internal=false
feature group.version 9	needs={}
schema	{"name":"AllocateProducerIdsResponse","type":"response","apiKey":67,"validVersions":"0-2","flexibleVersions":"0+","fields":[` +
	`{"name":"Changed","type":"int8","versions":"0+"}]}
schema	{"name":"AllocateProducerIdsRequest","type":"request","apiKey":67,"listeners":["controller"],"validVersions":"0-2",` +
	`"latestVersionUnstable":true,"flexibleVersions":"0+","fields":[{"name":"A","type":"int32","versions":"0+"},` +
	`{"name":"B","type":"int64","versions":"0+"},{"name":"New","type":"string","versions":"0+","taggedVersions":"0+","tag":0}]}
schema	{"name":"TopicRecord","type":"metadata","apiKey":2,"validVersions":"0-1","flexibleVersions":"0+","fields":[` +
	`{"name":"Name","type":"string","versions":"0+"},{"name":"TopicId","type":"uuid","versions":"0+"},` +
	`{"name":"Owners","type":"[]Owner","versions":"0+","taggedVersions":"0+","tag":"3"}],` +
	`"commonStructs":[{"name":"Owner","fields":[{"name":"Id","type":"int32","versions":"0+"}]}]}
end	
`

func TestChangesOfAReleaseAreFound(t *testing.T) {
	kafka, err := parseRelease(invented)
	if err != nil {
		t.Fatal(err)
	}
	weir, err := weirFacts(kafka)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, d := range compare(kafka.facts, weir) {
		if !strings.HasPrefix(d.name, "extra ") {
			names = append(names, d.name)
		}
	}
	wantLines(t, names,
		"missing api AllocateProducerIds v0 request New", "missing api AllocateProducerIds v0 response", "missing api AllocateProducerIds v1",
		"missing error 999", "missing feature group.version 9", "missing record TopicRecord v0 owners", "missing record TopicRecord v1",
		"changed topic-key retention.ms")
}

func TestUnusableDescriptionsAreRefused(t *testing.T) {
	for want, text := range map[string]string{
		"incomplete":      strings.TrimSuffix(invented, "end\t\n"),
		"unknown type":    strings.Replace(invented, "uuid", "int128", 1),
		"contains itself": strings.Replace(invented, `"Id","type":"int32"`, `"Id","type":"Owner"`, 1),
		"invalid syntax":  strings.Replace(invented, "0-1", "0..1", 1),
	} {
		if _, err := parseRelease(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want an error with %q", err, want)
		}
	}
}

func TestToolsAreComparedWithoutRunningUnknownOnes(t *testing.T) {
	theirs := map[string]facts{
		"A":    {"tool A --help": "", "tool A --old": "", "tool A --new": "", "tool A up": "", "tool A down": ""},
		"A up": {"tool A up --help": "", "tool A up --force": ""},
		"B":    {"tool B --help": ""},
	}
	ours := map[string]string{"A": "--old --own", "A up": "", "A down": "invalid choice", "B": "", "C": "Could not find or load main class C"}
	kafka, weir := facts{"tool A": "", "tool B": "", "tool C": ""}, facts{}
	var asked []string
	err := addTools(kafka, weir, func(tools []string) (*release, error) {
		asked = append(asked, tools[0]) // each tool ends the JVM
		return &release{facts: theirs[tools[0]]}, nil
	}, func(words []string) (string, error) { return ours[strings.Join(words, " ")], nil })
	if err != nil {
		t.Fatal(err)
	}
	wantLines(t, asked, "A", "A up", "B")
	wantLines(t, report(compare(kafka, weir), nil), "missing tool A --new", "missing tool A down", "missing tool A up --force", "missing tool C")
}
