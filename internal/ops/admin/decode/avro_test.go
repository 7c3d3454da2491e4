package decode

import (
	"bytes"
	"strings"
	"testing"

	"weir/internal/addon/registry/avro"
	formats "weir/internal/addon/registry/schema"
)

func encodeAvroJSON(t *testing.T, text, value string) []byte {
	t.Helper()
	s, err := avro.Parse(formats.Source{Text: text})
	if err != nil {
		t.Fatal(err)
	}
	data, err := s.Encode([]byte(value), "")
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func avroWithField(rest string) string {
	return `{"type":"record","name":"R","fields":[{"name":"f","type":` + rest + `}]}`
}

func TestAvroEncoderAcceptsDecodedJSON(t *testing.T) {
	if got, want := encodeAvroJSON(t, avroOrder, strings.TrimPrefix(decodedAvroOrder, "avro ")), encodeAvroOrder(t); !bytes.Equal(got, want) {
		t.Errorf("got %q, but the library writes %q", got, want)
	}
	for _, c := range [][2]string{
		{`{"type":"array","items":"double"}`, `["NaN","-Infinity",1e+300,-0]`},
		{`{"type":"int","logicalType":"date"}`, `"1969-12-31"`},
		{`{"type":"long","logicalType":"time-micros"}`, `"23:59:59.999999"`},
		{`{"type":"long","logicalType":"local-timestamp-nanos"}`, `"1960-01-02T03:04:05.000000006"`},
		{`{"type":"long","logicalType":"timestamp-millis"}`, `9223372036854775807`},
		{`{"type":"fixed","name":"F","size":8,"logicalType":"decimal","precision":9,"scale":3}`, `-0.010`},
		{`{"type":"fixed","name":"F","size":12,"logicalType":"duration"}`, `"P1Y2M3DT4H5M6.070S"`},
		{`{"type":"fixed","name":"F","size":16,"logicalType":"uuid"}`, `"00112233-4455-6677-8899-aabbccddeeff"`},
		{`["null","int"],"logicalType":"date"`, `"2026-01-31"`},
	} {
		text, value := avroWithField(c[0]), `{"f":`+c[1]+`}`
		expect(t, decodeValue(withSchema(t, "s.avsc", text, ""), string(encodeAvroJSON(t, text, value))), "avro "+value)
	}
}

func TestAvroDialects(t *testing.T) {
	for _, c := range [][3]string{
		{`"array","items":"int"`, "\x02\x02\x00", `[1]`},
		{`"enum","symbols":["a b","c"],"default":"d","aliases":1,"order":2`, "\x00", `"a b"`},
		{`{"type":"fixed","name":"F","size":"1"}`, "a", `"YQ=="`},
		{`"bytes","logicalType":"decimal","precision":4.0,"scale":1`, "\x02\x01", `0.1`},
	} {
		expect(t, decodeValue(withSchema(t, "s.avsc", avroWithField(c[0]), ""), c[1]), `avro {"f":`+c[2]+`}`)
	}
}
