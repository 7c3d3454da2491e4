package apply

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/registrytest"
	"weir/internal/addon/registry/rest"
	"weir/internal/ops/admin/manifest"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

var plain, yes = short.Session{}, short.Session{Yes: true}

// site is a registry in memory, beside a cluster that has none.
type site struct {
	*shorttest.Cluster
	t      *testing.T
	url    string
	client *sr.Client
	denies atomic.Pointer[registry.Access]
	onCall atomic.Pointer[func(*http.Request)]
}

func newSite(t *testing.T, cluster *shorttest.Cluster) *site {
	s, handler := &site{Cluster: cluster, t: t}, rest.New(new(registrytest.Store))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if onCall := s.onCall.Load(); onCall != nil {
			(*onCall)(r)
		}
		handler.Serve(w, r, func(op registry.Operation, subject registry.Subject) bool {
			denies := s.denies.Load()
			return denies == nil || !(*denies)(op, subject)
		})
	}))
	t.Cleanup(server.Close)
	client, err := sr.NewClient(sr.URLs(server.URL))
	s.Check(err)
	s.url, s.client = server.URL, client
	return s
}

func (s *site) deny(op registry.Operation, name string) {
	s.denies.Store(new(registry.Access(func(o registry.Operation, subject registry.Subject) bool {
		return o == op && subject.Name == name
	})))
}

func (s *site) call(route string, body any) {
	s.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	s.Check(s.client.Do(s.t.Context(), method, path, body, nil))
}

func (s *site) run(spec *manifest.Spec) shorttest.Command {
	return func(ctx context.Context, session *short.Session) error {
		return Run(ctx, session, spec, Options{RegistryURLs: s.url})
	}
}

func (s *site) apply(text string) shorttest.Command {
	s.t.Helper()
	return s.run(mustLoad(s.t, text))
}

// export returns the exact text, and then the warnings.
func export(t *testing.T, c *shorttest.Cluster, url string, sections ...string) (text, warnings string) {
	t.Helper()
	var out strings.Builder
	warnings, code := shorttest.Run(t.Context(), nil, &out, func(ctx context.Context, e *cli.Env) error {
		return Export(ctx, &short.Session{Env: e, Client: c.NewClient()}, sections, url)
	})
	if code != 0 {
		t.Fatal(warnings)
	}
	return out.String(), warnings
}

func record(name string, fields ...string) string {
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(fields, ","))
}

const (
	item     = `{"name":"item","type":"string"}`
	note     = `{"name":"note","type":"string","default":""}`
	price    = `{"name":"price","type":"int"}`
	customer = `{"name":"customer","type":"Customer"}`
	matches  = `^The cluster matches the files.$`
)

// order declares one version of orders-value, with further keys.
func order(keys string, fields ...string) string {
	return fmt.Sprintf("schemas: {orders-value: {schema: '%s', %s}}\n", record("Order", fields...), keys)
}

func TestSchemas(t *testing.T) {
	t.Parallel()
	bootstrap := weirtest.Start(t).Bootstrap()
	cluster := shorttest.Connect(t, bootstrap)
	for name, test := range map[string]func(*site){
		"evolution": testEvolution, "references": testReferences, "modes": testModes, "round trip": testRoundTrip,
		"ids": testIDs, "rights": testRights, "a crowd": testCrowd, "a rival": testRival,
	} {
		t.Run(name, func(t *testing.T) { test(newSite(t, shorttest.Connect(t, bootstrap))) })
	}
	if text, warnings := export(t, cluster, ""); text != "{}\n" || warnings != "" {
		t.Errorf("without a registry, the export is %q with the warnings %q", text, warnings)
	}
	cluster.Expect(plain, applyText(order("", item)), 1, "no schema registry is configured")
}

