package checker

import (
	"encoding/binary"
	"strings"
	"testing"
	"time"

	"weir/internal/base/clock"
	"weir/internal/registry/anyformat"
	"weir/internal/registry/schema"
)

func TestLongCheckGivesWayWithoutStarving(t *testing.T) {
	const step = 50 * time.Microsecond
	for _, wait := range []time.Duration{0, 3 * time.Millisecond} {
		now, yields := clock.NewManual(time.Unix(1e9, 0)), 0
		pacer := newPacer(now, func() {
			yields++
			now.Advance(wait)
		})
		work := func(d time.Duration) {
			for range d / step {
				now.Advance(step)
				pacer.Pause()
			}
		}
		work(undisturbedTime)
		if yields != 0 {
			t.Errorf("a short check has given way %d times", yields)
		}
		const long = 30 * time.Millisecond
		work(long)
		if want := int(long / max(wait, step)); yields != want {
			t.Errorf("with waits of %v, a long check has given way %d times, want %d", wait, yields, want)
		}
	}
}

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
		err = parsed.Validate(schema.Payload{Data: []byte(c.data), Pacer: &schema.Pacer{Pause: func() { pauses++ }}})
		if err != nil || pauses < c.pauses {
			t.Errorf("%s: %d pauses, want %d; %v", c.text, pauses, c.pauses, err)
		}
	}
}
