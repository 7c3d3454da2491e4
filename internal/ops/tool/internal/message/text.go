package message

import (
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin/client"
)

// text is the usual formatter: columns with a separator between them.
type text struct {
	show       map[string]bool // timestamp, partition, offset, delivery, epoch, headers, key, value
	column     string
	line       string
	header     string
	null       []byte
	keys       deserializer
	values     deserializer
	headerText deserializer
}

func newText(props client.Properties) (Formatter, error) {
	t := &text{
		show: map[string]bool{"value": true}, column: props.Or("key.separator", "\t"), line: props.Or("line.separator", "\n"),
		header: props.Or("headers.separator", ","), null: []byte(props.Or("null.literal", "null")),
	}
	for key, value := range props {
		if what, ok := strings.CutPrefix(key, "print."); ok {
			t.show[what] = strings.EqualFold(strings.TrimSpace(value), "true")
		}
	}
	for _, d := range []struct {
		key  string
		into *deserializer
	}{{"key.deserializer", &t.keys}, {"value.deserializer", &t.values}, {"headers.deserializer", &t.headerText}} {
		var err error
		if *d.into, err = newDeserializer(props[d.key]); err != nil {
			return nil, err
		}
	}
	return t, nil
}

func (t *text) Append(dst []byte, r *kgo.Record) ([]byte, error) {
	any, err := false, error(nil)
	next := func(what string) bool {
		if !t.show[what] || err != nil {
			return false
		}
		if any {
			dst = append(dst, t.column...)
		}
		any = true
		return true
	}
	if next("timestamp") {
		dst = appendTime(dst, r)
	}
	if next("partition") {
		dst = strconv.AppendInt(append(dst, "Partition:"...), int64(r.Partition), 10)
	}
	if next("offset") {
		dst = strconv.AppendInt(append(dst, "Offset:"...), r.Offset, 10)
	}
	if next("delivery") {
		dst = append(dst, "Delivery:"...)
		if n := r.DeliveryCount(); n > 0 {
			dst = strconv.AppendInt(dst, int64(n), 10)
		} else {
			dst = append(dst, absent...)
		}
	}
	if next("epoch") { // Apache Kafka's consumers never hand it to their formatter
		dst = append(append(dst, "Epoch:"...), absent...)
	}
	if next("headers") {
		dst, err = t.headers(dst, r.Headers)
	}
	if next("key") {
		dst, err = t.put(dst, r.Key, t.keys)
	}
	if next("value") {
		dst, err = t.put(dst, r.Value, t.values)
	}
	if any {
		dst = append(dst, t.line...)
	}
	return dst, err
}

const absent = "NOT_PRESENT"

func appendTime(dst []byte, r *kgo.Record) []byte {
	switch r.Attrs.TimestampType() {
	case 0:
		dst = append(dst, "CreateTime:"...)
	case 1:
		dst = append(dst, "LogAppendTime:"...)
	default:
		return append(dst, "NO_TIMESTAMP"...)
	}
	return strconv.AppendInt(dst, r.Timestamp.UnixMilli(), 10)
}

func (t *text) headers(dst []byte, headers []kgo.RecordHeader) ([]byte, error) {
	if len(headers) == 0 {
		return append(dst, "NO_HEADERS"...), nil
	}
	for i, h := range headers {
		if i > 0 {
			dst = append(dst, t.header...)
		}
		dst = append(append(dst, h.Key...), ':')
		var err error
		if dst, err = t.put(dst, h.Value, t.headerText); err != nil {
			return dst, err
		}
	}
	return dst, nil
}

func (t *text) put(dst, data []byte, d deserializer) ([]byte, error) {
	if data == nil {
		return append(dst, t.null...), nil
	}
	return d(dst, data)
}