func testEvolution(s *site) {
	s.Expect(short.Session{DryRun: true}, s.apply(order("", item)), 0, `\+ subject orders-value: version 1 .*Dry run`)
	s.Expect(plain, s.apply(order("", item)), 0, `version 1 Made 1 change`)
	s.Expect(plain, s.apply(order("", " "+item+" ")), 0, matches)
	s.Expect(yes, s.apply(order("", item, price)+"topics: {orders: }"), 1, `f:1: .*incompatible.*price.*Nothing was`)
	s.Expect(plain, s.apply(order("compatibility: full", item, note)), 0,
		`compatibility BACKWARD \(default\) -> FULL \+ subject orders-value: version 2 Made 2`)
	s.Expect(plain, s.apply(order("", item)), 0, `matches.*end with version 1 .* latest is version 2, which stays`)
	s.Expect(plain, s.apply(order("compatibility: forward", item, note, price)), 1, `break consumers.*add --yes`)
	s.Expect(yes, s.apply(order("compatibility: forward", item, note, price)), 0, `version 3 Made 2`)
	s.Expect(plain, s.apply("schemaDefaults: {compatibility: none}"), 1, `break consumers.*add --yes`)
	s.Expect(plain, s.apply("schemaDefaults: {compatibility: full-transitive}"), 0, `Made 1`)
	// The second version is judged against the first, which does not exist yet.
	two := fmt.Sprintf("schemas: {new: {versions: [schema: '%s', schema: '%s']}}", record("N", item), record("N"))
	s.Expect(plain, s.apply(two), 1, `incompatible.*FULL_TRANSITIVE.*Nothing was changed`)
	s.call("PUT /config/other", map[string]string{"alias": "orders-value"})
	s.Expect(plain, s.apply(`schemas: {other: {type: avro, schema: '"int"'}}`), 1, `is an alias`)

	const object = `schemas: {j: {schema: '{"type":"object","properties":{%s}}', compatibility: backward}}`
	s.Expect(plain, s.apply(fmt.Sprintf(object, "")), 0, `Made 2`)
	s.Expect(plain, s.apply(fmt.Sprintf(object, `"a":{"type":"string"}`)), 1, `incompatible`)
	s.Expect(yes, s.apply("schemaDefaults: {compatibilityPolicy: lenient}"), 0, `break consumers.*Made 1`)
	s.Expect(plain, s.apply(fmt.Sprintf(object, `"a":{"type":"string"}`)), 0, `version 2 Made 1`)
}

func testReferences(s *site) {
	const format = "schemas: {a: {schema: '%s', references: [%s]}, z: {schema: '%s'}}"
	referrer := record("Order", customer)
	s.Expect(plain, s.apply(fmt.Sprintf(format, referrer, "Customer=z", record("Customer", item))), 0,
		`z: version 1 \+ subject a: version 1 Made 2`)
	next := fmt.Sprintf(format, referrer, "Customer=z", record("Customer", item, note))
	s.Expect(plain, s.apply(next), 0, `z: version 2 \+ subject a: version 2 Made 2`)
	s.Expect(plain, s.apply(next), 0, matches)
	foreign := fmt.Sprintf("schemas: {b: {schema: '%s', references: [Customer=z%%s]}}", referrer)
	s.Expect(plain, s.apply(fmt.Sprintf(foreign, "")), 1, `needs a version`)
	s.Expect(plain, s.apply(fmt.Sprintf(foreign, ":3")), 1, `version 3 of subject 'z', which does not exist`)
	s.Expect(plain, s.apply(fmt.Sprintf(foreign, ":1")), 0, `Made 1`)
	const circle = "schemas: {x: {schema: '%s', references: [Y=y]}, y: {schema: '%[1]s', references: [X=x]}}"
	s.Expect(plain, s.apply(fmt.Sprintf(circle, record("X"))), 1, `leads back`)
}

func testModes(s *site) {
	s.Expect(plain, s.apply(order("mode: readonly, compatibility: full", item)), 0, `-> READONLY Made 3`)
	s.Expect(plain, s.apply(order("mode: readonly, compatibility: full", item)), 0, matches)
	s.Expect(plain, s.apply(order("", item)), 0, matches)
	s.Expect(yes, s.apply(order("", item, note)), 1, `cannot change while it is in mode READONLY`)
	s.Expect(plain, s.apply(order("mode: readonly", item, note)), 1, `lifted meanwhile.*add --yes`)
	s.deny(registry.Write, "orders-value")
	s.Expect(yes, s.apply(order("mode: readonly", item, note)), 1, `denies access`)
	s.denies.Store(nil)
	s.Expect(plain, s.apply(order("mode: readonly", item)), 0, matches) // the failed run has restored the mode
	s.Expect(yes, s.apply(order("mode: readonly", item, note)), 0, `version 2 Made`)
	s.Expect(plain, s.apply(order("mode: readonly", item, note)), 0, matches)
	s.Expect(plain, s.apply(order("mode: readwrite", item, note)), 1, `READONLY -> READWRITE.*add --yes`)

	const frozen, added = "schemaDefaults: {mode: readonly}\n", `schemas: {new: {type: avro, schema: '"int"'}}`
	s.Expect(plain, s.apply(frozen), 0, `Made 1`)
	s.Expect(yes, s.apply(added), 1, `while the registry is in mode READONLY`)
	s.Expect(yes, s.apply(frozen+added), 0, `lifted meanwhile.*Made`)
	s.Expect(plain, s.apply(frozen+added), 0, matches)
}

