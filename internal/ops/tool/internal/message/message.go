// Package message turns records into text, as the message formatters of Apache Kafka's console consumers do. They are chosen
// by the names of their Java classes.
//
//	text.go         the usual formatter, with its print.* properties
//	coordinator.go  what coordinators keep in __consumer_offsets, __transaction_state and __share_group_state
//	deserialize.go  keys, values and headers that are no text
package message

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// Formatter appends a record to a text.
type Formatter interface {
	Append(dst []byte, r *kgo.Record) ([]byte, error)
}

// Default is the class of the usual formatter.
const Default = home + "DefaultMessageFormatter"

const home = "org.apache.kafka.tools.consumer."

// formatters are the classes of Apache Kafka.
var formatters = []struct {
	class string
	make  func(client.Properties) (Formatter, error)
}{
	{Default, newText},
	{home + "LoggingMessageFormatter", newText},
	{home + "NoOpMessageFormatter", func(client.Properties) (Formatter, error) { return nothing{}, nil }},
	{home + "OffsetsMessageFormatter", coordinator(state{
		0: {"OffsetCommitKey", "OffsetCommitValue"}, // written before 0.9
		1: {"OffsetCommitKey", "OffsetCommitValue"},
	})},
	{home + "GroupMetadataMessageFormatter", coordinator(state{2: {"GroupMetadataKey", "GroupMetadataValue"}})},
	{home + "ShareGroupMessageFormatter", coordinator(state{
		10: {"ShareGroupMemberMetadataKey", "ShareGroupMemberMetadataValue"},
		11: {"ShareGroupMetadataKey", "ShareGroupMetadataValue"},
		12: {"ShareGroupTargetAssignmentMetadataKey", "ShareGroupTargetAssignmentMetadataValue"},
		13: {"ShareGroupTargetAssignmentMemberKey", "ShareGroupTargetAssignmentMemberValue"},
		14: {"ShareGroupCurrentMemberAssignmentKey", "ShareGroupCurrentMemberAssignmentValue"},
		15: {"ShareGroupStatePartitionMetadataKey", "ShareGroupStatePartitionMetadataValue"},
	})},
	{home + "TransactionLogMessageFormatter", coordinator(state{0: {"TransactionLogKey", "TransactionLogValue"}})},
	{home + "group.share.ShareGroupStateMessageFormatter", coordinator(state{
		0: {"ShareSnapshotKey", "ShareSnapshotValue"},
		1: {"ShareUpdateKey", "ShareUpdateValue"},
	})},
}

// New is the formatter of a class. An unknown class is refused with the names of those that there are.
func New(class string, props client.Properties) (Formatter, error) {
	var names []string
	for _, f := range formatters {
		if f.class == class {
			return f.make(props)
		}
		names = append(names, f.class)
	}
	hint := "no Java class can be loaded here; there are " + strings.Join(names, ", ")
	short := class[strings.LastIndexAny(class, ".$")+1:]
	if i := slices.IndexFunc(names, func(n string) bool { return strings.HasSuffix(n, "."+short) }); i >= 0 {
		hint = "--formatter " + names[i]
	}
	return nil, &cli.Failure{Text: class, Hint: hint, Code: 1}
}

type nothing struct{}

func (nothing) Append(dst []byte, _ *kgo.Record) ([]byte, error) { return dst, nil }
