package traffic

import "strings"

// ConsoleClientID is how the console appears in brokers' logs and quotas.
const ConsoleClientID = "weir-console"

// passiveTools are the client ids of the tools that only look at records. A subcommand appends a hyphen and its name.
var passiveTools = []string{
	"weir-backup", "weir-cluster", "weir-doctor", "weir-group", "weir-produce", "weir-safe-to-stop", "weir-topic",
}

// IsPassiveTool reports whether the reads of one of Weir's tools leave a topic unused. Any other client id, such as a
// configured one, counts as a reader, so that a topic in use never looks unused.
func IsPassiveTool(clientID string) bool {
	for _, tool := range passiveTools {
		rest, ok := strings.CutPrefix(clientID, tool)
		if ok && (rest == "" || rest[0] == '-') {
			return true
		}
	}
	return clientID == ConsoleClientID // without a suffix, since weir-console-consumer is a reader
}
