package rest_test

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/registrytest"
	"weir/internal/addon/registry/rest"
	"weir/internal/common/config"
)

// owning may do everything, but change the settings of only some topics.
func owning(topics ...string) registry.Access {
	return func(op registry.Operation, subject registry.Subject) bool {
		return op != registry.AlterConfig || slices.Contains(topics, subject.Topic())
	}
}

func requiring(r config.Requirement) *registrytest.Store {
	return &registrytest.Store{Enforced: map[string]config.Requirement{"t": r}}
}

func TestOwnerControlsTheSubjectsOfATopic(t *testing.T) {
	store := requiring(config.Requirement{Value: config.TopicName})
	play(t, store, owning(), `POST /subjects/t-value/versions {"schema":"'int'"} => !40301`)
	play(t, store, owning("t"), `POST /subjects/t-value/versions {"schema":"'int'"} => {"id":1}`)
	play(t, store, owning("u"), `
		POST /subjects/t-value/versions {"schema":"{'type':'int'}"} => {"id":1}
		POST /subjects/t-value/versions {"schema":"'long'"} => !40301
		POST /subjects/t-value/versions {"metadata":{"properties":{"a":"b"}}} => !40301
		POST /subjects/:.:t-value/versions {"schema":"'long'"} => !40301
		POST /contexts/./subjects/t-value/versions {"schema":"'long'"} => !40301
		DELETE /subjects/t-value/versions/1 => !40301
		DELETE /subjects/t-value => !40301
		PUT /config/u {"alias":"t-value"} => {"alias":"t-value"}
		POST /subjects/u/versions {"schema":"'long'"} => !40301
		DELETE /subjects/u => !40301
		GET /subjects/t-value/versions => [1]
		POST /subjects/t-key/versions {"schema":"'int'"} => {"id":1}
		POST /subjects/t-eu-value/versions {"schema":"'int'"} => {"id":1}
		POST /subjects/:.test:t-value/versions {"schema":"'int'"} => {"id":1}`)
	w := httptest.NewRecorder()
	rest.New(store).Serve(w, httptest.NewRequest(http.MethodDelete, "/subjects/t-value", nil), owning())
	if !strings.Contains(w.Body.String(), "needs ALTER_CONFIGS on the topic 't'") {
		t.Errorf("the refusal is %s", w.Body)
	}
	play(t, store, owning("t"), `DELETE /subjects/t-value => [1]`)
	play(t, store, owning(), `POST /subjects/t-value/versions {"schema":"'int'"} => !40301`)
}

func TestOwnerControlsTheTargetOfAnAlias(t *testing.T) {
	store := requiring(config.Requirement{Key: config.TopicName, Context: ".shop"})
	play(t, store, owning("t"), `PUT /config/:.shop:t-key {"alias":":.:shared"} => {"alias":":.:shared"}`)
	play(t, store, owning("shared"), `
		POST /subjects/shared/versions {"schema":"'int'"} => !40301
		PUT /config/shared {"compatibility":"NONE"} => !40301
		PUT /mode/shared {"mode":"READONLY"} => !40301
		POST /subjects/t-key/versions {"schema":"'int'"} => {"id":1}`)
	play(t, store, owning("t"), `POST /subjects/shared/versions {"schema":"'int'"} => {"id":1}`)
}

func TestOwnerControlsSubjectsWithTopicAndType(t *testing.T) {
	store := requiring(config.Requirement{Value: config.TopicRecordName})
	const fixed = `{"schema":"{'type':'fixed','name':'F','namespace':'a','size':1}"}`
	play(t, store, owning("t-a.F", "t-eu", "t-M.N"), `
		POST /subjects/t-a.F/versions `+fixed+` => !40301
		POST /subjects/t-M.N/versions {"schemaType":"PROTOBUF","schema":"message M { message N {} }"} => !40301
		POST /subjects/t-eu-value/versions {"schemaType":"JSON","schema":"{'title':'eu-value'}"} => !40301
		POST /subjects/t-eu-value/versions `+fixed+` => {"id":1}
		POST /subjects/:.test:t-a.F/versions `+fixed+` => {"id":1}
		POST /subjects/a.F/versions `+fixed+` => {"id":1}`)
	play(t, store, owning("t"), `POST /subjects/t-a.F/versions `+fixed+` => {"id":1}`)
	play(t, store, owning("t-a.F"), `
		POST /subjects/t-a.F/versions `+fixed+` => {"id":1}
		PUT /config/t-a.F {"compatibility":"NONE"} => !40301
		DELETE /subjects/t-a.F => !40301`)
	play(t, store, owning("t"), `DELETE /subjects/t-a.F => [1]`)
	play(t, store, owning("t-a.F"), `DELETE /subjects/t-a.F?permanent=true => !40301`)
}

func TestSubjectsOfTypesHaveTheirOwnOwners(t *testing.T) {
	store := requiring(config.Requirement{Value: config.RecordName})
	const register = `POST /subjects/F/versions {"schema":"{'type':'fixed','name':'F','size':1}"} => `
	play(t, store, owning("t"), register+`!40301`)
	play(t, store, owning("F"), register+`!40301`) // it could write the new schema to t
	play(t, store, owning(), `
		POST /subjects/u-value/versions {"schemaType":"JSON","schema":"{'title':'u-value'}"} => !40301
		POST /subjects/u-value/versions {"schemaType":"JSON","schema":"{'title':'U'}"} => {"id":1}
		POST /subjects/:.test:int/versions {"schema":"'int'"} => {"id":1}`)
	stranger := func(_ registry.Operation, subject registry.Subject) bool { return subject.Name == "F" }
	play(t, store, stranger, register+`{"id":2}`)
	play(t, store, owning("F", "t"), `DELETE /subjects/F => [1]`)
}

// Generated code has its own order of declarations, for which a serializer would otherwise register a new version.
func TestWriterFindsTheOwnersProtobufFile(t *testing.T) {
	store := requiring(config.Requirement{Value: config.TopicName})
	post := func(fields string) string {
		return `POST /subjects/t-value/versions {"schemaType":"PROTOBUF","schema":"syntax = 'proto3'; ` +
			`message M { ` + fields + ` }"} => `
	}
	play(t, store, owning("t"), post("int32 b = 2; int32 a = 1;")+`{"id":1}`)
	play(t, store, owning(), post("int32 a = 1; int32 b = 2;")+`{"id":1}`)
	play(t, store, owning(), post("int32 a = 1; int32 b = 2; int32 c = 3;")+`!40301`)
	play(t, store, owning("t"), `PUT /mode/t-value {"mode":"READONLY"} => {"mode":"READONLY"}`)
	play(t, store, owning(), post("int32 a = 1; int32 b = 2;")+`{"id":1}`)
}
