package dumplog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"weir/internal/common/protocol/records"
)

// framed reads a message behind the frame that metadata records and those of tiered storage share (see records.AppendMetadata).
// Its errors are told in the output, beside the record.
func framed(messages schemas, text string, value []byte) (records.Message, int16, error) {
	frame, n := binary.Uvarint(value)
	switch {
	case n <= 0:
		return nil, 0, errors.New("Error while reading frame version") //nolint:staticcheck // output, not an error
	case frame == 0:
		return nil, 0, errors.New("Could not deserialize metadata record with frame version 0. " + //nolint:staticcheck // output
			"Note that upgrades from the preview release of KRaft in 2.8 to newer versions are not supported.")
	case frame != 1:
		return nil, 0, fmt.Errorf("Could not deserialize metadata record due to unknown frame version %d(only frame version 1 is supported)", frame) //nolint:staticcheck // output
	}
	value = value[n:]
	kind, n := binary.Uvarint(value)
	if n <= 0 {
		return nil, 0, errors.New("Error while reading type") //nolint:staticcheck // output
	}
	value = value[n:]
	version, n := binary.Uvarint(value)
	if n <= 0 {
		return nil, 0, errors.New("Error while reading version") //nolint:staticcheck // output
	}
	var m records.Message
	if kind <= math.MaxInt16 {
		m = messages.message(text, int16(kind), "")
	}
	if m == nil {
		return nil, 0, fmt.Errorf("org.apache.kafka.common.errors.UnsupportedVersionException: Unknown metadata id %d", kind)
	}
	rest, err := m.ReadPrefix(value[n:], int16(min(version, math.MaxInt16)))
	if err != nil {
		return nil, 0, fmt.Errorf("Failed to deserialize record with type %d", kind) //nolint:staticcheck // output
	}
	if len(rest) > 0 {
		return nil, 0, fmt.Errorf("Found %d byte(s) of garbage after %d", len(rest), kind) //nolint:staticcheck // output
	}
	return m, int16(version), nil
}
