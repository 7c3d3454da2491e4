package decode

import (
	"bytes"
	"strings"
	"testing"

	"weir/internal/addon/registry/avro"
	format "weir/internal/addon/registry/schema"
)

func TestEditKeepsTheBranchesOfUnions(t *testing.T) {
	const (
		numbers = `{"type":"array","items":["int","long"]}`
		order   = `{"type":"record","name":"O","fields":[{"name":"s","type":"string"},` +
			`{"name":"n","type":["int","long","string"]}]}`
		event = `{"type":"record","name":"@","fields":[{"name":"id","type":"int"}]}`
	)
	events := "[" + strings.ReplaceAll(event, "@", "Created") + "," + strings.ReplaceAll(event, "@", "Deleted") + "]"
	for _, c := range []struct{ schema, original, edited, want string }{
		{order, `{"s":"tea","n":{"long":5}}`, `{"n":5,"s":"ice"}`, `{"s":"ice","n":{"long":5}}`},
		{order, `{"s":"tea","n":{"long":5}}`, `{"s":"tea","n":6}`, `{"s":"tea","n":{"long":6}}`},
		{order, `{"s":"tea","n":{"long":5}}`, `{"s":"tea","n":"x"}`, `{"s":"tea","n":{"string":"x"}}`},
		{order, `{"s":"tea","n":{"long":5}}`, `{"s":"tea","n":{"int":5}}`, `{"s":"tea","n":{"int":5}}`},
		{numbers, `[{"int":1},{"long":2},{"int":3}]`, `[2,3]`, `[{"long":2},{"int":3}]`},
		{numbers, `[{"int":1},{"long":1}]`, `[1,1,7]`, `[{"int":1},{"long":1},{"int":7}]`},
		{`{"type":"map","values":["int","long"]}`, `{"a":{"int":1},"b":{"long":1}}`, `{"b":2}`, `{"b":{"long":2}}`},
		{events, `{"Deleted":{"id":1}}`, `{"id":2}`, `{"Deleted":{"id":2}}`},
	} {
		check := func(data []byte, err error) []byte {
			if err != nil {
				t.Fatalf("%+v: %v", c, err)
			}
			return data
		}
		writer, err := avro.Parse(format.Source{Text: c.schema})
		check(nil, err)
		reader, err := compileAvro(source{text: c.schema}, nil)
		check(nil, err)
		var branches []avro.Branch
		check(reader.decode(check(writer.Encode([]byte(c.original), "")), selector{branches: &branches}))
		got := check(writer.(avro.Editor).EncodeEdited([]byte(c.edited), branches))
		if want := check(writer.Encode([]byte(c.want), "")); !bytes.Equal(got, want) {
			t.Errorf("%+v: got %x, want %x", c, got, want)
		}
	}
}
