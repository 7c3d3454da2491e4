package produce

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

// Neither side is given the registry's address.
func TestEncodedRecordsAreDecoded(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Registry(), weirtest.Topic("t", 1))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c := shorttest.Connect(t, cluster.Bootstrap())
	registry, err := schemas.Open(ctx, c.Client, "")
	c.Check(err)
	register := func(subject string, kind sr.SchemaType, text string, references ...sr.SchemaReference) {
		_, err := registry.CreateSchema(ctx, subject, sr.Schema{Type: kind, Schema: text, References: references})
		c.Check(err)
	}
	register("key", sr.TypeAvro, `{"type":"enum","name":"K","symbols":["a"]}`)
	register("avro", sr.TypeAvro, `{"type":"record","name":"O","fields":[{"name":"kind","type":"K"}]}`, sr.SchemaReference{Name: "K", Subject: "key", Version: 1})
	register("protobuf", sr.TypeProtobuf, `syntax = "proto3"; message First {} message O { string kind = 1; }`)
	register("json-schema", sr.TypeJSON, `{"type":"object","properties":{"kind":{"type":"string"}}}`)
	write := func(o Options, stdin, want string) {
		t.Helper()
		o.Topic = "t"
		run := func(ctx context.Context, e *cli.Env) error {
			return Run(ctx, e, client.Options{Bootstrap: cluster.Bootstrap()}, o)
		}
		if stderr, _ := shorttest.Run(ctx, strings.NewReader(stdin), io.Discard, run); !strings.Contains(stderr, want) {
			t.Fatalf("got %q, want %q", stderr, want)
		}
	}
	consumer, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()), kgo.ConsumeTopics("t"))
	c.Check(err)
	defer consumer.Close()
	decoder := new(decode.Decoder).WithCluster(c.Client)
	read := func(want string) string {
		t.Helper()
		fetched := consumer.PollRecords(ctx, 1)
		c.Check(fetched.Err())
		line := string(decoder.Decode(ctx, fetched.Records()[0]).AppendJSON(nil))
		if !strings.Contains(line, want) {
			t.Errorf("got %s, want %s", line, want)
		}
		return line
	}
	write(Options{Value: []byte{0, 0, 0, 0, 1, 0x31, 0x2d, 0}}, "", "Wrote 1") // begins like schema 1
	read(`"value":20000000`)
	asAvro := Options{JSON: true, ValueSchema: schemas.Choice{Subject: "avro"}}
	for _, choice := range []schemas.Choice{{Subject: "avro"}, {Subject: "protobuf", Message: "O"}, {Subject: "json-schema", Version: 1}} {
		write(Options{ValueSchema: choice}, "\ufeff{\"kind\":\"a\"}\r\n\n{\"kind\":5}", "after writing 1 record: line 3: the value: it does not fit version 1")
		line := read(`"value":{"kind":"a"},"valueFormat":"` + choice.Subject)
		edited := strings.Replace(line, `"kind":"a"`, `"kind":"b"`, 1)
		write(Options{JSON: true}, edited, "--value-subject encodes the edit")
		write(Options{JSON: true}, strings.Replace(line, `"kind":"a"`, `"kind": "a"`, 1), "Wrote 1")
		read(`"value":{"kind":"a"},"valueFormat":"` + choice.Subject)
		write(asAvro, strings.Replace(line, `"headers":[`, `"headers":[{"key":"__value_schema_id","valueBase64":"AAAAAAM="}`, 1), "Wrote 1")
		read(`"value":{"kind":"a"},"valueFormat":"avro"`)
	}
	write(asAvro, `{"value":"ff","valueFormat":"hex","valueBase64":"/w=="}`, "was not decoded")
	write(Options{ValueSchema: schemas.Choice{Subject: "missing"}}, "{}", "no subject")
	both := Options{KeySchema: schemas.Choice{Subject: "key"}, ValueSchema: asAvro.ValueSchema, KeySeparator: "|", Tombstone: true}
	write(both, "\"a\"|\na|", "line 2: the key: it is not one JSON value")
	read(`"key":"a","keyFormat":"avro","keyBase64":"AAAAAAEA","value":null`)
}

