package records

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/registry/registrytest"
	"weir/internal/common/base/textfile"
	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/console/pagetest"
	"weir/internal/ops/console/subjects"
	"weir/internal/ops/console/web"
)

const (
	producePath = "/records/produce"
	blankForm   = producePath + "?topic=t"

	avroOrder  = `{"type":"record","name":"O","fields":[{"name":"item","type":"string"}]}`
	jsonOrder  = `{"type":"object","properties":{"item":{"type":"string"}}}`
	protoOrder = `syntax = "proto3"; message A { int32 a = 1; } message O { string item = 1; int32 n = 2; }`

	rawWarning     = "does not use the schema"
	unknownWarning = "Cannot check whether this topic has a schema"
)

type schemaRig struct {
	rig
	registry *sr.Client
	down     atomic.Bool
}

func newSchemaRig(t *testing.T, partitions int32) *schemaRig {
	r := &schemaRig{rig: newRig(t, partitions)}
	handler := registrytest.NewHandler()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if r.down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		handler.ServeHTTP(w, req)
	}))
	t.Cleanup(server.Close)
	var err error
	r.registry, err = sr.NewClient(sr.URLs(server.URL))
	r.check(err)
	r.Console = pagetest.New(t, r.bootstrap, func(router *web.Router) {
		Register(router, func(*web.Request) (*decode.Decoder, error) { return decode.New(server.URL, nil) },
			subjects.Registry{Open: func(*web.Request) (*sr.Client, error) { return r.registry, nil }})
	})
	return r
}

// addSchema returns the bytes with which the schema's records begin.
func (r *schemaRig) addSchema(subject string, format sr.SchemaType, text string) string {
	r.t.Helper()
	id, err := r.registry.RegisterSchema(r.t.Context(), subject, sr.Schema{Type: format, Schema: text}, -1, -1)
	r.check(err)
	return string([]byte{0, 0, 0, 0, byte(id)})
}

// expectWritten confirms a preview, and compares one part of the new record.
func (r *schemaRig) expectWritten(preview string, p part, want string) {
	r.t.Helper()
	link := linkTo(r.Confirm(preview, "t"), "Show the record")
	if got := r.Get(strings.Replace(link, "/record?", "/download?", 1) + "&part=" + string(p)); got != want {
		r.t.Errorf("the %s is %q, want %q", p, got, want)
	}
}

func (r *schemaRig) expectNoWarning(preview string) {
	r.t.Helper()
	r.Expect(preview, "Review the change")
	r.ExpectNone(preview, rawWarning, unknownWarning)
}

// formFor writes a record, and returns the page of Produce again.
func (r *schemaRig) formFor(rec *kgo.Record) string {
	r.produce(r.producer(), rec)
	return r.Get(fmt.Sprint(blankForm, "&partition=0&offset=", rec.Offset))
}

func TestProduceEncodesEveryFormat(t *testing.T) {
	r := newSchemaRig(t, 1)
	for _, c := range []struct {
		format                   sr.SchemaType
		schema, message, payload string
	}{
		{sr.TypeAvro, avroOrder, "", "\x06tea"},
		{sr.TypeProtobuf, protoOrder, "O", "\x02\x02\x0a\x03tea"},
		{sr.TypeJSON, jsonOrder, "", `{"item":"tea"}`},
	} {
		r.expectNoWarning(r.Submit(r.Get(blankForm), producePath, "value", "plain"))
		id := r.addSchema("t-value", c.format, c.schema)
		refused := r.Submit(r.Get(blankForm), producePath, "value", `{"item":  7}`, "value-message", c.message)
		r.Expect(refused, `{"item":  7}</textarea>`)
		_, cause, _ := strings.Cut(refused, "Cannot encode the value")
		cause, _, _ = strings.Cut(cause, "</div>")
		r.Expect(cause, "item")

		preview := r.Submit(refused, producePath, "value", textfile.BOM+"{\n \"item\": \"tea\"\n}\n",
			"headers", "__value_schema_id=stale")
		r.Expect(preview, `'{"item":"tea"}' --partition 0 --value-subject t-value --value-version`)
		r.ExpectNone(preview, rawWarning, "stale")
		r.expectWritten(preview, valuePart, id+c.payload)
		_, err := r.registry.DeleteSubject(t.Context(), "t-value", sr.SoftDelete)
		r.check(err)
	}
	r.Expect(r.Post(producePath, "topic", "t", "value-format", "schema", "value", "{\n“a”: 1}"), "line 2")
	r.Expect(r.Post(producePath, "topic", "t", "value-format", "schema", "value", "1"), `no subject "t-value"`)
}

