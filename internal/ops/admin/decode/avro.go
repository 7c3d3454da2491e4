package decode

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/addon/registry/avro"
	"weir/internal/common/base/jsonappend"
)

// avroSchema reads values itself. The library's decoder has no budget for a whole value, which nested arrays of nulls exploit,
// and loses the order of fields.
type avroSchema struct{ root *avro.Type }

func compileAvro(main source, references []source) (schema, error) {
	var catalog avro.Catalog
	parse := func(s source) (*avro.Type, error) {
		t, err := catalog.Add(s.text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
		return t, nil
	}
	// A registry's references come in order. Files may not, so those that fail are retried while others succeed.
	for len(references) > 0 {
		var failed []source
		var cause error
		for _, s := range references {
			if _, err := parse(s); err != nil {
				failed, cause = append(failed, s), err
			}
		}
		if len(failed) == len(references) {
			return nil, cause
		}
		references = failed
	}
	root, err := parse(main)
	if err != nil {
		return nil, err
	}
	return avroSchema{root}, nil
}

func (avroSchema) format() Format { return Avro }

func (s avroSchema) decode(payload []byte, which selector) ([]byte, error) {
	t, r := s.root, avroReader{output: newOutput(payload), rest: payload, branches: which.branches}
	if which.framed && t.Kind == avro.Bytes { // Confluent's wire format has them without their length
		r.writeBytes(t, payload)
		return r.json, r.err
	}
	if r.readValue(t, 0); r.err == nil && len(r.rest) > 0 {
		return nil, fmt.Errorf("%d bytes follow the value, so the schema does not fit", len(r.rest))
	}
	if r.err == nil {
		r.err = r.check(0)
	}
	return r.json, r.err
}

// avroReader writes Avro's binary encoding as JSON. After the first error it reads zeros.
type avroReader struct {
	output
	rest []byte
	err  error

	branches *[]avro.Branch // nil unless they are wanted
	path     []avro.Step    // is kept only for them
}

var errTruncated = errors.New("the data ends inside a value, or the schema does not fit")

func (r *avroReader) fail(err error) {
	if r.err == nil {
		r.err = err
	}
}

func (r *avroReader) readLong() int64 {
	v, n := binary.Varint(r.rest)
	if n <= 0 {
		r.fail(errTruncated)
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

func (r *avroReader) readInt() int64 {
	before := len(r.rest)
	v := r.readLong()
	if length := before - len(r.rest); int64(int32(v)) != v {
		r.fail(fmt.Errorf("an int has the value %d", v))
	} else if length > binary.MaxVarintLen32 {
		r.fail(fmt.Errorf("an int has %d bytes", length))
	}
	return v
}

func (r *avroReader) take(n int64) []byte {
	if n < 0 || n > int64(len(r.rest)) {
		r.fail(errTruncated)
		return make([]byte, 8)
	}
	data := r.rest[:n]
	r.rest = r.rest[n:]
	return data
}

func (r *avroReader) readIndex(what string, count int) (int, bool) {
	i := r.readInt()
	if i < 0 || i >= int64(count) {
		r.fail(fmt.Errorf("the schema has no %s %d", what, i))
	}
	return int(i), r.err == nil
}

func (r *avroReader) readValue(t *avro.Type, depth int) {
	if r.fail(r.check(depth)); r.err != nil {
		return
	}
	switch t.Kind {
	case avro.Null:
		r.json = append(r.json, "null"...)
	case avro.Boolean:
		b := r.take(1)[0]
		if r.json = strconv.AppendBool(r.json, b == 1); b > 1 {
			r.fail(fmt.Errorf("a boolean has the value %d", b))
		}
	case avro.Int:
		r.json = appendAvroInteger(r.json, r.readInt(), t.Logical)
	case avro.Long:
		r.json = appendAvroInteger(r.json, r.readLong(), t.Logical)
	case avro.Float:
		r.json = appendFloat(r.json, float64(math.Float32frombits(binary.LittleEndian.Uint32(r.take(4)))), 32)
	case avro.Double:
		r.json = appendFloat(r.json, math.Float64frombits(binary.LittleEndian.Uint64(r.take(8))), 64)
	case avro.String:
		r.json = AppendString(r.json, string(r.take(r.readLong())))
	case avro.Bytes:
		r.writeBytes(t, r.take(r.readLong()))
	case avro.Fixed:
		r.writeBytes(t, r.take(int64(t.Size)))
	case avro.Enum:
		if i, ok := r.readIndex("enum symbol", len(t.Symbols)); ok {
			r.json = AppendString(r.json, t.Symbols[i])
		}
	case avro.Union:
		r.readUnion(t, depth)
	case avro.Array:
		r.readBlocks(t, '[', ']', depth)
	case avro.Map:
		r.readBlocks(t, '{', '}', depth)
	default:
		r.json = append(r.json, '{')
		for i := 0; i < len(t.Fields) && r.err == nil; i++ {
			r.json = appendName(r.json, t.Fields[i].Name)
			r.readMember(avro.Step{Name: t.Fields[i].Name}, t.Fields[i].Type, depth+1)
		}
		r.json = append(r.json, '}')
	}
}

func (r *avroReader) readUnion(t *avro.Type, depth int) {
	i, ok := r.readIndex("union branch", len(t.Branches))
	if !ok {
		return
	}
	start, branch := len(r.json), t.Branches[i]
	r.readValue(branch, depth)
	if r.branches != nil && r.err == nil && branch.Kind != avro.Null {
		*r.branches = append(*r.branches, avro.Branch{Path: slices.Clone(r.path), Value: r.json[start:], Type: branch})
	}
}

func (r *avroReader) readMember(step avro.Step, t *avro.Type, depth int) {
	if r.branches == nil {
		r.readValue(t, depth)
		return
	}
	r.path = append(r.path, step)
	r.readValue(t, depth)
	r.path = r.path[:len(r.path)-1]
}

func (r *avroReader) readBlocks(t *avro.Type, opening, closing byte, depth int) {
	var step avro.Step
	if t.Kind == avro.Array {
		step = avro.Step{IsIndex: true, Index: -1}
	}
	r.json = append(r.json, opening)
	for count := r.readLong(); count != 0 && r.err == nil; count = r.readLong() {
		var size int64
		sized := count < 0
		if sized {
			count, size = -max(count, -math.MaxInt64), r.readLong()
		}
		before := len(r.rest)
		for ; count > 0 && r.err == nil; count-- {
			if t.Kind == avro.Map {
				step.Name = string(r.take(r.readLong()))
				r.json = appendName(r.json, step.Name)
			} else {
				step.Index++
				r.json = jsonappend.Comma(r.json)
			}
			r.readMember(step, t.Items, depth+1)
		}
		if sized && size != int64(before-len(r.rest)) {
			r.fail(errors.New("a block does not have the size that it states, so the schema does not fit"))
		}
	}
	r.json = append(r.json, closing)
}

func (r *avroReader) writeBytes(t *avro.Type, data []byte) {
	switch {
	case r.err != nil:
	case t.Logical == "decimal":
		r.json, r.err = appendDecimal(r.json, data, t.Scale)
	case t.Logical == "uuid" && len(data) == 16:
		r.json = fmt.Appendf(r.json, `"%x-%x-%x-%x-%x"`, data[:4], data[4:6], data[6:8], data[8:10], data[10:])
	case t.Logical == "duration":
		r.json = AppendString(r.json, formatAvroDuration(data))
	default:
		r.json = appendBase64(r.json, data)
	}
}

// formatAvroDuration returns twelve bytes of months, days and milliseconds in ISO 8601.
func formatAvroDuration(data []byte) string {
	part := func(count uint32, unit string) string {
		if count == 0 {
			return ""
		}
		return fmt.Sprint(count, unit)
	}
	months := binary.LittleEndian.Uint32(data)
	days := binary.LittleEndian.Uint32(data[4:])
	millis := binary.LittleEndian.Uint32(data[8:])
	date := part(months/12, "Y") + part(months%12, "M") + part(days, "D")
	if millis == 0 {
		return "P" + cmp.Or(date, "0D")
	}
	seconds := part(millis/1000%60, "S")
	if millis%1000 != 0 {
		seconds = fmt.Sprintf("%d.%03dS", millis/1000%60, millis%1000)
	}
	return "P" + date + "T" + part(millis/3_600_000, "H") + part(millis/60_000%60, "M") + seconds
}

// appendAvroInteger writes dates and times in ISO 8601 with a fixed number of digits, so that they sort as text.
func appendAvroInteger(dst []byte, v int64, logical string) []byte {
	var t time.Time
	kind, fraction := logical[:max(0, strings.LastIndexByte(logical, '-'))], ""
	switch strings.TrimPrefix(logical, kind) {
	case "date":
		t, kind = time.Unix(max(min(v, math.MaxInt32), math.MinInt32)*24*60*60, 0), "date"
	case "-millis":
		t, fraction = time.UnixMilli(v), ".000"
	case "-micros":
		t, fraction = time.UnixMicro(v), ".000000"
	case "-nanos":
		t, fraction = time.Unix(0, v), ".000000000"
	}
	layout := ""
	switch t = t.UTC(); {
	case t.Year() < 1 || t.Year() > 9999:
	case kind == "date":
		layout = time.DateOnly
	case kind == "timestamp":
		layout = "2006-01-02T15:04:05" + fraction + "Z"
	case kind == "local-timestamp":
		layout = "2006-01-02T15:04:05" + fraction
	case kind == "time" && v >= 0 && t.Unix() < 24*60*60:
		layout = time.TimeOnly + fraction
	}
	if layout == "" {
		return strconv.AppendInt(dst, v, 10)
	}
	return append(t.AppendFormat(append(dst, '"'), layout), '"')
}
