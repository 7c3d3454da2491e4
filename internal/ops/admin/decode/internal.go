package decode

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"weir/internal/common/protocol/records"
)

// stateTypes returns the messages of a coordinator's topic by the type that a key begins with, or nil.
type stateTypes struct {
	key, value func(keyType int16) records.Message
}

func internalTypes(topic string) (stateTypes, bool) {
	switch topic {
	case "__consumer_offsets":
		return stateTypes{records.NewGroupKey, records.NewGroupValue}, true
	case "__transaction_state":
		return stateTypes{only("TransactionLogKey"), only("TransactionLogValue")}, true
	case "__share_group_state":
		return stateTypes{records.NewShareKey, records.NewShareValue}, true
	}
	return stateTypes{}, false
}

// only serves a topic whose one record type is 0.
func only(name string) func(int16) records.Message {
	return func(keyType int16) records.Message {
		if keyType != 0 {
			return nil
		}
		return records.New(name)
	}
}

func (t stateTypes) decode(key, value []byte) (Value, Value) {
	failed := func(err error) (Value, Value) { return result("", "", key, nil, err), Plain(value) }
	if len(key) < 2 {
		return failed(errors.New("it has no record type"))
	}
	keyType := int16(binary.BigEndian.Uint16(key))
	keyMessage, valueMessage := t.key(keyType), t.value(keyType)
	if keyMessage == nil || valueMessage == nil {
		return failed(fmt.Errorf("the record type %d is unknown", keyType))
	}
	k := decodeState(keyMessage, 0, key)
	switch {
	case value == nil:
		return k, Plain(nil)
	case len(value) < 2:
		return k, result("", "", value, nil, errors.New("it has no version"))
	}
	return k, decodeState(valueMessage, int16(binary.BigEndian.Uint16(value)), value)
}

// decodeState decodes the message that follows the first two bytes.
func decodeState(m records.Message, version int16, data []byte) Value {
	_, name, _ := strings.Cut(fmt.Sprintf("%T", m), ".")
	if low, high := m.VersionRange(); version < low || version > high {
		return result("", name, data, nil, fmt.Errorf("version %d is unknown", version))
	}
	if len(data) > maxBytes {
		return result("", name, data, nil, errTooLarge)
	}
	if _, err := m.ReadPrefix(data[2:], version); err != nil {
		return result("", name, data, nil, err)
	}
	text, err := normalizeJSON(m.AppendJSON(nil, version))
	return result(Internal, name, data, text, err)
}
