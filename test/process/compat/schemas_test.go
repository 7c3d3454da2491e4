package compat

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

const (
	orderFields   = `{"type":"record","name":"Order","fields":[{"name":"item","type":"string"}`
	firstOrder    = orderFields + `]}`
	secondOrder   = orderFields + `,{"name":"count","type":"int","default":1}]}`
	thirdOrder    = orderFields + `,{"name":"note","type":"string","default":""}]}`
	customerProto = `syntax = "proto3"; message Customer { string name = 1; }`
	invoiceProto  = `syntax = "proto3"; import "customer.proto"; message Invoice { Customer customer = 1; }`
	clickSchema   = `{"type":"object","properties":{"page":{"type":"string"}},"additionalProperties":false}`
)

// encodedValues has a record for a topic of each format.
var encodedValues = map[string]string{
	"orders":   `{"item":"tea","count":2}`,
	"invoices": `{"customer":{"name":"alice"}}`,
	"clicks":   `{"page":"home"}`,
}

// registryRequests run in this order on the release's schemas. Each has a method, a path and perhaps a body.
var registryRequests = []string{
	"GET /schemas?deleted=true&subjectPrefix=:*:",
	"GET /schemas/types",
	"GET /schemas/ids/1",
	"GET /schemas/ids/1/schema",
	"GET /schemas/ids/1/subjects",
	"GET /schemas/ids/1/versions",
	"GET /subjects",
	"GET /subjects?deleted=true",
	"GET /subjects/orders-value/versions",
	"GET /subjects/orders-value/versions/latest",
	"GET /subjects/orders-value/versions/1/schema",
	"GET /subjects/customer/versions/1/referencedby",
	"GET /contexts",
	"GET /config",
	"GET /config/orders-value",
	"GET /mode",
	"GET /mode/customer",
	fmt.Sprintf(`POST /subjects/orders-value {"schema":%q}`, firstOrder),
	fmt.Sprintf(`POST /compatibility/subjects/orders-value/versions {"schema":%q}`, thirdOrder),
	fmt.Sprintf(`POST /compatibility/subjects/orders-value/versions/1 {"schema":%q}`, `"int"`),
	// A known schema keeps its id, and a new one does not get that of the purged schema.
	fmt.Sprintf(`POST /subjects/again/versions {"schema":%q}`, firstOrder),
	fmt.Sprintf(`POST /subjects/new/versions {"schema":%q}`, `"double"`),
	`PUT /config/new {"compatibility":"NONE"}`,
	`PUT /mode/new {"mode":"READONLY"}`,
	"DELETE /config/orders-value",
	"DELETE /mode/customer",
	"DELETE /subjects/again/versions/1",
	"DELETE /subjects/hidden?permanent=true",
}

func (c *cluster) startWithRegistry(t *testing.T) *session {
	addr := freeAddress(t)
	c.broker.SetProp(t, "weir.registry.listener", addr)
	c.broker.SetProp(t, "weir.registry.security.listener.name", "PLAINTEXT")
	s := c.start(t)
	testnode.Until(t, testnode.Patience, "the registry has loaded its schemas", func() error {
		status, body := get(t, addr+"/subjects")
		if status != http.StatusOK {
			return fmt.Errorf("status %d: %s", status, body)
		}
		return nil
	})
	return s
}

// writeSchemas leaves schemas and records of each format, a reference, a context, settings, and both kinds of deletion.
func (r release) writeSchemas(t *testing.T, binary string) {
	c := fixture{release: r, layout: registry}.newCluster(t, binary)
	s := c.startWithRegistry(t)
	for _, schema := range []struct{ args, text string }{
		{"--type avro orders-value", firstOrder},
		{"--type avro orders-value", secondOrder},
		{"--type protobuf customer", customerProto},
		{"--type protobuf -r customer.proto=customer:1 invoices-value", invoiceProto},
		{"--type json clicks-value", clickSchema},
		{"--type avro :.staging:orders-value", thirdOrder},
		{"--type avro hidden", `"string"`},
		{"--type avro purged", `"long"`},
	} {
		s.runTool("schema register "+schema.args, writeSchemaFile(t, schema.text))
	}
	s.callRegistry(`PUT /config {"compatibility":"FORWARD"}`)
	s.callRegistry(`PUT /config/orders-value {"compatibility":"FULL_TRANSITIVE"}`)
	s.callRegistry(`PUT /mode/customer {"mode":"READONLY"}`)
	s.callRegistry("DELETE /subjects/hidden")
	s.callRegistry("DELETE /subjects/purged")
	s.callRegistry("DELETE /subjects/purged?permanent=true")
	for topic, value := range encodedValues {
		s.createTopic(topic, 1, nil)
		s.runTool("produce --encode", topic, value)
	}
	c.stop(t)
	c.save(t)
}

// useSchemas reads and changes the release's schemas through the API and the commands.
func (r release) useSchemas(t *testing.T, binary string) (f facts) {
	s := fixture{release: r, layout: registry}.restore(t, binary).startWithRegistry(t)
	for _, line := range registryRequests {
		f.addLeaves(line+": ", s.callRegistry(line))
	}
	for topic := range encodedValues {
		var record struct{ Value any }
		check(t, json.Unmarshal([]byte(s.runTool("consume --output json", topic)), &record))
		f.addLeaves("consume "+topic+": ", record.Value)
	}
	file := writeSchemaFile(t, thirdOrder)
	s.runTool("schema check --type avro orders-value", file)
	s.runTool("schema register --type avro orders-value", file)
	s.runTool("schema delete clicks-value --yes")
	expectNoDamage(t, s.node.LogText(t))
	return f
}

func writeSchemaFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "schema")
	check(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

// callRegistry returns the decoded response to a request that has to succeed.
func (s *session) callRegistry(line string) (response any) {
	t := s.t
	method, rest, _ := strings.Cut(line, " ")
	path, body, _ := strings.Cut(rest, " ")
	url := "http://" + s.node.Prop("weir.registry.listener") + path
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	check(t, err)
	req.Header.Set("Content-Type", "application/json")
	res, err := http.DefaultClient.Do(req)
	check(t, err)
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	check(t, err)
	if res.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s: %s", line, res.Status, text)
	}
	check(t, json.Unmarshal(text, &response))
	return response
}

// addLeaves adds each value of a JSON document on its own, so that a later version may add fields.
func (f *facts) addLeaves(path string, value any) {
	switch v := value.(type) {
	case map[string]any:
		for key, field := range v {
			f.addLeaves(path+"."+key, field)
		}
	case []any:
		f.addf("%s length %d", path, len(v))
		for i, element := range v {
			f.addLeaves(fmt.Sprintf("%s[%d]", path, i), element)
		}
	default:
		f.addf("%s %#v", path, v)
	}
}
