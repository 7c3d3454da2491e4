package manifest

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

const sample = `x-usual: &usual {partitions: 6, replicas: 3}
topics:
  007: {<<: *usual, partitions: 2, config: {retention.ms: 7d}}
  no:
users:
  zoë: {password: {env: PASSWORD}}
acls:
  - {principal: "User:zoë", topicPrefix: 1e3, allow: [Read, describe_configs]}
quotas:
  - {user: <default>, producer_byte_rate: 1MiB}
`

const strimziHead = "apiVersion: kafka.strimzi.io/v1\nmetadata: {name: app}\n"

const strimziSample = strimziHead + `kind: KafkaUser
spec:
  authentication: {type: tls}
  quotas: {producerByteRate: 1024}
  authorization:
    type: simple
    acls:
      - {resource: {type: topic, name: a, patternType: prefix}, operations: [Read, Write]}
      - {resource: {type: cluster}, operation: IdempotentWrite, type: deny, host: 10.0.0.1}
---
kind: List
items:
  - {apiVersion: kafka.strimzi.io/v1, kind: KafkaTopic, metadata: {name: a}, spec: {topicName: A_1, partitions: 2}}
  - {apiVersion: kafka.strimzi.io/v1, kind: KafkaTopic, metadata: {name: b, annotations: {strimzi.io/managed: "false"}}}
  - {apiVersion: v1, kind: Secret}
`

func mustParse(t *testing.T, text string) *Spec {
	t.Helper()
	spec, err := Parse(File{Name: "f", Data: []byte(text)})
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return spec
}

