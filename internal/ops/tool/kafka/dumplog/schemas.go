package dumplog

import (
	"slices"
	"strings"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/records/schema"
)

// schemas know which message a type id stands for in each of Kafka's topics.
type schemas []*schema.Message

// message is a new message by its text of schemas ("group", "metadata", …) and type id, nil when there is none. In the topics of
// coordinators a type has two: part is Key or Value.
func (s schemas) message(text string, id int16, part string) records.Message {
	i := slices.IndexFunc(s, func(m *schema.Message) bool {
		return m.File == text && m.APIKey == int(id) && strings.HasSuffix(m.Name, part)
	})
	if i < 0 {
		return nil
	}
	return records.New(s[i].Name)
}
