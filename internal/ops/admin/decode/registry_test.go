package decode

import (
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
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
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/schemas"
)

func framed(id uint32, payload string) string {
	return string(binary.BigEndian.AppendUint32([]byte{0}, id)) + payload
}

func newDecoder(t *testing.T, urls string, props client.Properties) *Decoder {
	t.Helper()
	d, err := New(urls, props)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// serve returns a registry's URL and the number of its requests.
func serve(t *testing.T, handler http.HandlerFunc) (string, *atomic.Int64) {
	requests := new(atomic.Int64)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		handler(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL, requests
}

func register(t *testing.T, url, subject string, s sr.Schema) sr.SubjectSchema {
	t.Helper()
	c, err := sr.NewClient(sr.URLs(url))
	if err != nil {
		t.Fatal(err)
	}
	created, err := c.CreateSchema(t.Context(), subject, s)
	if err != nil {
		t.Fatal(err)
	}
	return created
}

// intRegistry returns a registry whose schema 1 is an Avro int.
func intRegistry(t *testing.T) http.Handler {
	handler := registrytest.NewHandler()
	url, _ := serve(t, handler.ServeHTTP)
	register(t, url, "int", sr.Schema{Schema: `"int"`})
	return handler
}

func refer(name, subject string) []sr.SchemaReference {
	return []sr.SchemaReference{{Name: name, Subject: subject, Version: 1}}
}

func TestRegistry(t *testing.T) {
	protobuf := sr.Schema{Type: sr.TypeProtobuf, References: refer("dir/order.proto", "dir/order.proto"),
		Schema: `syntax = "proto3"; import "dir/order.proto"; message A {} message B { shop.Other.Inner inner = 1; }`}
	url, requests := serve(t, registrytest.NewHandler().ServeHTTP)
	register(t, url, "order", sr.Schema{Schema: avroOrder})
	register(t, url, "dir/order.proto", sr.Schema{Type: sr.TypeProtobuf, Schema: protoOrder})
	register(t, url, "json", sr.Schema{Type: sr.TypeJSON, Schema: `{"type":"object"}`})
	register(t, url, "avro", sr.Schema{Schema: `["null","shop.Order"]`, References: refer("shop.Order", "order")})
	guid, err := hex.DecodeString(strings.ReplaceAll(register(t, url, "protobuf", protobuf).GUID, "-", ""))
	if err != nil {
		t.Fatal(err)
	}
	d := newDecoder(t, "", client.Properties{"schema.registry.url": url})
	var first int64
	for round := range 2 {
		expect(t, decodeValue(d, framed(4, "\x02"+string(encodeAvroOrder(t)))), decodedAvroOrder)
		expect(t, decodeValue(d, framed(5, "\x02\x02\x0a\x03\x0a\x01a")), `protobuf {"inner":{"name":"a"}}`)
		expect(t, decodeValue(d, framed(5, "\x00")), `protobuf {}`)
		expect(t, decodeValue(d, "\x0a\x00", kgo.RecordHeader{Key: "__value_schema_id", Value: []byte("\x01" + string(guid) + "\x02\x02")}),
			`protobuf {"inner":{"name":""}}`)
		expect(t, decodeValue(d, framed(3, `{"a": "\u00e9"}`)), `json-schema {"a":"é"}`)
		expect(t, decodeValue(d, framed(3, `{`)), "error: schema 3: it is not JSON")
		expect(t, decodeValue(d, framed(6, "")), "error: schema 6: the schema registry does not have it")
		expect(t, decodeValue(d, framed(6, "\x00\x00\x00")), "int64 100663296")
		if round == 0 {
			first = requests.Load()
			setExpiry(d.registry, time.Now().Add(time.Hour))
		}
	}
	if requests.Load() != first {
		t.Errorf("%d requests repeated what was cached", requests.Load()-first)
	}
}

func TestGuessKeepsTheRegistrysFailure(t *testing.T) {
	for status, want := range map[int]error{
		http.StatusForbidden: schemas.ErrForbidden, http.StatusServiceUnavailable: schemas.ErrUnavailable, http.StatusNotFound: nil,
	} {
		url, _ := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
		d := newDecoder(t, url, nil)
		d.discovered = true
		if v := d.detect(t.Context(), []byte(framed(1, "\x04ab")), nil); v.Format != Int64 || !errors.Is(v.Err, want) {
			t.Errorf("status %d: got %s with error %v, want int64 with %v", status, v.Format, v.Err, want)
		}
	}
}

func setExpiry(r *registry, at time.Time) {
	for _, c := range r.cache {
		c.expires = at
	}
	if r.outage.err != nil {
		r.outage.expires = at
	}
}

func TestOutageIsRememberedAndEnds(t *testing.T) {
	var up atomic.Bool
	handler := intRegistry(t)
	url, requests := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if !up.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		handler.ServeHTTP(w, r)
	})
	d := newDecoder(t, url, nil)
	for id := range uint32(10) {
		expect(t, decodeValue(d, framed(id+1, "\x02")), "error: unavailable: status 503")
		setExpiry(d.registry, time.Now().Add(time.Hour))
	}
	if requests.Load() != 1 {
		t.Errorf("%d requests during an outage", requests.Load())
	}
	up.Store(true)
	setExpiry(d.registry, time.Time{})
	expect(t, decodeValue(d, framed(1, "\x02")), "avro 1")
}