// fill gives a registry what only an import can copy: a gap, an incompatible history and ids out of order.
func (s *site) fill() {
	add := func(subject string, d registry.Definition) { s.call("POST /subjects/"+subject+"/versions", d) }
	s.call("PUT /config", map[string]string{"compatibility": "NONE"})
	add("z", registry.Definition{Text: record("Customer")})
	add("z", registry.Definition{Text: record("Customer", item)})
	add("z", registry.Definition{Text: record("Customer", price), Metadata: []byte(`{"properties":{"owner":"a"}}`)})
	s.call("DELETE /subjects/z/versions/2", nil)
	references := []registry.Reference{{Name: "Customer", Subject: "z", Version: 3}}
	add("a", registry.Definition{Text: record("Order", customer), References: references})
	add("twin", registry.Definition{Text: record("Customer")})
	add("shop%2Fp.proto", registry.Definition{Type: "PROTOBUF", Text: "syntax = \"proto3\";\nmessage P {\n\t}\n\n"})
	add("007", registry.Definition{Type: "PROTOBUF", Text: "\n  // é \r\nsyntax = \"proto3\"; message Q {}"})
	add(":.:..", registry.Definition{Text: `"long"`})
	add(":.test:a", registry.Definition{Type: "JSON", Text: `{"title":"` + strings.Repeat("x ", 20_000) + `"}`})
	s.call("PUT /config/:.test:", map[string]string{"compatibility": "FORWARD"})
	s.call("PUT /config/a", map[string]string{"compatibility": "BACKWARD", "compatibilityPolicy": "LENIENT"})
	s.call("PUT /mode/a", map[string]string{"mode": "READONLY"})
	s.call("PUT /mode/twin", map[string]string{"mode": "READWRITE"})
	s.call("PUT /config", map[string]string{"compatibility": "FULL"})
	s.call("PUT /mode", map[string]string{"mode": "READONLY"})
}

// dump returns what clients can see of a registry, without the code under test.
func (s *site) dump() string {
	ctx := sr.WithParams(s.t.Context(), sr.SubjectPrefix(registry.AnyContext))
	var all []byte
	s.Check(s.client.Do(ctx, http.MethodGet, "/schemas", nil, &all))
	text := string(all)
	for _, subject := range []string{"", ":.test:", "a", "z", "twin", "007"} {
		level, mode := s.client.Compatibility(ctx, subject)[0], s.client.Mode(ctx, subject)[0]
		text += fmt.Sprintln(subject, level.Level, level.Err, mode.Mode, mode.Err)
	}
	return text
}

func testRoundTrip(s *site) {
	s.fill()
	text, warnings := export(s.t, s.Cluster, s.url, "schemas")
	if !strings.Contains(warnings, "lacks 1 deleted version") || strings.Count(warnings, "Warning") != 1 {
		s.t.Errorf("the warnings are %q", warnings)
	}
	s.Expect(plain, s.apply(text), 0, matches)
	target := newSite(s.t, s.Cluster)
	s.Expect(plain, target.apply(text), 0, `z: version 3 with id 3.*Made`)
	s.Expect(plain, target.apply(text), 0, matches)
	if got, want := target.dump(), s.dump(); got != want {
		s.t.Errorf("the copy has\n%.3000s\nand the original\n%.3000s", got, want)
	}
	s.call("PUT /config/twin", map[string]bool{"normalize": true})
	if _, warnings := export(s.t, s.Cluster, s.url); !strings.Contains(warnings, "twin, which no file can name") {
		s.t.Errorf("the warnings are %q", warnings)
	}
}

