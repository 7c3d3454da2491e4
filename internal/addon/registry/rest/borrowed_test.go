package rest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/registrytest"
	"weir/internal/addon/registry/schema"
)

func TestProtobufMatchesOnlyWithEqualImportedTypes(t *testing.T) {
	client, ctx := must(sr.NewClient(sr.URLs(registrytest.Start(t)))), t.Context()
	client.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatNone})
	const text = `import "google/type/latlng.proto"; message M { map<string, google.type.LatLng> places = 1; }`
	withFields := func(subject, fields string) sr.Schema {
		file := `syntax = "proto3"; package google.type; message LatLng {` + fields + `}`
		must(client.CreateSchema(ctx, subject, protobuf(file)))
		return protobuf(text, sr.SchemaReference{Name: "google/type/latlng.proto", Subject: subject, Version: 1})
	}
	builtIn := protobuf(text)
	copied := withFields("copied", "double longitude = 2; double latitude = 1;")
	swapped := withFields("swapped", "double longitude = 1; double latitude = 2;")

	wantPrinted(t, must(client.CreateSchema(ctx, "a", builtIn)).ID, "3")
	wantPrinted(t, must(client.LookupSchema(ctx, "a", copied)).ID, "3")
	_, err := client.LookupSchema(ctx, "a", swapped)
	wantCode(t, err, 40403)

	wantPrinted(t, must(client.CreateSchema(ctx, "b", swapped)).ID, "4")
	_, err = client.LookupSchema(ctx, "b", copied)
	wantCode(t, err, 40403)
	wantPrinted(t, must(client.CreateSchema(ctx, "b", builtIn)).ID, "3")

	wantPrinted(t, must(client.CreateSchema(ctx, "c", copied)).ID, "5")
	wantPrinted(t, must(client.CreateSchema(ctx, "c", builtIn)).ID, "5")
}

func TestImportUnderKnownIDGainsNoReferences(t *testing.T) {
	const (
		bare    = `{"id":2,"schemaType":"JSON","schema":"{'$ref':'secret'}"}`
		imports = `POST /subjects/own/versions ` + bare
	)
	store := new(registrytest.Store)
	play(t, store, registry.AllowAll, `
		POST /subjects/secret/versions {"schemaType":"JSON","schema":"{}"} => {"id":1}
		POST /subjects/pay/versions {"schemaType":"JSON",`+referring(`{'$ref':'secret'}`, "secret", 1)[1:]+` => {"id":2}
		PUT /mode/own {"mode":"IMPORT"} => {"mode":"IMPORT"}`)
	importer := func(_ registry.Operation, s registry.Subject) bool { return s.Name == "own" || s.Name == "" }
	play(t, store, importer, imports+` => !40301
		GET /schemas/ids/1 => !40301`)
	play(t, store, registry.AllowAll, imports+` => {"id":2}`)
}

// countingFormats parses nothing, and adds up the sizes of the texts that it is asked to identify.
type countingFormats struct{ bytes int }

func (*countingFormats) Parse(schema.Type, schema.Source) (schema.Schema, error) {
	return nil, schema.ErrLimit
}

func (f *countingFormats) Fingerprint(_ schema.Type, source schema.Source) registry.Fingerprint {
	f.bytes += len(source.Text)
	return registry.Fingerprint{}
}

func TestLargeRequestIsNotParsedForEachVersion(t *testing.T) {
	store := new(registrytest.Store)
	play(t, store, registry.AllowAll, `POST /subjects/a/versions {"schemaType":"JSON","schema":"{}"} => {"id":1}`)
	for id := 2; id < 20; id++ {
		body := `{"schemaType":"JSON",` + referring(fmt.Sprintf(`{'title':'%d'}`, id), "a", 1)[1:]
		play(t, store, registry.AllowAll, fmt.Sprintf(`POST /subjects/s/versions %s => {"id":%d}`, body, id))
	}
	formats := new(countingFormats)
	_, err := must(store.State(t.Context())).Lookup(registry.Request{
		Subject:    registry.Subject{Name: "s"},
		Definition: registry.Definition{Type: schema.JSON, Text: strings.Repeat("x", schema.MaxBytes)},
		Access:     registry.AllowAll,
		Formats:    formats,
	}, false)
	if err == nil || formats.bytes > 3*schema.MaxBytes {
		t.Errorf("the lookup parsed %d bytes, and returned the error %v", formats.bytes, err)
	}
}