func TestCacheIsBoundedAndKeepsSchemas(t *testing.T) {
	r := newDecoder(t, "http://127.0.0.1:1", nil).registry
	r.put(schemaID{number: 1}, cached{schema: jsonSchema{}})
	for n := range 2 * maxCached {
		r.put(schemaID{number: 2 + n}, cached{err: schemas.ErrNotFound})
	}
	if _, ok := r.get(schemaID{number: 1}); !ok || len(r.cache) != maxCached {
		t.Errorf("%d entries; the schema is among them: %t", len(r.cache), ok)
	}
	for n := range 10 {
		r.put(schemaID{number: n}, cached{schema: jsonSchema{}, bytes: maxSchemaBytes})
	}
	if len(r.cache) != maxCachedBytes/maxSchemaBytes || r.bytes != maxCachedBytes {
		t.Errorf("%d entries of %d bytes", len(r.cache), r.bytes)
	}
}

func TestRegistryCannotMisleadTheDecoder(t *testing.T) {
	var links atomic.Int64
	other, otherRequests := serve(t, http.NotFound)
	url, _ := serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/schemas/ids/1":
			fmt.Fprintf(w, `{"schema":"%s"}`, strings.Repeat(" ", 3*maxSchemaBytes))
		case "/schemas/ids/2":
			json.NewEncoder(w).Encode(sr.Schema{Schema: `"int"`, References: refer("up", "..")})
		case "/schemas/ids/4":
			json.NewEncoder(w).Encode(sr.Schema{Schema: `"Gone"`, References: refer("Gone", "gone")})
		case "/subjects/gone/versions/1":
			http.NotFound(w, r)
		case "/schemas/ids/5":
			http.Redirect(w, r, other+r.URL.Path, http.StatusFound)
		default: // an endless chain of references
			next := fmt.Sprint(links.Add(1))
			json.NewEncoder(w).Encode(sr.Schema{Schema: `"int"`, References: refer(next, next)})
		}
	})
	d := newDecoder(t, url, nil)
	for i, want := range []string{"more than 4 MiB", "no valid subject", "more than 1000 references", `referenced subject "gone"`, "redirects to other hosts"} {
		expect(t, decodeValue(d, framed(uint32(i+1), "")), "error: "+want)
	}
	if otherRequests.Load() != 0 {
		t.Error("a redirect was followed")
	}
}

func TestCredentialsAreSentAndNeverShown(t *testing.T) {
	handler := intRegistry(t)
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "s3cret" && r.Header.Get("Authorization") != "Bearer s3cret" {
			http.Error(w, `{"message":"refused `+password+`"}`, http.StatusUnauthorized)
			return
		}
		handler.ServeHTTP(w, r)
	}))
	defer server.Close()
	host := server.Listener.Addr().String()
	for _, tc := range [][5]string{
		{"", server.URL, "basic.auth.user.info", "me:s3cret", "avro 1"},
		{server.URL, "", "bearer.auth.token", "s3cret", "avro 1"},
		{"", "https://me:s3cret@" + host, "", "", "avro 1"},
		{"", "https://me:s3cret2@" + host, "", "", "error: status 401"},
		{"", "https://me:1/s3cret@" + host, "", "", "error: percent-encoded"},
		{"", "me:s3cret@" + host, "", "", "error: must look like"},
		{"", server.URL, "basic.auth.user.info", "s3cret", "error: must be user:password"},
		{server.URL, "https://127.0.0.1:1", "basic.auth.user.info", "me:s3cret", "error: certificate"}, // another registry's settings
	} {
		v := decodeValue(newDecoder(t, tc[0], client.Properties{
			"schema.registry.url": tc[1], tc[2]: tc[3], "schema.registry.ssl.truststore.type": "PEM",
			"schema.registry.ssl.truststore.certificates": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})),
		}), framed(1, "\x02"))
		if expect(t, v, tc[4]); strings.Contains(show(v), "s3cret") {
			t.Errorf("a password is shown: %v", v.Err)
		}
	}
}
