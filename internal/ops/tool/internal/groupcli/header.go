package groupcli

import (
	"fmt"
	"slices"
	"strings"
)

// header is where the columns of a --from-file CSV are.
type header struct {
	positions []int // of [group,] topic, partition and offset
	width     int
}

// columnName returns a title in lower case without separators, and the usual name for its synonyms.
func columnName(title string) string {
	name := strings.NewReplacer("-", "", "_", "", ".", "", " ", "").Replace(strings.ToLower(strings.TrimSpace(title)))
	switch name = strings.TrimPrefix(name, "new"); name {
	case "groupid", "groupname", "consumergroup":
		return "group"
	case "topicname":
		return "topic"
	case "partitionid":
		return "partition"
	}
	return name
}

// isHeader cannot mistake data for a header: a row with the group "topic" and the topic "partition" still has numbers.
func isHeader(fields []string) bool {
	named := false
	for _, field := range fields {
		if _, err := parseWhole(field, 64); err == nil {
			return false
		}
		named = named || slices.Contains([]string{"topic", "partition", "offset"}, columnName(field))
	}
	return named
}

// parseHeader never guesses between columns such as CURRENT-OFFSET and LOG-END-OFFSET.
func parseHeader(titles []string) (*header, error) {
	names := make([]string, len(titles))
	for i, title := range titles {
		names[i] = columnName(title)
	}
	h := &header{width: len(titles)}
	for _, name := range []string{"group", "topic", "partition", "offset"} {
		switch at := slices.Index(names, name); {
		case at >= 0 && slices.Contains(names[at+1:], name):
			return nil, fmt.Errorf("the header has two columns for the %s; keep one", name)
		case at >= 0:
			h.positions = append(h.positions, at)
		case name != "group":
			return nil, fmt.Errorf("the header has no column %q; it needs topic, partition and offset, and group for several groups", name)
		default:
			// Ignoring such a column would apply the rows of all groups to one.
			if at := slices.IndexFunc(names, func(n string) bool { return strings.Contains(n, "group") }); at >= 0 {
				return nil, fmt.Errorf("rename the column %q to group if it names the group, or remove it", titles[at])
			}
		}
	}
	return h, nil
}

// arrange returns the fields of a row in the usual order. Without a header they are in that order already.
func (h *header) arrange(fields []string) ([]string, error) {
	if h == nil || len(h.positions) == h.width && slices.IsSorted(h.positions) {
		return fields, nil
	}
	if len(fields) > h.width || len(fields) <= slices.Max(h.positions) {
		return nil, fmt.Errorf("the row has %d fields, but the header has %d", len(fields), h.width)
	}
	arranged := make([]string, len(h.positions))
	for i, at := range h.positions {
		arranged[i] = fields[at]
	}
	return arranged, nil
}
