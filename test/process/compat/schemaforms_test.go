package compat

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
)

// schemaForm is a registration whose stored text, id or GUID depends on how a release prints, hashes or judges it.
type schemaForm struct{ subject, format, text, fields, query string }

const untidyProto = `syntax = "proto3"; package shop; // comment
	import "google/protobuf/timestamp.proto";
	option java_multiple_files = true; option java_package = "shop";
	message Event {
		message Paid { int64 cents = 1 [deprecated = true, json_name = "c"]; }
		map<string, Paid> labels = 2; google.protobuf.Timestamp at = 1;
		oneof by { string user = 3; Kind kind = 4; } reserved 9;
	}
	enum Kind { NONE = 0; }`

var storedForms = []schemaForm{
	{subject: "Order", text: `{ "name": "Order", "type": "record", "fields": [] }`},
	{
		subject: "union", text: `["null", "Order"]`,
		fields: `,"references":[{"name":"Order","subject":"Order","version":1}]`,
	},
	{subject: "inlined", text: `["null", {"type":"record","name":"Order","fields":[]}]`},
	{subject: "default", text: orderFields + `,{"name":"note","type":"string","default":null}]}`},
	{subject: "owned", text: `{"type":"string","a":1}`, fields: `,"metadata":{"properties":{"owner":"shop"}}`},
	{
		subject: "same-text", format: "JSON", text: `{"type":"string","a":1}`,
		fields: `,"metadata":{"properties":{"owner":"shop"}}`,
	},
	{subject: ":.c:tagged", text: firstOrder, fields: `,"metadata":{"tags":{"item":["B","A"]},"sensitive":["k"]}`},
	{subject: "ruled", text: firstOrder, fields: `,"ruleSet":{"domainRules":[{"name":"r","type":"CEL","expr":"1<2"}]}`},
	{subject: "empty", text: firstOrder, fields: `,"metadata":{}`},
	{subject: "json", format: "JSON", text: `{ "type": "number", "maximum": 1.50 }`},
	{subject: "sorted", format: "JSON", text: clickSchema, query: "?normalize=true"},
	{subject: "event", format: "PROTOBUF", text: untidyProto},
	{subject: "normalized", format: "PROTOBUF", text: untidyProto, query: "?normalize=true"},
	// The descriptor of message A { int32 n = 1; }.
	{subject: "descriptor", format: "PROTOBUF", text: "CgdhLnByb3RvIg4KAUESCQoBbhgBIAEoBWIGcHJvdG8z"},
	{subject: "customer", format: "PROTOBUF", text: customerProto},
	{
		subject: "invoice", format: "PROTOBUF", text: invoiceProto,
		fields: `,"references":[{"name":"customer.proto","subject":"customer","version":1}]`,
	},
}

// acceptedForms leaves out the default that does not fit its type, if the release refuses that in a new schema.
func (r release) acceptedForms() []schemaForm {
	return slices.DeleteFunc(slices.Clone(storedForms), func(f schemaForm) bool {
		return r.hasFormat5() && f.subject == "default"
	})
}

// post sends the schema to its subject's path with a suffix.
func (f schemaForm) post(s *session, suffix string) map[string]any {
	return s.callRegistry(fmt.Sprintf(`POST /subjects/%s%s%s {"schemaType":%q,"schema":%q%s}`,
		f.subject, suffix, f.query, cmp.Or(f.format, "AVRO"), f.text, f.fields)).(map[string]any)
}

func (r release) writeSchemaForms(t *testing.T, binary string) {
	c := fixture{release: r, layout: schemaForms}.newCluster(t, binary)
	s := c.startWithRegistry(t)
	var paths []string
	for _, form := range r.acceptedForms() {
		form.post(s, "/versions")
		v := form.post(s, "")
		paths = append(paths, fmt.Sprint("guids/", v["guid"]), fmt.Sprint("ids/", v["id"], "?subject=", form.subject))
	}
	r.writeLines(t, "schema-paths.txt", paths)
	c.stop(t)
	c.save(t)
}

// useSchemaForms reads each schema by the id and the GUID that the release gave it, and registers it again.
func (r release) useSchemaForms(t *testing.T, binary string) (f facts) {
	s := fixture{release: r, layout: schemaForms}.restore(t, binary).startWithRegistry(t)
	for _, path := range r.readLines(t, "schema-paths.txt") {
		f.addLeaves(path+": ", s.callRegistry("GET /schemas/"+path))
	}
	for _, form := range r.acceptedForms() {
		for _, suffix := range []string{"", "/versions", "-again/versions"} {
			f.addf("POST %s%s: id %v", form.subject, suffix, form.post(s, suffix)["id"])
		}
	}
	return f
}