func checkChanges(t *testing.T, p *Plan, want ...string) {
	t.Helper()
	var got []string
	for _, c := range p.Changes {
		got = append(got, fmt.Sprintf("%s %s: %s", c.Action, c.Name, c.Detail))
	}
	if !slices.Equal(got, want) {
		t.Errorf("changes:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestNamesStayAsWritten(t *testing.T) {
	checkChanges(t, NewPlan(mustParse(t, sample), &State{}, false),
		"add 007: partitions=2 replicas=3 retention.ms=7d",
		"add no: the brokers' defaults",
		`add user "<default>": producer_byte_rate=1MiB`,
		"add User:zoë: allow read on topicPrefix 1e3",
		"add User:zoë: allow describe-configs on topicPrefix 1e3")
}

func TestStrimzi(t *testing.T) {
	spec := mustParse(t, "%YAML 1.2\n---\n"+strimziSample)
	checkChanges(t, NewPlan(spec, &State{}, false),
		"add A_1: partitions=2",
		`add user "CN=app": producer_byte_rate=1KiB`,
		"add User:CN=app: allow read on topicPrefix a",
		"add User:CN=app: allow write on topicPrefix a",
		"add User:CN=app: deny idempotent-write on cluster from 10.0.0.1")
	for _, want := range []string{"f:7: no certificate", `skipped KafkaTopic "b"`, `skipped a "Secret"`} {
		if !strings.Contains(fmt.Sprint(spec.Warnings), want) {
			t.Errorf("%q is not among %q", want, spec.Warnings)
		}
	}
}

func TestSettingValues(t *testing.T) {
	const refused = ""
	for line, want := range map[string]string{
		"retention.ms: 7d": "604800000", "retention.ms: 1e3": "1000", "retention.ms: 6.048e+08": "604800000",
		"retention.ms: -1": "-1", `retention.ms: "010"`: "10", "flush.ms: 9223372036854775807": "9223372036854775807",
		"preallocate: no": "false", "preallocate: On": "true", "min.cleanable.dirty.ratio: .50": "0.5",
		"cleanup.policy: [compact, delete]": "compact,delete", "message.format.version: 3.0": "3.0",
		"retention.ms: 007": refused, "retention.ms: 1.000": refused, "retention.ms: 1,000": "1000",
		"retention.ms: 1,5": refused, "retention.ms: 0x10": refused, "retention.ms: 1:30": refused,
		"retention.ms: 1M": refused,
		"retention.ms: no": refused, "retention.ms:": refused, "retention.ms: 1e99": refused,
		"retention.ms: 1e-1": refused, "preallocate: 1": refused, "min.cleanable.dirty.ratio: NaN": refused,
	} {
		got := refused
		spec, err := Parse(File{Name: "f", Data: []byte("topics:\n t:\n  config:\n   " + line)})
		if err == nil {
			key, _, _ := strings.Cut(line, ":")
			got = spec.Topics["t"].Config[key].Value
		}
		if got != want || (err != nil) != (want == refused) {
			t.Errorf("%s gives %q, %v; want %q", line, got, err, want)
		}
	}
}

func TestErrors(t *testing.T) {
	bomb := "x-0: &a0 [a]\n"
	for i := range 30 {
		bomb += fmt.Sprintf("x-%[1]d: &a%[1]d [*a%[2]d, *a%[2]d, *a%[2]d]\n", i+1, i)
	}
	for _, c := range [][2]string{
		{"topics:\n a:\n  partitons: 1", `f:3: unknown key "partitons"; did you mean partitions?`},
		{"topics: {a: {replicationFactor: 1}}", "did you mean replicas?"},
		{"topics: {a: {retention.ms: 1}}", "belong under config"},
		{"topics: {a: {config: {retension.ms: 1}}}", "did you mean retention.ms?"},
		{"topics:\n a:\n a:", `f:3: "a" is already given in line 2`},
		{"topics: {a: {}}\n---\ntopics: {a: {}}", `f:3: topic "a" is already declared at f:1`},
		{"topics:\n\ta:", "not with tabs"},
		{"```yaml\ntopics:\n```", "Markdown"},
		{"topics:\u00a0\n a:", "no-break spaces"},
		{`{"users": {"a\/b": {}}}`, "the character itself"},
		{"# nothing", "declare no topics"},
		{"\n# \xe9", "f:2: the line is not valid UTF-8"},
		{"acls: [{principal: bob, topic: a, allow: read}]", `did you mean "User:bob"?`},
		{"acls: [{principal: User:b, topic: a, allow: any}]", `cannot be "any"`},
		{"acls: [{principal: User:b, topic: a, allow: produce}]", "did you mean WRITE?"},
		{"acls: [{principal: User:b, topic: a, allow: read, host: }]", "host has no value"},
		{"acls: [{principal: User:b, cluster: false, allow: all}]", `cannot be "false"`},
		{"acls: [{principal: User:b, topic: “a”, deny: all}]", "plain quotes"},
		{"acls: [{principal: User:b, topic: a, group: a, allow: all}]", "exactly one resource"},
		{"users: {a: {password: hunter2}}", "never the password"},
		{"users: {a: {password: {hunter2}}}", "never the password"},
		{"users: {a: {password:hunter2}}", "unknown key"},
		{"users: {a: {password: x,hunter2}}", "unknown key"},
		{"users: {a:hunter2}", "put it in quotes"},
		{"topics: {a: {state: absent}}", "weir topic delete"},
		{"topics: {a: {config: {retention.bytes: 1.000MB}}}", "thousands"},
		{"acls: [{principal: User:b, topic: a, allow: read, deny: }]", "deny has no operations"},
		{strimziHead + "kind: Kafkauser", "did you mean KafkaUser?"},
		{"users:\n a: {password: *hunter2}", "f:2: this alias"},
		{"users: {a: hunter2}", "expected entries"},
		{strimziHead + "kind: KafkaUser\nspec: {authorization: {type: opa}}", `cannot be "opa"`},
		{strimziHead + "kind: KafkaTopic\nspec:\n partitions: {{ .Values.n }}", "render it first"},
		{bomb, "aliases are expanded"},
		{"topics: &a {<<: *a}", "aliases are expanded"},
		{strings.Repeat("#", MaxBytes+1), "larger than 8 MiB"},
		{"[" + strings.Repeat("a,", maxEntries), "entries"},
	} {
		_, err := Parse(File{Name: "f", Data: []byte(c[0])})
		if got := fmt.Sprint(err); !strings.Contains(got, c[1]) || strings.Contains(got, "hunter2") {
			t.Errorf("%.80q gives %s; want %s", c[0], got, c[1])
		}
	}
}

func TestFilesAsEditorsSaveThem(t *testing.T) {
	windows := strings.ReplaceAll(sample, "\n", "\r\n")
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(windows)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{
		windows, wide, "\ufeff" + windows, strings.TrimSpace(sample),
		strings.ReplaceAll(sample, "\n", "\r"), strings.ReplaceAll(sample, "\n", "  \n"),
	} {
		if !reflect.DeepEqual(mustParse(t, text), mustParse(t, sample)) {
			t.Errorf("%q is read differently", text)
		}
	}
}

// newState returns the topics, ACLs and quotas of a cluster that matches a Spec.
func newState(spec *Spec) *State {
	s := &State{Topics: map[string]TopicState{}, ACLs: slices.Collect(maps.Keys(spec.ACLs)), Quotas: spec.Quotas}
	for name, t := range spec.Topics {
		own := map[string]string{}
		for key, setting := range t.Config {
			own[key] = setting.Value
		}
		s.Topics[name] = TopicState{Partitions: max(t.Partitions, 1), Replicas: max(t.Replicas, 1), Config: own}
	}
	return s
}

// FuzzParse checks that whatever is accepted can be planned, and survives an export.
func FuzzParse(f *testing.F) {
	f.Add([]byte(sample))
	f.Add([]byte(strimziSample))
	f.Fuzz(func(t *testing.T, data []byte) {
		spec, err := Parse(File{Name: "f", Data: data})
		if err != nil {
			return
		}
		NewPlan(spec, &State{}, true)
		state := newState(spec)
		text, err := Format(state)
		if err != nil {
			t.Fatal(err)
		}
		checkChanges(t, NewPlan(mustParse(t, string(text)), state, true))
	})
}
