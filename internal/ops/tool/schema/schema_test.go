package schema

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/registry/registrytest"
	"weir/internal/common/config"
	"weir/internal/ops/admin"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

type fixture struct {
	*shorttest.Cluster
	registry *sr.Client
}

func start(t *testing.T) fixture {
	t.Chdir(t.TempDir())
	c := shorttest.Connect(t, "127.0.0.1:1") // never dialed
	registry, err := sr.NewClient(sr.URLs(registrytest.Start(t)))
	c.Check(err)
	return fixture{c, registry}
}

func (f fixture) write(name, text string, references ...string) File {
	f.Check(os.WriteFile(name, []byte(text), 0o600))
	return File{Path: name, References: references}
}

func (f fixture) order(fields ...string) File {
	return f.write("order.avsc", `{"type":"record","name":"Order","fields":[`+strings.Join(fields, ",")+`]}`)
}

func (f fixture) command(run func(context.Context, Session) error) shorttest.Command {
	return func(ctx context.Context, s *short.Session) error {
		return run(ctx, Session{Session: s, Registry: f.registry})
	}
}

func (f fixture) register(subject string, file File) shorttest.Command {
	return f.command(func(ctx context.Context, s Session) error { return s.Register(ctx, subject, file) })
}

func (f fixture) check(subject string, file File) shorttest.Command {
	return f.command(func(ctx context.Context, s Session) error { return s.Check(ctx, subject, 0, file) })
}

func (f fixture) show(subject string, version int) shorttest.Command {
	return f.command(func(ctx context.Context, s Session) error { return s.Show(ctx, subject, version) })
}

const id, note, price = `{"name":"id","type":"long"}`, `{"name":"note","type":"string","default":""}`, `{"name":"price","type":"int"}`

func TestEvolution(t *testing.T) {
	f, plain, asJSON := start(t), short.Session{}, short.Session{Output: "json"}
	f.Expect(plain, f.check("o-value", f.order(id)), 0, `is compatible.*no subject "o-value"`)
	f.Expect(plain, f.check("o-value", f.order(id, id)), 1, `order.avsc`)
	f.Expect(plain, f.register("o-value", f.order(id)), 0, `version 1 of o-value, with id 1`)
	f.Expect(plain, f.check("o-value", f.order(id, price)), 1, `not compatible.*price`)
	f.Expect(asJSON, f.check("o-value", f.order(id, price)), 1, `"compatible": false, "reasons": \[".*price`)
	f.Expect(plain, f.register("o-value", f.order(id, price)), 1, `refuses.*price`)
	f.Expect(asJSON, f.register("o-value", f.order(id, note)), 0, `"version": 2, "id": 2, "type": "AVRO", "references": \[\]`)
	f.Expect(plain, f.register("o-value", f.order(id)), 0, `version 1 of`)
	f.Expect(plain, f.show("o-value", 0), 0, `^\{ "type": "record".*"note"`)
	f.Expect(plain, f.show("o-value", 3), 1, `does not have it`)
	f.Expect(plain, f.show("o", 0), 1, `did you mean o-value\?`)
}

func TestFiles(t *testing.T) {
	f, plain := start(t), short.Session{}
	f.Expect(plain, f.register(":.test:a/c", f.write("c.PROTO", "\ufeffsyntax = \"proto3\";\r\nmessage C {}\r\n")), 0, `version 1`)
	const importer = `syntax = "proto3"; import "c.proto"; message O { C c = 1; }`
	f.Expect(plain, f.register(":.test:o", f.write("o", importer)), 1, `c\.proto`)
	f.Expect(plain, f.register(":.test:o", f.write("o", importer, "c.proto")), 1, `NAME=SUBJECT:VERSION`)
	f.Expect(plain, f.register(":.test:o", f.write("o", importer, "c.proto=:.test:a/c:1")), 0, `version 1`)
	f.Expect(plain, f.register("s", f.write("s.avsc", `{“type”:"string"}`)), 1, `s.avsc: .*invalid character '“'`)
	f.Expect(plain, f.register("s", f.write("s.json", "{\n,}")), 1, `line 2 is not JSON`)
	f.Expect(plain, f.register("s", f.write("s.json", `{"type":"string"}`)), 1, `is unclear`)
	f.Expect(short.Session{Output: "table"}, f.register("s", File{Path: "s.json", Type: "json"}), 0, `s 1 1 JSON`)
}

