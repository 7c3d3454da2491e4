package rest_test

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/registry/registrytest"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func wantPrinted(t *testing.T, got any, want string) {
	t.Helper()
	if fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func wantCode(t *testing.T, err error, code int) {
	t.Helper()
	if refusal, ok := errors.AsType[*sr.ResponseError](err); !ok || refusal.ErrorCode != code {
		t.Errorf("got %v, want code %d", err, code)
	}
}

func TestClientEvolvesEachFormat(t *testing.T) {
	for _, c := range []struct {
		format                           sr.SchemaType
		name, part, order, narrow, wider string
	}{
		{sr.TypeAvro, "Part", `{"type":"record","name":"Part","fields":[]}`,
			`{"type":"record","name":"Order","fields":[{"name":"part","type":"Part"},{"name":"amount","type":"%s"}]}`, "int", "long"},
		{sr.TypeProtobuf, "part.proto", `syntax = "proto3"; package shop; message Part {}`,
			`syntax = "proto3"; package shop; import "part.proto"; message Order { Part part = 1; %s amount = 2; }`, "int32", "int64"},
		{sr.TypeJSON, "part.json", `{"type":"object"}`,
			`{"type":"object","properties":{"part":{"$ref":"part.json"},"amount":{"type":"%s"}}}`, "integer", "number"},
	} {
		t.Run(c.format.String(), func(t *testing.T) {
			client, ctx := must(sr.NewClient(sr.URLs(registrytest.Start(t)))), t.Context()
			order := func(amount string) sr.Schema {
				return sr.Schema{Type: c.format, Schema: fmt.Sprintf(c.order, amount),
					References: []sr.SchemaReference{{Name: c.name, Subject: "shared/part", Version: 1}}}
			}
			must(client.CreateSchema(ctx, "shared/part", sr.Schema{Type: c.format, Schema: c.part}))
			must(client.CreateSchema(ctx, "orders", order(c.narrow)))
			second := must(client.CreateSchema(ctx, "orders", order(c.wider)))
			wantPrinted(t, []int{second.Version, second.ID}, "[2 3]")
			wantPrinted(t, must(client.CreateSchema(ctx, "copy", order(c.wider))).ID, "3")
			wantPrinted(t, must(client.LookupSchema(ctx, "orders", order(c.narrow))).Version, "1")
			wantPrinted(t, must(client.SchemaByGUID(ctx, second.GUID)).Schema, fmt.Sprint(must(client.SchemaByID(ctx, 3))))
			wantPrinted(t, must(client.SchemaIDsByGUID(ctx, second.GUID)), "[{. 3}]")
			wantPrinted(t, must(client.SchemaTextByID(ctx, 3)), must(client.SchemaTextByVersion(ctx, "orders", -1)))
			wantPrinted(t, must(client.SubjectsByID(ctx, 3)), "[copy orders]")
			wantPrinted(t, len(must(client.SchemaReferences(ctx, "shared/part", 1))), "3")
			wantPrinted(t, len(must(client.AllSchemas(sr.WithParams(ctx, sr.LatestOnly)))), "3")
			if c.format == sr.TypeProtobuf {
				serialized := must(client.SchemaByID(sr.WithParams(ctx, sr.Format("serialized")), 3))
				must(base64.StdEncoding.DecodeString(serialized.Schema))
				wantPrinted(t, must(client.LookupSchema(ctx, "orders", serialized)).ID, "3")
			}

			verdict := must(client.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), "orders", -1, order("string")))
			if verdict.Is || !strings.Contains(fmt.Sprint(verdict.Messages), "amount") {
				t.Errorf("got %+v, want a refusal that names the field", verdict)
			}
			_, err := client.CreateSchema(ctx, "orders", order("string"))
			wantCode(t, err, 409)

			wantCode(t, client.DeleteSchema(ctx, "shared/part", 1, sr.SoftDelete), 42206)
			for _, how := range []sr.DeleteHow{sr.SoftDelete, sr.HardDelete} {
				must(client.SchemaByID(ctx, 3))
				wantPrinted(t, must(client.DeleteSubject(ctx, "orders", how)), "[1 2]")
				must(client.DeleteSubject(ctx, "copy", how))
				must(client.DeleteSubject(ctx, "shared/part", how))
			}
			_, err = client.SchemaByID(ctx, 3)
			wantCode(t, err, 40403)
		})
	}
}

func TestClientImportsIntoContext(t *testing.T) {
	client, ctx := must(sr.NewClient(sr.URLs(registrytest.Start(t)))), sr.InContext(t.Context(), ".old")
	wantPrinted(t, must(client.SupportedTypes(ctx)), "[AVRO PROTOBUF JSON]")
	wantPrinted(t, client.SetMode(ctx, sr.ModeImport), "[{ IMPORT <nil>}]")
	wantPrinted(t, client.Mode(t.Context()), "[{ READWRITE <nil>}]")
	must(client.CreateSchemaWithIDAndVersion(ctx, "s", sr.Schema{Schema: `"int"`}, 70, 5))
	wantPrinted(t, client.ResetMode(ctx), "[{ IMPORT <nil>}]")
	wantPrinted(t, client.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatNone}, "s")[0].Err, "<nil>")
	wantPrinted(t, client.Compatibility(ctx, "s")[0].Level, "NONE")
	next := must(client.CreateSchema(ctx, "s", sr.Schema{Schema: `"string"`}))
	wantPrinted(t, []any{next.Subject, next.Version, next.ID}, "[:.old:s 6 71]")
	wantPrinted(t, client.ResetCompatibility(ctx, "s")[0].Level, "NONE")
	wantPrinted(t, must(client.Contexts(ctx)), "[. .old]")
	wantCode(t, client.DeleteContext(ctx, ".old"), 42211)
	must(client.DeleteSubject(ctx, "s", sr.SoftDelete))
	must(client.DeleteSubject(ctx, "s", sr.HardDelete))
	wantPrinted(t, client.DeleteContext(ctx, ".old"), "<nil>")
	wantPrinted(t, must(client.Contexts(ctx)), "[.]")
}
