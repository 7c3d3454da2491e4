package rest_test

import (
	"fmt"
	"testing"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/registrytest"
)

// referring returns the body of a schema with one reference.
func referring(text, subject string, version int) string {
	return fmt.Sprintf(`{"schema":"%s","references":[{"name":%q,"subject":%[2]q,"version":%d}]}`,
		text, subject, version)
}

func TestRightsExtendToImports(t *testing.T) {
	const (
		unit   = `{"schema":"{'type':'enum','name':'Unit','symbols':['A']}"}`
		secret = `{"schema":"{'type':'enum','name':'Unit','symbols':['A','SECRET']}"}`
	)
	money := referring(`{'type':'record','name':'Money','fields':[{'name':'u','type':'Unit'}]}`, "Unit", 1)
	store := new(registrytest.Store)
	play(t, store, registry.AllowAll, `
		POST /subjects/Unit/versions `+unit+` => {"id":1}
		POST /subjects/Unit/versions `+secret+` => {"id":2}
		POST /subjects/Money/versions `+money+` => {"id":3}
		POST /subjects/orders/versions `+referring(`['Money']`, "Money", 1)+` => {"id":4}
		POST /subjects/pay/versions `+referring(`['Unit']`, "Unit", 1)+` => {"id":5}
		POST /subjects/:.c:Unit/versions `+secret+` => {"id":1}
		PUT /config/alias {"alias":"Unit"} => {"alias":"Unit"}`)
	producer := func(_ registry.Operation, s registry.Subject) bool { return s.Name == "orders" }
	play(t, store, producer, `
		GET /subjects/Unit/versions/1/schema => {"type":"enum","name":"Unit","symbols":["A"]}
		GET /subjects/Unit/versions/1?deleted=true => {"subject":"Unit","version":1,"id":1,`+unit[1:]+`
		POST /subjects/Unit `+unit+` => {"subject":"Unit","version":1,"id":1,`+unit[1:]+`
		GET /schemas/ids/1 => `+unit+`
		POST /subjects/Unit/versions `+unit+` => {"id":1}
		POST /subjects/Money/versions `+money+` => {"id":3}
		POST /subjects/orders/versions `+referring(`['null','Money']`, "Money", 1)+` => {"id":6}
		GET /subjects => ["orders"]`)

	denied := []string{
		"GET /subjects/Unit/versions/2", "GET /subjects/Unit/versions/3", "GET /subjects/Unit/versions/latest/schema",
		"GET /subjects/Unit/versions", "GET /subjects/Unit/metadata", "GET /subjects/Unit/versions/1/referencedby",
		"GET /schemas/ids/2", "GET /schemas/ids/5?format=resolved", "GET /subjects/pay/versions/1?format=resolved",
		"GET /subjects/:.c:Unit/versions/1", "GET /subjects/alias/versions/1", "DELETE /subjects/Unit/versions/1",
		"POST /compatibility/subjects/Unit/versions " + unit,
	}
	for _, body := range []string{secret, `{"schema":"'int'"}`, `{"metadata":{"sensitive":["a"]}}`} {
		denied = append(denied, "POST /subjects/Unit "+body, "POST /subjects/Unit/versions "+body)
	}
	paths := []string{"subjects/orders", "subjects/orders/versions", "compatibility/subjects/orders/versions"}
	for _, path := range paths {
		for _, r := range []registry.Reference{
			{Subject: "Unit", Version: 2}, {Subject: "Unit", Version: 3}, {Subject: "Unit", Version: -1},
			{Subject: "pay", Version: 1}, {Subject: ":.c:Unit", Version: 1}, {Subject: "absent", Version: 1},
		} {
			denied = append(denied, "POST /"+path+" "+referring(`['Unit']`, r.Subject, int(r.Version)))
		}
	}
	for _, request := range denied {
		play(t, store, producer, request+" => !40301")
	}
	play(t, store, producer, `
		DELETE /subjects/orders => [1,2]
		GET /schemas/ids/1 => `+unit+`
		DELETE /subjects/orders?permanent=true => [1,2]
		GET /schemas/ids/1 => !40301`)
}