func TestEncodedKeyChoosesThePartition(t *testing.T) {
	const partitions = 7
	r := newSchemaRig(t, partitions)
	id := r.addSchema("t-key", sr.TypeAvro, `"string"`)
	form := r.Get(blankForm)
	for _, key := range []string{"a", "b", "c"} {
		want := &kgo.Record{Key: []byte(id + "\x02" + key)}
		partition := kgo.StickyKeyPartitioner(nil).ForTopic("t").Partition(want, partitions)
		preview := r.Submit(form, producePath, "key", `"`+key+`"`, "value-format", "null", "partitioner", "murmur2")
		r.Expect(preview, fmt.Sprint("--partition ", partition, " --key-subject t-key"), "--tombstone")
		r.expectWritten(preview, keyPart, string(want.Key))
	}
	preview := r.Submit(form, producePath, "value", "without a key")
	r.expectNoWarning(preview)
	r.ExpectNone(preview, "--key")
}

func TestTombstoneInAnotherEncodingIsRefused(t *testing.T) {
	r := newSchemaRig(t, 1)
	id := r.addSchema("t-key", sr.TypeAvro, `"string"`)
	form := r.Get(blankForm)
	r.expectWritten(r.Submit(form, producePath, "key", `"a"`, "value", "v"), keyPart, id+"\x02a")
	r.Expect(r.Submit(form, producePath, "key", "a", "key-format", "", "value-format", "null"), "delete nothing")
	r.Expect(r.Submit(form, producePath, "key", `"a"`, "value-format", "null"), "--tombstone")
}

func TestRawBytesStayPossibleWithAWarning(t *testing.T) {
	r := newSchemaRig(t, 1)
	id := r.addSchema("t-value", sr.TypeAvro, avroOrder)
	const order = `{"item":"tea"}`
	preview := r.Post(producePath, "topic", "t", "value", order)
	r.Expect(preview, rawWarning+" of t-value")
	r.expectWritten(preview, valuePart, order)
	r.expectNoWarning(r.Post(producePath, "topic", "t", "value", "000000000100", "value-format", "hex"))

	form := r.Get(blankForm)
	r.down.Store(true)
	refused := r.Submit(form, producePath, "value", order)
	r.Expect(refused, "Cannot load the schema of the value", unknownWarning)
	preview = r.Submit(refused, producePath, "value-format", "")
	r.Expect(preview, unknownWarning)
	r.expectWritten(preview, valuePart, order)
	again := r.formFor(kgo.StringRecord(id + "\x06tea"))
	r.expectWritten(r.Submit(again, producePath), valuePart, id+"\x06tea")

	r.down.Store(false)
	r.expectWritten(r.Submit(refused, producePath), valuePart, id+"\x06tea")
}

func TestOnlyAMissingRegistryMeansNoSchema(t *testing.T) {
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		<-r.Context().Done()
	}))
	defer silent.Close()
	registry, err := sr.NewClient(sr.URLs(silent.URL), sr.HTTPClient(silent.Client()))
	if err != nil {
		t.Fatal(err)
	}
	outOfReach := errors.Join(schemas.ErrNoRegistry, schemas.ErrOutOfReach)
	for failure, warns := range map[error]bool{nil: true, outOfReach: true, schemas.ErrNoRegistry: false} {
		a := &area{lookupTimeout: 10 * time.Millisecond}
		a.registry.Open = func(*web.Request) (*sr.Client, error) { return registry, failure }
		found := a.readTopicSchemas(&web.Request{Ctx: t.Context()}, "t", bothParts())
		if (found.renderFailure() != nil) != warns {
			t.Errorf("with the error %v, the result is %+v", failure, found)
		}
	}
}

