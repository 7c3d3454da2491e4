package message

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/txn"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// state shows records of a coordinator's topic as JSON, one behind the other without a line's end, and leaves out those that
// other formatters are for. Of each type of key it knows the key's and the value's message.
type state map[int16][2]string

func coordinator(types state) func(client.Properties) (Formatter, error) {
	return func(client.Properties) (Formatter, error) { return types, nil }
}

func (s state) Append(dst []byte, r *kgo.Record) ([]byte, error) {
	if r.Key == nil {
		return dst, nil
	}
	if len(r.Key) < 2 {
		return dst, cli.Failf("Could not read record at offset %d due to: Could not read version from key's buffer.", r.Offset)
	}
	kind := int16(binary.BigEndian.Uint16(r.Key))
	names, ok := s[kind]
	if !ok {
		return dst, nil
	}
	start := len(dst)
	dst = strconv.AppendInt(append(dst, `{"key":{"type":`...), int64(kind), 10)
	// What a key's version says is its type: there is one version of each.
	dst, err := data(dst, names[0], 0, r.Key[2:])
	if err == nil {
		dst, err = value(append(dst, `,"value":`...), names[1], r.Value)
	}
	if err != nil {
		return dst[:start], fmt.Errorf("Could not read record at offset %d due to: %w", r.Offset, err) //nolint:staticcheck // Apache Kafka's words
	}
	return append(dst, '}'), nil
}

func value(dst []byte, name string, text []byte) ([]byte, error) {
	if text == nil {
		return append(dst, "null"...), nil
	}
	if len(text) < 2 {
		return dst, fmt.Errorf("Could not read version from value's buffer.") //nolint:staticcheck // Apache Kafka's words
	}
	version := int16(binary.BigEndian.Uint16(text))
	return data(strconv.AppendInt(append(dst, `{"version":`...), int64(version), 10), name, version, text[2:])
}

// data appends a message as the last field of an object.
func data(dst []byte, name string, version int16, body []byte) ([]byte, error) {
	dst = append(dst, `,"data":`...)
	m := records.New(name)
	if low, high := m.VersionRange(); version < low || version > high {
		return append(dst, `"unknown"}`...), nil
	}
	if err := m.ReadFrom(body, version); err != nil {
		return dst, err
	}
	return append(append(dst, FormatState(m, version)...), '}'), nil
}

// FormatState returns a coordinator's record as JSON. Like Apache Kafka's tools, it names a transaction's status.
func FormatState(m records.Message, version int16) []byte {
	text := m.AppendJSON(nil, version)
	value, isTransaction := m.(*records.TransactionLogValue)
	if !isTransaction {
		return text
	}
	const key = `"transactionStatus":`
	status := txn.Status(value.TransactionStatus)
	return bytes.Replace(text, fmt.Appendf(nil, key+"%d", status), fmt.Appendf(nil, key+"%q", status), 1)
}
