package rest_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/registry/proto"
	"weir/internal/addon/registry/prototest"
	"weir/internal/addon/registry/registrytest"
	"weir/internal/addon/registry/schema"
)

const (
	eventFile    = `syntax = "proto3"; message Event { map<string, Paid> parts = 1; message Paid {} } // kept`
	eventSpelled = `syntax = "proto3"; message Event { repeated .Event.PartsEntry parts = 1;
		message PartsEntry { option map_entry = true; string key = 1; .Event.Paid value = 2; } message Paid {} }`
	eventPrinted = "syntax = \"proto3\";\n\nmessage Event {\n  map<string, Paid> parts = 1;\n\n  message Paid {}\n}\n"
)

func protobuf(text string, references ...sr.SchemaReference) sr.Schema {
	return sr.Schema{Type: sr.TypeProtobuf, Schema: text, References: references}
}

func TestProtobufMatchesOnlyWithEqualIndexes(t *testing.T) {
	for _, text := range []string{eventFile, eventPrinted} {
		client, ctx := must(sr.NewClient(sr.URLs(registrytest.Start(t)))), t.Context()
		stored := must(client.CreateSchema(ctx, "events", protobuf(text))).Schema.Schema
		wantPrinted(t, strings.TrimSpace(stored), strings.TrimSpace(text))
		wantPrinted(t, must(client.CreateSchema(ctx, "other", protobuf("/* other */"+text))).ID, "1")
		_, err := client.LookupSchema(ctx, "events", protobuf(eventSpelled))
		wantCode(t, err, 40403)

		// A sender does not know that the subject normalizes, so it still counts the entry.
		setting := sr.SetCompatibility{Level: sr.CompatFull, Normalize: true}
		wantPrinted(t, client.SetCompatibility(ctx, setting, "events")[0].Err, "<nil>")
		spelled := must(client.CreateSchema(ctx, "events", protobuf(eventSpelled)))
		wantPrinted(t, spelled.ID, "2")
		wantPrinted(t, must(client.LookupSchema(sr.WithParams(ctx, sr.Normalize), "events", spelled.Schema)).ID, "1")
	}
}

func TestPrintedProtobufKeepsItsID(t *testing.T) {
	client, ctx := must(sr.NewClient(sr.URLs(registrytest.Start(t)))), t.Context()
	qualify := strings.NewReplacer("Paid>", ".Event.Paid>").Replace
	wantPrinted(t, client.SetMode(ctx, sr.ModeImport)[0].Err, "<nil>")
	must(client.CreateSchemaWithIDAndVersion(ctx, "events", protobuf(eventPrinted), 1, 1))
	must(client.CreateSchemaWithIDAndVersion(ctx, "events", protobuf(qualify(eventPrinted)), 2, 2))
	wantPrinted(t, client.ResetMode(ctx)[0].Err, "<nil>")
	wantPrinted(t, must(client.CreateSchema(ctx, "events", protobuf(eventFile))).ID, "1")
	wantPrinted(t, must(client.CreateSchema(ctx, "events", protobuf(qualify(eventFile)))).ID, "2")
	wantPrinted(t, must(client.CreateSchema(ctx, "other", protobuf(qualify(eventFile)))).ID, "2")
	if found, err := client.LookupSchema(ctx, "events", protobuf(eventSpelled)); err == nil {
		t.Errorf("schema %d matches, although its nested messages have other indexes", found.ID)
	}
	wantPrinted(t, must(client.CreateSchema(ctx, "events", protobuf(eventSpelled))).ID, "3")
	wantPrinted(t, must(client.LookupSchema(ctx, "events", protobuf(eventSpelled))).ID, "3")
}

func TestProtobufIsFoundWithOtherReferences(t *testing.T) {
	client, ctx := must(sr.NewClient(sr.URLs(registrytest.Start(t)))), t.Context()
	add := func(path, text string) sr.SchemaReference {
		must(client.CreateSchema(ctx, path, protobuf(text)))
		return sr.SchemaReference{Name: path, Subject: path, Version: 1}
	}
	part := add("part.proto", "message Part {}")
	empty := add("google/protobuf/empty.proto", "package google.protobuf; message Empty {}")
	const text = `import public "part.proto"; import "google/protobuf/empty.proto"; message M { optional Part p = 1; }`
	must(client.CreateSchema(ctx, "s", protobuf(text, part)))
	descriptor := must(client.SchemaByID(sr.WithParams(ctx, sr.Format("serialized")), 3)).Schema
	for _, references := range [][]sr.SchemaReference{nil, {part, part}, {empty, part}} {
		wantPrinted(t, must(client.LookupSchema(ctx, "s", protobuf(text, references...))).ID, "3")
		wantPrinted(t, must(client.LookupSchema(ctx, "s", protobuf(descriptor, references...))).ID, "3")
	}
}

func TestGoClientGetsTextThatCompiles(t *testing.T) {
	url := registrytest.Start(t)
	must(must(sr.NewClient(sr.URLs(url))).CreateSchema(t.Context(), "events", protobuf(eventSpelled)))
	fetch := func(contentType string) string {
		request := must(http.NewRequestWithContext(t.Context(), http.MethodGet, url+"/schemas/ids/1/schema", nil))
		request.Header.Set("Content-Type", contentType)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		return string(must(io.ReadAll(response.Body)))
	}
	wantPrinted(t, fetch(""), eventSpelled)
	event := prototest.Compile(t, fetch("application/vnd.schemaregistry.v1+json")).Messages().Get(0)
	wantPrinted(t, event.Messages().Get(1).Name(), "Paid")
}

func TestOnlyGoTextHasDoubtfulIndexes(t *testing.T) {
	for agent, want := range map[string]string{"Go-http-client/1.1": "true", "curl/8": "false"} {
		client := must(sr.NewClient(sr.URLs(registrytest.Start(t)), sr.UserAgent(agent)))
		text := must(client.CreateSchema(t.Context(), "events", protobuf(eventPrinted))).Schema.Schema
		wantPrinted(t, must(proto.Link(schema.Reference{Name: "e", Text: text}, nil)).HasDoubtfulIndexes(), want)
	}
}
