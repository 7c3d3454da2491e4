package notice

import (
	"maps"
	"slices"
	"strings"

	"weir/internal/common/base/meaning"
)

// ReportKey is the broker key under which DescribeConfigs returns a list of Notice as JSON, if a request names it.
const ReportKey meaning.Report[[]Notice] = meaning.ReportNotices

// Notice is what a node remembers of one kind of event for one subject. Its texts come from clients and are not escaped.
type Notice struct {
	Kind    Kind              `json:"kind"`
	Subject string            `json:"subject"`
	Count   int64             `json:"count"`
	AgeMs   int64             `json:"age_ms"`            // since the last event
	Details map[string]string `json:"details,omitempty"` // the log attributes of the last event
}

// Redact removes the details that name what a reader may not see: "topic", "topics" (separated by commas), and "resource",
// whose scope is in "resource_type". It reports whether the reader may see the subject. A name that was clipped is hidden,
// because its permissions are unknown.
func (n *Notice) Redact(sees func(scope Scope, name string) bool) bool {
	hidden := func(scope Scope, name string) bool { return strings.HasSuffix(name, ellipsis) || !sees(scope, name) }
	maps.DeleteFunc(n.Details, func(key, value string) bool {
		switch key {
		case "topic", "topics", "queue":
			return slices.ContainsFunc(strings.Split(value, ","), func(name string) bool { return hidden(Topic, name) })
		case "resource":
			return hidden(Scope(strings.ToLower(n.Details["resource_type"])), value)
		}
		return false
	})
	return !hidden(n.Kind.Scope(), n.Subject)
}
