package dumplog

import (
	"encoding/base64"
	"encoding/binary"
	"strings"

	"weir/internal/common/protocol/records"
)

// consumers puts what the members of a classic consumer group subscribe to and were given into a group's JSON, where it stands
// as bytes: to the coordinator it is the members' own affair.
func consumers(text string, group *records.GroupMetadataValue) string {
	for _, m := range group.Members {
		text = inline(text, "subscription", m.Subscription, new(records.ConsumerProtocolSubscription))
		text = inline(text, "assignment", m.Assignment, new(records.ConsumerProtocolAssignment))
	}
	return text
}

// inline shows a field as m when its bytes are one behind its version.
func inline(text, field string, b []byte, m records.Message) string {
	if len(b) < 2 {
		return text
	}
	_, highest := m.VersionRange()
	version := min(int16(binary.BigEndian.Uint16(b)), highest) // newer ones only add to the end
	if version < 0 {
		return text
	}
	if _, err := m.ReadPrefix(b[2:], version); err != nil {
		return text
	}
	key := `"` + field + `":`
	return strings.Replace(text, key+`"`+base64.StdEncoding.EncodeToString(b)+`"`, key+string(m.AppendJSON(nil, version)), 1)
}
