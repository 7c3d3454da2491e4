package message

import (
	"encoding/binary"
	"fmt"
	"math"

	"weir/internal/common/base/lazy"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// deserializer appends data as text.
type deserializer func(dst, data []byte) ([]byte, error)

func plain(dst, data []byte) ([]byte, error) { return append(dst, data...), nil }

// newDeserializer finds one by the name of Apache Kafka's class; "" is for text.
func newDeserializer(class string) (deserializer, error) {
	if class == "" {
		return plain, nil
	}
	name, err := client.Class(class, "StringDeserializer", "ShortDeserializer", "IntegerDeserializer", "LongDeserializer", "FloatDeserializer",
		"DoubleDeserializer", "BooleanDeserializer", "UUIDDeserializer", "BytesDeserializer", "ByteArrayDeserializer", "ByteBufferDeserializer", "VoidDeserializer")
	if err != nil {
		return nil, err
	}
	switch name {
	case "ShortDeserializer":
		return sized(name, 2, func(b []byte) string { return fmt.Sprint(int16(binary.BigEndian.Uint16(b))) }), nil
	case "IntegerDeserializer":
		return sized(name, 4, func(b []byte) string { return fmt.Sprint(int32(binary.BigEndian.Uint32(b))) }), nil
	case "LongDeserializer":
		return sized(name, 8, func(b []byte) string { return fmt.Sprint(int64(binary.BigEndian.Uint64(b))) }), nil
	case "FloatDeserializer":
		return sized("Deserializer", 4, func(b []byte) string {
			return cli.Decimal(float64(math.Float32frombits(binary.BigEndian.Uint32(b))), 32)
		}), nil
	case "DoubleDeserializer":
		return sized("Deserializer", 8, func(b []byte) string { return cli.Decimal(math.Float64frombits(binary.BigEndian.Uint64(b)), 64) }), nil
	case "BooleanDeserializer":
		return boolean, nil
	case "UUIDDeserializer":
		return uuid, nil
	case "VoidDeserializer":
		return func(dst, _ []byte) ([]byte, error) {
			return dst, cli.Failf("Data should be null for a VoidDeserializer.")
		}, nil
	case "BytesDeserializer":
		return escaped, nil
	}
	return plain, nil
}

// sized is for numbers.
func sized(name string, size int, show func([]byte) string) deserializer {
	return func(dst, data []byte) ([]byte, error) {
		if len(data) != size {
			return dst, cli.Failf("Size of data received by %s is not %d", name, size)
		}
		return append(dst, show(data)...), nil
	}
}

func boolean(dst, data []byte) ([]byte, error) {
	switch {
	case len(data) != 1:
		return dst, cli.Failf("Size of data received by BooleanDeserializer is not 1")
	case data[0] == 0:
		return append(dst, "false"...), nil
	case data[0] == 1:
		return append(dst, "true"...), nil
	}
	return dst, cli.Failf("Unexpected byte received by BooleanDeserializer: %d", int8(data[0]))
}

var uuidText = lazy.Regexp(`^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$`)

// uuid is text as well, but no other.
func uuid(dst, data []byte) ([]byte, error) {
	if !uuidText().Match(data) {
		return dst, cli.Failf("Error parsing data into UUID\nInvalid UUID string: %s", data)
	}
	return append(dst, data...), nil
}

// escaped shows bytes that are no printable ASCII as \xNN.
func escaped(dst, data []byte) ([]byte, error) {
	for _, b := range data {
		if b < ' ' || b > '~' || b == '\\' {
			dst = fmt.Appendf(dst, `\x%02X`, b)
			continue
		}
		dst = append(dst, b)
	}
	return dst, nil
}
