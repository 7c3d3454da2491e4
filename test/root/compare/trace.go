package compare

import (
	"slices"
	"time"

	"weir/test/harness/gauge"
)

// recordInterval is the time between records with acks=1 to one partition. The other writers are slower.
const recordInterval = 200 * time.Millisecond

// role is a part of an application that is judged by itself.
type role string

const (
	producer     role = "producer"
	newTopic     role = "new-topic"     // the producer's records for a topic that does not exist yet
	newPartition role = "new-partition" // a producer that starts when a partition has been added
	transactions role = "transactions"
	consumer     role = "consumer"
	freshReader  role = "fresh-reader"
	process      role = "process"
)

type client struct {
	Library gauge.Library
	Role    role
}

func (c client) String() string { return string(c.Library) + " " + string(c.Role) }

func (c client) writes() bool {
	return slices.Contains([]role{producer, newTopic, newPartition, transactions}, c.Role)
}

// hasAcksOne reports whether the leader alone acknowledges the client's records.
func (c client) hasAcksOne() bool {
	return c.Library == gauge.Sarama && c.writes() && c.Role != transactions
}

type partition struct {
	Topic string
	Index int32
}

// record is the history of one write. Its value on the wire is its index in the trace.
type record struct {
	Writer    client // zero for the marks that the test puts at the end of each partition
	Partition partition
	Key       string // only in compacted topics do records share a key
	Aborts    bool
	Sent      time.Duration
	Acked     time.Duration // zero if it was not
	Copies    int           // committed in the log at the end of the day
}

type delivery struct {
	Record int
	At     time.Duration
}

type incident struct {
	Client client
	At     time.Duration
	Text   string
}

// trace is what the clients saw in one run of a day. Its times count from their start.
type trace struct {
	Began      time.Duration // the end of the warm-up
	Ended      time.Duration
	Records    []record
	Deliveries map[client][]delivery
	Expected   map[client][]partition // what each reader must read
	Errors     []incident
	Breakdowns []incident // crashes and hangs
}
