package software

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// Quirks is the set of ways in which a broker treats one client's software specially. A client names itself, so no
// quirk may grant access.
type Quirks uint16

const (
	// IsNode marks a node of Weir, as opposed to its commands. A node always retries, logs the changes that it relays,
	// serves many clients on one connection, and takes a muted connection for a failure.
	IsNode Quirks = 1 << iota
	// ReportsOwnErrors marks Weir's nodes and commands, whose errors need no notice from the broker.
	ReportsOwnErrors
	// NeedsEmptyBatches marks Weir's repairs, mirrors and backups. They fetch as consumers, but copy or compare logs.
	NeedsEmptyBatches

	// TracksEpochs means that a commit has the leader epoch of the last record that was read (KIP-320).
	TracksEpochs
	// RefreshesOnFetchError means that prompt.FetchError frees a consumer from a dead broker.
	RefreshesOnFetchError
	// FollowsMovedAddress means that prompt.MovedAddress frees a client from a dead broker.
	FollowsMovedAddress
	// NeedsNotLeaderCode means that a consumer follows a leader hint only if the error is NOT_LEADER_OR_FOLLOWER.
	// After FENCED_LEADER_EPOCH it may get the old leader from a broker that lags, and then waits for 5 s.
	NeedsNotLeaderCode
	// ValidatesWithOldEpoch means that a consumer repeats a failed OffsetForLeaderEpoch with the same leader epoch,
	// by default for up to 5 s. After a failed fetch it asks for metadata at once.
	ValidatesWithOldEpoch
	// KeepsFencedEpoch means that the admin client repeats ListOffsets with the same leader epoch after
	// FENCED_LEADER_EPOCH. It asks for metadata only after NOT_LEADER_OR_FOLLOWER.
	KeepsFencedEpoch
	// RefreshesRarely means that a consumer asks for metadata only every ten minutes, unless a fetch fails.
	RefreshesRarely
	// HasFewRetries means that a producer fails a transaction after three closed connections.
	HasFewRetries
	// AsksAnyBroker means that a producer retries without limit, and picks a random broker for each refresh of its
	// metadata. So it finds the successor of a leader that is cut off without a timeout.
	AsksAnyBroker
	// MayBeKafkaGo marks a client without a name. Only the fields of a fetch distinguish kafka-go's reader, which
	// cannot read an empty batch, from the others.
	MayBeKafkaGo
)

// Unnamed is the quirks of a client that has not named its software.
const Unnamed = MayBeKafkaGo

// Has reports whether q includes a quirk.
func (q Quirks) Has(quirk Quirks) bool { return q&quirk != 0 }

// known is everything that brokers know about client software. A client belongs to the library of the first row that
// matches it, and has the quirks of all such rows.
//
// The ranges for prompts have no end, so that an application keeps its quick failover when it upgrades its library.
// If a release misbehaves after a prompt, split its range around it.
var known = []struct {
	matches matcher
	library Library
	quirks  Quirks
}{
	{named(WeirName), Weir, ReportsOwnErrors | NeedsEmptyBatches},
	{exactly(WeirName, NodeVersion), Weir, IsNode},

	{named("apache-kafka-java"), Java, TracksEpochs},
	{between(release{3, 0}, anyLater, "apache-kafka-java"), Java, RefreshesOnFetchError},

	{usesLibrdkafka, Librdkafka, TracksEpochs | KeepsFencedEpoch},
	{
		between(release{2, 5}, anyLater, "librdkafka", "confluent-kafka-go", "confluent-kafka-dotnet"),
		Librdkafka, FollowsMovedAddress,
	},

	{named("kgo"), FranzGo, TracksEpochs | NeedsNotLeaderCode | ValidatesWithOldEpoch | AsksAnyBroker},
	{named("sarama"), Sarama, RefreshesRarely | HasFewRetries},
	{named("kafka-python"), KafkaPython, 0},
	{between(release{3, 0}, anyLater, "kafka-python"), KafkaPython, RefreshesOnFetchError},
	{named(""), Other, Unnamed},
}

// Identify returns the library of a client.
func Identify(name, version string) Library {
	for _, row := range known {
		if row.matches(name, version) {
			return row.library
		}
	}
	return Other
}

// QuirksOf returns the quirks of a client. It parses the version, so call it once for a connection.
func QuirksOf(name, version string) Quirks {
	var quirks Quirks
	for _, row := range known {
		if row.matches(name, version) {
			quirks |= row.quirks
		}
	}
	return quirks
}

type matcher func(name, version string) bool

func named(want string) matcher {
	return func(name, _ string) bool { return name == want }
}

func exactly(wantName, wantVersion string) matcher {
	return func(name, version string) bool { return name == wantName && version == wantVersion }
}

func usesLibrdkafka(name, version string) bool {
	return strings.HasPrefix(name, "confluent-kafka-") ||
		strings.Contains(name, "rdkafka") || strings.Contains(version, "rdkafka")
}

// release is a major and a minor version.
type release [2]int

// anyLater ends a range that includes the releases to come.
var anyLater = release{math.MaxInt, math.MaxInt}

// between matches the releases from first to last, inclusive, under any of the names.
func between(first, last release, names ...string) matcher {
	return func(name, version string) bool {
		// The bindings for Python and JavaScript append librdkafka's version to their own.
		if _, own, ok := strings.Cut(version, "rdkafka-"); ok {
			name, version = "librdkafka", own
		}
		if !slices.Contains(names, name) {
			return false
		}
		var r release
		_, err := fmt.Sscanf(strings.TrimPrefix(version, "v"), "%d.%d", &r[0], &r[1])
		return err == nil && slices.Compare(first[:], r[:]) <= 0 && slices.Compare(r[:], last[:]) <= 0
	}
}