func testIDs(s *site) {
	s.Expect(plain, s.apply(order("", item)), 0, `Made 1`)
	taken := fmt.Sprintf("schemas: {z: {version: 4, id: 1, schema: '%s'}, a: {id: 2, schema: '%s', references: %s}}",
		record("Customer"), record("Order", customer), "Customer=z:4")
	s.Expect(yes, s.apply(taken), 1, `id 1 already belongs to another schema.*--new-ids.*Nothing was changed`)
	spec := mustLoad(s.t, taken)
	spec.IgnoreIDs()
	s.Expect(plain, s.run(spec), 0, `z: version 1 \+ subject a: version 1 Made 2`)
	s.Expect(yes, s.apply(order("version: 1, id: 1", item, note)), 1, `needs a new entry without version and id`)
	s.Expect(plain, s.apply(order("id: 20", item, price)), 1, `Without its id, it would be refused.*price.*add --yes`)
	s.Expect(plain, s.apply(`schemas: {bad: {id: 21, type: avro, schema: '"x"'}}`), 1, `would be refused.*add --yes`)
	mixed := fmt.Sprintf("schemas: {c: {schema: '%s'}, b: {id: 30, schema: '%s', references: Customer=c}}",
		record("Customer", note), record("Order", customer))
	s.Expect(yes, s.apply(mixed), 1, `subject c needs one too`)

	// An interrupted import has left its mode.
	s.Check(s.client.SetMode(sr.WithParams(s.t.Context(), sr.Force), sr.ModeImport, "orders-value")[0].Err)
	s.Expect(plain, s.apply(order("id: 1", item)), 0, `mode IMPORT -> default Made 1`)
	s.Expect(plain, s.apply(order("", item, note)), 0, `version 2 Made 1`)
}

func testRights(s *site) {
	s.Expect(plain, s.apply(order("", item)), 0, `Made 1`)
	s.deny(registry.Read, "orders-value")
	s.Expect(short.Session{DryRun: true}, s.apply(order("", item)), 1, `Not authorized to read subject 'orders-value'`)
	text, warnings := export(s.t, s.Cluster, s.url)
	if strings.Contains(text, "orders") || !strings.Contains(warnings, "may not read: orders-value") {
		s.t.Errorf("the export is %q with the warnings %q", text, warnings)
	}
	s.deny(registry.DescribeConfig, "") // a team needs no right on the cluster
	s.Expect(plain, s.apply(order("compatibility: full", item, note)), 0, `Made 2`)
	if _, warnings := export(s.t, s.Cluster, s.url); !strings.Contains(warnings, "lacks the default compatibility") {
		s.t.Errorf("the warnings are %q", warnings)
	}
}

// testCrowd has more versions than one page, and holds back the reads of modes until many are in flight.
func testCrowd(s *site) {
	const subjects, together = 1100, 30
	var text strings.Builder
	text.WriteString("schemas:\n")
	for i := range subjects {
		fmt.Fprintf(&text, "  s%d: {schema: '%s'}\n", i, record(fmt.Sprint("R", i)))
	}
	s.Expect(plain, s.apply(text.String()), 0, `Made 1100 changes`)
	var modes, others atomic.Int32
	full := make(chan struct{})
	s.onCall.Store(new(func(r *http.Request) {
		switch {
		case strings.HasPrefix(r.URL.Path, "/config"):
		case !strings.HasPrefix(r.URL.Path, "/mode"):
			others.Add(1)
		case modes.Add(1) == together:
			close(full)
		default:
			select {
			case <-full:
			case <-r.Context().Done():
			}
		}
	}))
	s.Expect(plain, s.apply(text.String()), 0, matches)
	if others.Load() != 4 {
		s.t.Errorf("the versions took %d requests, want two lists of two pages", others.Load())
	}
}

// testRival registers between the plan and the change, so that a planned reference would name the wrong version.
func testRival(s *site) {
	var once sync.Once
	s.onCall.Store(new(func(r *http.Request) {
		if r.Method == http.MethodPost && r.UserAgent() == "weir" {
			once.Do(func() { s.call("POST /subjects/z/versions", registry.Definition{Text: record("Customer", note)}) })
		}
	}))
	const format = "schemas: {a: {schema: '%s', references: Customer=z}, z: {schema: '%s'}}"
	text := fmt.Sprintf(format, record("Order", customer), record("Customer"))
	s.Expect(plain, s.apply(text), 1, `next version of subject 'z' is 2, not 1`)
	s.Expect(plain, s.apply(text), 0, `z: version 2 \+ subject a: version 1 Made 2`)
}

