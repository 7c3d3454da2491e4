package rest_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/registry/registrytest"
)

func protoOrder(body string) sr.Schema {
	text := `syntax = "proto3"; message Order { string item = 1; ` + body + ` }`
	return sr.Schema{Type: sr.TypeProtobuf, Schema: text}
}

func avroOrder(kind string) sr.Schema {
	field := ""
	if kind != "" {
		field = `{"name":"at","default":null,"type":["null",` + kind + `]}`
	}
	return sr.Schema{Schema: `{"type":"record","name":"Order","fields":[` + field + `]}`}
}

func TestStricterLevelsRefuseSilentMisreads(t *testing.T) {
	client := must(sr.NewClient(sr.URLs(registrytest.Start(t))))
	for level, isRefused := range map[sr.CompatibilityLevel]bool{
		sr.CompatBackwardTransitive: true, sr.CompatFull: true, sr.CompatFullTransitive: true,
		sr.CompatBackward: false, sr.CompatForward: false, sr.CompatForwardTransitive: false, sr.CompatNone: false,
	} {
		subject := level.String()
		register := func(unit string) error {
			order := avroOrder(`{"type":"long","logicalType":"timestamp-` + unit + `"}`)
			_, err := client.RegisterSchema(t.Context(), subject, order, -1, -1)
			return err
		}
		set := client.SetCompatibility(t.Context(), sr.SetCompatibility{Level: level}, subject)
		if err := errors.Join(set[0].Err, register("millis")); err != nil {
			t.Fatal(err)
		}
		if err := register("micros"); (err != nil) != isRefused {
			t.Errorf("%s: got %v", level, err)
		}
	}
}

func TestDefaultLevelRefusesSilentMisreads(t *testing.T) {
	const (
		millis  = `{"type":"long","logicalType":"timestamp-millis"}`
		micros  = `{"type":"long","logicalType":"timestamp-micros"}`
		decimal = `{"type":"bytes","logicalType":"decimal","precision":%d,"scale":%d}`
		states  = `enum S { NEW = 0; %s = 1; %s = 2; } S s = 2;`
	)
	client := must(sr.NewClient(sr.URLs(registrytest.Start(t))))
	for i, c := range []struct {
		build    func(string) sr.Schema
		versions []string
		want     string // for the last
	}{
		{protoOrder, []string{"sint64 discount = 2;", "", "int64 quantity = 2;"}, "FIELD_NUMBER_REUSED"},
		{protoOrder, []string{"int64 discount = 2;", "", "bool b = 3;", "int64 quantity = 2;"}, "FIELD_NUMBER_REUSED"},
		{protoOrder, []string{"sint64 n = 2;", "", "int64 n = 2;"}, "FIELD_VALUES_CHANGED"},
		{protoOrder, []string{"repeated int32 n = 2;", "", "string n = 2;"}, "FIELD_VALUES_CHANGED"},
		{protoOrder, []string{"int64 n = 2;", "int32 n = 2;"}, "FIELD_VALUES_CHANGED"},
		{protoOrder, []string{"int32 a = 2; int32 b = 3;", "int32 b = 2; int32 a = 3;"}, "FIELD_NUMBER_REUSED"},
		{protoOrder, []string{fmt.Sprintf(states, "A", "B"), fmt.Sprintf(states, "B", "A")}, "ENUM_NUMBER_REUSED"},
		{protoOrder, []string{fmt.Sprintf(states, "A", "B"), fmt.Sprintf(states, "A", "C")}, ""},
		{protoOrder, []string{"int32 a = 2;", "int64 b = 2;", "", "int64 b = 2; bool c = 3;"}, ""},
		{protoOrder, []string{"int64 discount = 2;", "", "string note = 2;"}, ""}, // the old value is skipped
		{avroOrder, []string{millis, micros}, "LOGICAL_TYPE_CHANGED"},
		{avroOrder, []string{millis, "", micros}, "LOGICAL_TYPE_CHANGED"},
		{avroOrder, []string{fmt.Sprintf(decimal, 9, 2), fmt.Sprintf(decimal, 9, 4)}, "LOGICAL_TYPE_CHANGED"},
		{avroOrder, []string{fmt.Sprintf(decimal, 9, 2), fmt.Sprintf(decimal, 12, 2)}, ""},
		{avroOrder, []string{`"long"`, millis}, ""},
		{avroOrder, []string{`"long"`, "", `"string"`}, ""}, // the first version's data fails visibly
	} {
		register := func(subject string) (err error) {
			for _, text := range c.versions {
				if err != nil {
					t.Fatalf("%q: %v", c.versions, err)
				}
				_, err = client.RegisterSchema(t.Context(), subject, c.build(text), -1, -1)
			}
			return err
		}
		err := register(fmt.Sprint("default", i))
		refusal, _ := errors.AsType[*sr.ResponseError](err)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(refusal.Message, c.want) {
			t.Errorf("%q: got %v, want %q", c.versions, err, c.want)
		}

		chosen := fmt.Sprint("chosen", i)
		client.SetCompatibility(t.Context(), sr.SetCompatibility{Level: sr.CompatBackward}, chosen)
		if err := register(chosen); err != nil {
			t.Errorf("%q with a chosen level: %v", c.versions, err)
		}
		client.ResetCompatibility(t.Context(), chosen)
		if c.want == "" || !strings.Contains(c.versions[0], ";") {
			continue
		}
		next := protoOrder(c.versions[len(c.versions)-1] + " bool next = 9;")
		if _, err := client.RegisterSchema(t.Context(), chosen, next, -1, -1); err != nil {
			t.Errorf("%q: an old fault stops the next version: %v", c.versions, err)
		}
	}
}