func TestClusterWithoutRegistry(t *testing.T) {
	c := shorttest.Connect(t, weirtest.Start(t).Bootstrap())
	if _, err := schemas.Open(t.Context(), c.Client, ""); err == nil || !strings.Contains(err.Error(), "no schema registry") {
		t.Errorf("got %v", err)
	}
	number := &kgo.Record{Value: []byte{0, 0, 0, 0, 1, 0, 0, 0}}
	if v := new(decode.Decoder).WithCluster(c.Client).Decode(t.Context(), number).Value; v.Format != decode.Int64 {
		t.Errorf("a number that begins like a schema id gives %+v", v)
	}
}

func (f *fixture) register(subject, text string) {
	registry, err := schemas.Open(f.t.Context(), f.Client, "")
	f.Check(err)
	_, err = registry.CreateSchema(f.t.Context(), subject, sr.Schema{Schema: text})
	f.Check(err)
}

func TestTombstoneInAnotherEncodingIsRefused(t *testing.T) {
	f := start(t, weirtest.Registry(), weirtest.Topic("one", 1), weirtest.Topic("three", 3))
	f.properties = []string{"partitioner=murmur2"} // unlike the flag, this skips no check
	const key = `{"type":"record","name":"K","doc":"%s","fields":[{"name":"id","type":"int"}]}`
	for _, topic := range []string{"one", "three"} {
		latest, first := schemas.Choice{Subject: topic}, schemas.Choice{Subject: topic, Version: 1}
		write := func(c schemas.Choice, line string, code int, text string) {
			t.Helper()
			f.expect(Options{Topic: topic, KeySchema: c, KeySeparator: "|", Tombstone: true}, line, code, text)
		}
		f.register(topic, fmt.Sprintf(key, "first"))
		write(latest, `{"id":1}|`, 0, "Wrote 1") // the topic is empty
		write(latest, `{"id":1}|v`, 0, "Wrote 1")
		write(latest, `{"id":1}|`, 0, "Wrote 1")
		write(schemas.Choice{}, `{"id":1}|`, 1, "keys are all encoded")
		f.expect(Options{Topic: topic, JSON: true}, `{"key":"copied","value":null}`, 0, "Wrote 1")
		f.register(topic, fmt.Sprintf(key, "second"))
		write(latest, `{"id":1}|`, 1, "no key of the topic begins")
		write(latest, `{"id":2}|v`, 0, "Wrote 1")
		write(latest, `{"id":1}|`, 1, "several schemas")
		write(first, `{"id":1}|`, 0, "Wrote 1")
		write(schemas.Choice{}, "text|v", 0, "Wrote 1")
		write(schemas.Choice{}, "text|", 0, "Wrote 1")
	}
}

func TestEncodingAgainKeepsWhatWasNotEdited(t *testing.T) {
	f := start(t, weirtest.Registry(), weirtest.Topic("t", 1))
	f.register("s", `{"type":"record","name":"R","fields":[{"name":"ids","type":{"type":"array","items":"long"}},
		{"name":"n","type":["int","long"]}]}`)
	o := Options{Topic: "t", ValueSchema: schemas.Choice{Subject: "s"}}
	const exact, rounded = "9007199254740995,9007199254740997", "9007199254740996,9007199254740996"
	f.expect(o, `{"ids":[`+exact+`],"n":{"long":1}}`, 0)
	decoder := new(decode.Decoder).WithCluster(f.Client)
	readLast := func() (line string) {
		f.visit("t", func(r *reader.Record) {
			line = string(decoder.Decode(t.Context(), &kgo.Record{Value: r.Value}).AppendJSON(nil))
		})
		return line
	}
	original := readLast()
	line := regexp.MustCompile(`"timestamp":[^,]*,`).ReplaceAllString(strings.Replace(original, exact, rounded, 1), "")
	o.JSON = true
	f.expect(o, line, 0)
	if got := readLast(); got != original {
		t.Errorf("got %s, want %s", got, original)
	}
	for _, c := range [][3]string{
		{`"n":1`, `"n":2`, `[` + exact + `],"n":2`},
		{rounded, exact + ",7", exact + ",7"},
		{rounded, "9007199254740997", "[9007199254740997]"},
		{rounded, "1,2", "[1,2]"},
	} {
		f.expect(o, strings.Replace(line, c[0], c[1], 1), 0)
		if got := readLast(); !strings.Contains(got, c[2]) {
			t.Errorf("got %s, want %s", got, c[2])
		}
	}
	f.expect(o, strings.Replace(line, `"n":1`, `"n":9007199254740996`, 1), 1, "rounded by a tool")
	f.expect(o, strings.Replace(line, rounded, "9007199254740996", 1), 1, "rounded by a tool")
}