func TestProduceAgainKeepsWhatIsNotEdited(t *testing.T) {
	r := newSchemaRig(t, 1)
	avro := r.addSchema("t-value", sr.TypeAvro, avroOrder)
	r.addSchema("t-value", sr.TypeAvro, `{"type":"record","name":"O","fields":[]}`)
	union := r.addSchema("union", sr.TypeAvro, `["int","long"]`)
	proto := r.addSchema("proto", sr.TypeProtobuf, protoOrder) + "\x02\x02"
	json := r.addSchema("json", sr.TypeJSON, jsonOrder)
	const decoded, asBytes = `"item": "`, "is shown as raw bytes"
	for _, c := range []struct{ value, shown string }{
		{value: avro + "\x06tea", shown: decoded},
		{value: avro + "\x0c\r\n\x00\u202e", shown: decoded},
		{value: avro + "\x02\xff", shown: asBytes},
		{value: union + "\x02\x02", shown: asBytes}, // a long that would become an int
		{value: proto + "\x0a\x01a\x48\x01", shown: "@unknown"},
		{value: proto + "\x10\x01\x0a\x01a", shown: decoded},
		{value: json + `{"item": "\u00e9", "n": 1.10}`, shown: decoded},
		{value: json + `{"item":7}`, shown: asBytes},
		{value: "\x00\x00\x00\x00\x63\x02", shown: asBytes},
		{value: `{"item": "plain"}`, shown: decoded},
	} {
		form := r.formFor(kgo.StringRecord(c.value))
		r.Expect(form, c.shown)
		r.expectWritten(r.Submit(form, producePath, "headers", "retry=1"), valuePart, c.value)
	}

	spaced := r.formFor(kgo.StringRecord(json + `{"item": "a"}`))
	r.Expect(r.Submit(spaced, producePath), "valueBase64")
	r.expectWritten(r.Submit(spaced, producePath, "value", `{"item": "b"}`), valuePart, json+`{"item":"b"}`)

	form := r.formFor(kgo.KeyStringRecord(json+`{"item": "a"}`, avro+"\x06tea"))
	preview := r.Submit(form, producePath, "value", `{"item":"rice"}`)
	r.expectWritten(preview, keyPart, json+`{"item": "a"}`)
	r.expectWritten(preview, valuePart, avro+"\x08rice")
	r.Expect(r.Get(linkTo(form, "Edit the bytes instead")), "06746561</textarea>")

	inHeader := kgo.KeyStringRecord(avro+"\x02k", "\x06tea")
	inHeader.Headers = []kgo.RecordHeader{{Key: "__value_schema_id", Value: []byte(avro)}}
	preview = r.Submit(r.formFor(inHeader), producePath)
	r.Expect(preview, "__value_schema_id", `"k"`)
	r.ExpectNone(preview, rawWarning)
	r.Expect(r.Submit(r.formFor(inHeader), producePath, "value", "{}", "value-format", ""), rawWarning)
	r.expectWritten(preview, keyPart, avro+"\x02k")
	r.expectWritten(preview, valuePart, "\x06tea")
}

func TestPreviewShowsWhatIsWritten(t *testing.T) {
	r := newSchemaRig(t, 1)
	const schema = `["null",{"type":"record","name":"O","fields":[{"name":"n","type":"int","default":4711}]}]`
	r.addSchema("t-value", sr.TypeAvro, schema)
	form := r.Get(blankForm)
	preview := r.Submit(form, producePath, "value", "{}")
	r.Expect(preview, ">4711<", "version 1 of t-value")
	r.ExpectNone(preview, "tombstone", "are not run")
	r.Expect(r.Submit(form, producePath, "value", "{}", "value-version", "latest"), "Review the change")
	r.Expect(r.Submit(form, producePath), "or choose the value format Null")
	r.Expect(r.Submit(form, producePath, "value", "null"), "not a tombstone")

	rules := &sr.SchemaRuleSet{DomainRules: []sr.SchemaRule{{Name: "secret", Type: "ENCRYPT"}}}
	_, err := r.registry.RegisterSchema(t.Context(), "t-value", sr.Schema{Schema: schema, SchemaRuleSet: rules}, -1, -1)
	r.check(err)
	r.Expect(r.Submit(form, producePath, "value", "{}"), "are not run")
}
