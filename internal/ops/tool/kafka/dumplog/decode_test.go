package dumplog

import (
	"strings"
	"testing"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/records/schema"
)

func TestMetadataDecoderHidesALinksCredentials(t *testing.T) {
	list, err := schema.Load(schema.Texts())
	if err != nil {
		t.Fatal(err)
	}
	config := &records.ConfigRecord{Name: "weir.mirror.source.east", Value: new("secret")}
	_, got, err := metadata{list}.parse(batch.Record{Value: records.AppendMetadata(nil, records.Versioned{Record: config})})
	if err != nil || !strings.Contains(*got, `"value":"[hidden]"`) {
		t.Errorf("%s (%v)", *got, err)
	}
}
