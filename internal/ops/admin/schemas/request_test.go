package schemas

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
)

func TestRequestsAreUnwrapped(t *testing.T) {
	const response = `{"subject":"s","version":1,"id":7,"schemaType":"PROTOBUF","schema":"message M {}",` +
		`"references":[{"name":"a","subject":"a","version":2},{"name":"b","subject":"b","version":1}]}`
	for text, want := range map[string]string{
		`{"schemaType":"JSON","schema":"{\"required\":[\"id\"]}"}`: `true JSON {"required":["id"]} 1`,
		`{"schema":"\"int\""}`:                `true AVRO "int" 1`,
		`{"schema":"{\"type\":\"object\"}"}`:  `true JSON {"type":"object"} 1`,
		response:                              `true PROTOBUF message M {} 2`,
		`{"schema":{"type":"object"}}`:        "it looks like a request",
		`{"item":"tea","lines":[{"n":1}]}`:    "it is JSON, but no schema",
		`{"type":"object","schema":"other"}`:  "false",
		`{"shared":{"Id":{"type":"string"}}}`: "false", // others refer to its parts
		`{"title":"Anything"}`:                "false",
		`{}`:                                  "false",
		`["null","int"]`:                      "false",
		`message M {}`:                        "false",
	} {
		s := sr.Schema{Schema: text, References: []sr.SchemaReference{{Name: "a", Subject: "own", Version: 1}}}
		isWrapped, err := Complete(&s)
		got := fmt.Sprintf("%t %s %s %d", isWrapped, s.Type, s.Schema, len(s.References))
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, want) || s.References[0].Subject != "own" {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
