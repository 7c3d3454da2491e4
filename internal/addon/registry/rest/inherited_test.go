package rest_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/registrytest"
	"weir/internal/addon/registry/rest"
)

// inherit returns a store with one record of another registry.
func inherit(t *testing.T, key, value string) *registrytest.Store {
	store := new(registrytest.Store)
	must(0, store.Write(t.Context(), func(*registry.State) ([]registry.Record, error) {
		return []registry.Record{{Key: []byte(key), Value: []byte(value)}}, nil
	}))
	return store
}

func TestImportStoresAnyText(t *testing.T) {
	const guid = "00000000-0000-0000-0000-000000000007"
	store := new(registrytest.Store)
	play(t, store, registry.AllowAll, `
		PUT /mode {"mode":"IMPORT"} => {"mode":"IMPORT"}
		POST /subjects/a/versions {"id":1,"schema":"{ 'type': 'int' }","guid":"7"} => !42201
		POST /subjects/a/versions {"id":1,"schema":"{ 'type': 'int' }","guid":"`+guid+`"} => {"id":1}
		GET /schemas/guids/`+guid+` => {"guid":"`+guid+`","schema":"{ 'type': 'int' }"}
		POST /subjects/a/versions {"id":2,"schema":"{'type':'odd','doc':'a b'}"} => {"id":2}
		POST /subjects/p/versions {"id":3,"schemaType":"PROTOBUF","schema":"odd A {\n}\n"} => {"id":3}
		POST /subjects/early/versions {"id":5,`+referring(`['F']`, "F", 1)[1:]+` => {"id":5}`)

	var auditor rest.Auditor
	wantAudit := func(ctx context.Context, access registry.Access, want string) {
		t.Helper()
		var h registry.Health
		auditor.Audit(ctx, must(store.State(ctx)), access, &h)
		if got := fmt.Sprint(h.Unparsed, h.Unchecked, h.Importing); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	wantAudit(ended, registry.AllowAll, "{0 []} 4 {1 [the default context]}")
	wantAudit(t.Context(), func(_ registry.Operation, s registry.Subject) bool { return s.Name == "a" },
		"{3 [a version 2]} 0 {1 []}")

	play(t, store, registry.AllowAll, `
		POST /subjects/F/versions {"id":4,"schema":"{'type':'fixed','name':'F','size':1}"} => {"id":4}
		PUT /mode {"mode":"READWRITE"} => {"mode":"READWRITE"}
		POST /subjects/a/versions {"schema":"'int'"} => {"id":1}
		POST /subjects/a/versions {"schema":"{ 'doc': 'a b', 'type': 'odd' }"} => {"id":2}
		POST /subjects/a {"schema":"{'type':'odd','doc':'ab'}"} => !42201
		POST /subjects/p/versions {"schemaType":"PROTOBUF","schema":"// note\nodd A{/* note */}"} => {"id":3}
		POST /subjects/p/versions {"schemaType":"PROTOBUF","schema":"oddA {}"} => !42201
		POST /subjects/p/versions {"schema":"'int'"} => !409
		POST /subjects/a/versions {"schema":"'string'"} => !409
		POST /subjects/a/versions {"schema":"'long'"} => {"id":6}
		DELETE /subjects/a/versions/2 => 2`)
	wantAudit(t.Context(), registry.AllowAll, "{1 [p version 1]} 0 {0 []}")
	wantAudit(ended, registry.AllowAll, "{1 [p version 1]} 0 {0 []}")
}

func TestUnknownSettingsAreKept(t *testing.T) {
	store := inherit(t, `{"keytype":"CONFIG","subject":"s","magic":0}`, `{"subject":"s","ts":1,"future":[1]}`)
	play(t, store, registry.AllowAll, `
		PUT /config/s {"compatibility":"FULL","new":2} => {"compatibility":"FULL","new":2}
		PUT /config/s {"validateFields":true} => {"validateFields":true}
		PUT /config/s {"validateFields":"yes"} => !400
		PUT /config/s {"level":"NONE"} => !42203
		PUT /config/s {"compatibility":"NONE","big":"`+strings.Repeat("x", 1<<16)+`"} => !42209
		GET /config/s => {"compatibilityLevel":"FULL","future":[1],"new":2,"validateFields":true}`)
}

func TestInheritedMetadataAndRulesMatchAsTheyWereSent(t *testing.T) {
	store := inherit(t, `{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}`, `{"id":1,"schema":"\"int\"",
		"metadata":{"tags":{"f":["A","B"]},"properties":{"confluent:version":"1"}},
		"ruleSet":{"domainRules":[{"name":"r","kind":"TRANSFORM","mode":"WRITEREAD","disabled":false}]}}`)
	play(t, store, registry.AllowAll, `
		POST /subjects/s/versions {"schema":"'int'","metadata":{"tags":{"f":["B","A"]}}} => {"id":1}
		POST /subjects/s/versions {"schema":"'int'","ruleSet":{"domainRules":[{"name":"r"}]}} => {"id":1}
		POST /subjects/s {"schema":"'int'","ruleSet":{"domainRules":[{"name":"r","disabled":true}]}} => !40403
		POST /subjects/s {"schema":"'int'","metadata":{"tags":{"f":["A"]}}} => !40403
		POST /subjects/s/versions {"schema":"'long'"} => {"id":2}`)
	next := must(must(store.State(t.Context())).Version(registry.Subject{Name: "s"}, 2, false))
	if next.Properties()["confluent:version"] != "2" {
		t.Errorf("version 2 has the metadata %s", next.Metadata)
	}
}