func TestDeleteNamesEnforcingTopics(t *testing.T) {
	t.Chdir(t.TempDir())
	cluster := weirtest.Start(t, weirtest.Registry())
	registry, err := sr.NewClient(sr.URLs(cluster.RegistryURL()))
	f := fixture{shorttest.Connect(t, cluster.Bootstrap()), registry}
	f.Check(err)
	run := func(ctx context.Context, s *short.Session) error {
		for topic, mode := range map[string]string{"o": "enforce", "aliased": "enforce", "tried": "trial"} {
			err := admin.CreateTopic(ctx, s.Client, kmsg.CreateTopicsRequestTopic{
				Topic: topic, NumPartitions: 1, ReplicationFactor: 1, Configs: []kmsg.CreateTopicsRequestTopicConfig{
					{Name: config.KeyRequireValueSchema, Value: new("true")},
					{Name: config.KeyValidationMode, Value: &mode},
				},
			}, false)
			f.Check(err)
		}
		return nil
	}
	f.Expect(short.Session{}, run, 0, ``)
	alias := sr.SetCompatibility{Level: sr.CompatFull, Alias: "shared"}
	f.Check(registry.SetCompatibility(t.Context(), alias, "aliased-value")[0].Err)
	for subject, want := range map[string]string{
		"shared":  `enforced by 1 topic: aliased `,
		"o-value": `AVRO Warning: .* enforced by 1 topic: o `, "o-key": `AVRO Dry run`, "tried-value": `AVRO Dry run`,
	} {
		f.Expect(short.Session{}, f.register(subject, f.order(id)), 0, `version 1`)
		f.Expect(short.Session{DryRun: true}, func(ctx context.Context, s *short.Session) error {
			return Session{Session: s, Registry: registry, HasCluster: true}.Delete(ctx, subject, 0, false)
		}, 0, want)
	}
}

func TestDelete(t *testing.T) {
	f, plain, yes := start(t), short.Session{}, short.Session{Yes: true}
	remove := func(version int, permanent bool) shorttest.Command {
		return f.command(func(ctx context.Context, s Session) error { return s.Delete(ctx, "o", version, permanent) })
	}
	versions := f.command(func(ctx context.Context, s Session) error { return s.ListVersions(ctx, "o", false) })
	subjects := f.command(func(ctx context.Context, s Session) error { return s.ListSubjects(ctx, true) })
	first := f.command(func(ctx context.Context, s Session) error { return s.ShowID(ctx, 1) })
	f.Expect(plain, f.register("o", f.order(id)), 0, `version 1`)
	f.Expect(plain, remove(0, true), 1, `add --yes to delete 1 version of o permanently`)
	f.Expect(short.Session{DryRun: true}, remove(0, true), 0, `If a topic enforces this subject.*Dry run`)
	second := f.register("o", f.order(id, note))
	f.Expect(shorttest.Answer("yes", func() { f.Expect(plain, second, 0, `version 2`) }), remove(0, true), 1, `changed meanwhile`)
	f.Expect(yes, remove(1, false), 0, `Deleted 1 version of o\.`)
	f.Expect(plain, versions, 0, `REFERENCES o 2 2 AVRO$`)
	f.Expect(plain, first, 0, `"Order"`)
	f.Expect(yes, remove(1, true), 0, `permanently`)
	f.Expect(plain, first, 1, `does not have it`)
	f.Expect(plain, subjects, 0, `^SUBJECT o$`)
	f.Expect(yes, remove(0, true), 0, `permanently`)
	f.Expect(plain, subjects, 0, `^SUBJECT$`)
}
