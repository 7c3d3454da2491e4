package checker

import (
	"encoding/binary"
	"strings"
	"testing"

	"weir/internal/addon/registry/anyformat"
	"weir/internal/addon/registry/schema"
	"weir/internal/common/base/pace"
)

func TestEveryFormatPausesInALongRecord(t *testing.T) {
	const values = 100_000
	length := string(binary.AppendUvarint(nil, values))
	for _, c := range []struct {
		format     schema.Type
		text, data string
		pauses     int
	}{
		{
			schema.Avro, `{"type":"array","items":"int"}`,
			string(binary.AppendVarint(nil, values)) + strings.Repeat("\x00", values+1), 90,
		},
		{
			schema.Protobuf, `syntax = "proto3"; message M { int32 n = 1; }`,
			"\x00" + strings.Repeat("\x08\x01", values), 90,
		},
		{
			schema.Protobuf, `syntax = "proto3"; message M { repeated int32 n = 1; }`,
			"\x00\x0a" + length + strings.Repeat("\x01", values), 90,
		},
		{schema.JSON, `{"items":{"minimum":0}}`, "[" + strings.Repeat("1,", values) + "1]", 180}, // read, then judged
		{schema.JSON, `{"pattern":"^(a|bc)*$"}`, `"` + strings.Repeat("a", values) + `"`, 90},
		{schema.JSON, `{"not":{"enum":[1]}}`, "[" + strings.Repeat("1,", values) + "1]", 180},
		{schema.JSON, `{"not":{"uniqueItems":true}}`, "[" + strings.Repeat("1,", values) + "1]", 270}, // and sorted
	} {
		parsed, err := anyformat.Parse(c.format, schema.Source{Text: c.text})
		if err != nil {
			t.Fatal(err)
		}
		pauses := 0
		err = parsed.Validate(schema.Payload{Data: []byte(c.data), Pacer: &pace.Pacer{Pause: func() { pauses++ }}})
		if err != nil || pauses < c.pauses {
			t.Errorf("%s: %d pauses, want %d; %v", c.text, pauses, c.pauses, err)
		}
	}
}