func TestSchemaFilesBesideTheManifest(t *testing.T) {
	t.Parallel()
	c, folder := shorttest.Connect(t, weirtest.Start(t, weirtest.Registry()).Bootstrap()), t.TempDir()
	for name, text := range map[string]string{
		"a.json": `{"type": "object", "properties": {"kind": {}}}`,
		"o.avsc": "\ufeff" + record("Order", item) + "\r\n",
		"cluster.yaml": "schemas: {orders-key: {file: ./a.json}, orders-value: {file: o.avsc}}\n" +
			"topics: {orders: {config: {confluent.value.schema.validation: true}}}",
	} {
		c.Check(os.WriteFile(folder+"/"+name, []byte(text), 0o600))
	}
	spec, err := Load([]string{folder}, nil)
	c.Check(err)
	run := func(ctx context.Context, s *short.Session) error { return Run(ctx, s, spec, Options{}) }
	c.Expect(plain, run, 0, `orders-key: version 1 from \S+a.json.*\+ topic orders.*Made 3 changes`)
	c.Expect(plain, run, 0, matches)
	text, warnings := export(t, c, "")
	if strings.Contains(text, "_schemas") || !strings.Contains(text, "validation: true") ||
		!strings.Contains(text, "type: json") || warnings != "" {
		t.Errorf("the export is\n%s\nwith the warnings %q", text, warnings)
	}
	target := shorttest.Connect(t, weirtest.Start(t, weirtest.Registry()).Bootstrap())
	target.Expect(plain, applyText(text), 0, `Made 3 changes`)
	if copied, _ := export(t, target, ""); copied != text {
		t.Errorf("the copy's export is\n%s\nwant\n%s", copied, text)
	}
}

func TestEnforcementNeedsConsent(t *testing.T) {
	t.Parallel()
	c := shorttest.Connect(t, weirtest.Start(t, weirtest.Registry()).Bootstrap())
	declare := func(settings string) shorttest.Command {
		return applyText("topics: {t: {config: {" + settings + "}}}")
	}
	const on, mode = "confluent.value.schema.validation: true, ", "weir.schema.validation.mode: "
	c.Expect(plain, declare(on), 1, `t-value has no schema.*--yes`)
	c.Expect(plain, declare(mode+"trial"), 1, `no effect.*--yes`)
	c.Expect(plain, declare(on+mode+"trial"), 0, `Made 1 change`)
	c.Expect(plain, applyText(`schemas: {t-value: {type: avro, schema: '"int"'}}`), 0, `Made 1 change`)
	c.Expect(plain, declare(on+mode+"default"), 1, `lacks a schema id.*found no offending record.*--yes`)
	c.Expect(short.Session{Yes: true}, declare(on+mode+"enforce"), 0, `Made 1 change`)
	c.Expect(plain, declare(on+mode+"enforce"), 0, matches)
	c.Expect(plain, declare(on+mode+"trial"), 1, `will accept values.*--yes`)
}

func TestBadSubjectsAreRefused(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`a: {file: x, schema: y}`:                        "either file",
		`a: {file: no-such-file.avsc}`:                   "f:1: subject a: open no-such-file.avsc",
		`a: {schema: {type: record}}`:                    `"schema: |"`,
		`a: {schema: ""}`:                                "schema has no value",
		`a: {schema: '{"type":"string"}'}`:               "add type",
		`a: {schema: '{"type":'}`:                        "not JSON",
		`a: {schema: x, metadata: x}`:                    "metadata is not JSON",
		`a: {schema: x, versions: []}`:                   "either a list",
		`a: {level: full}`:                               "did you mean compatibility?",
		`a: {compatibility: backwards}`:                  "did you mean BACKWARD?",
		`a: {schema: x, references: [b]}`:                "NAME=SUBJECT:VERSION",
		`a: {schema: x, id: 0}`:                          "id must be from 1",
		`a: , ":.:a": `:                                  "already declared",
		`"*": `:                                          "reserved",
		`":.test:": {schema: x}`:                         "unknown key",
		`a: {versions: [schema: x, {schema: y, id: 1}]}`: "cannot follow one without",
		`a: {versions: [{schema: x, version: 2}, {schema: y, version: 1}]}`: "cannot follow version 2",
		`a: {versions: [{schema: x, references: b=c}, schema: y]}`:          "needs a version",
	} {
		if _, err := LoadText("f", []byte("schemas: {"+text+"}")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
	for args, want := range map[string]string{
		"mode=readonly compatibility=full": "give a subject", "a mode": "mode=VALUE", "a file=x": "unknown key",
		"a mode=import mode=readonly": "once", "a mode=off": "mode cannot be",
	} {
		words := strings.Fields(args)
		_, err := manifest.DeclareSettings(&words[0], words[1:])
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}
