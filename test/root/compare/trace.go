package compare

import (
	"slices"
	"time"

	"weir/test/harness/gauge"
)

// recordInterval is the time between records with acks=0 or acks=1 to one partition. The other writers are slower.
const recordInterval = 200 * time.Millisecond

// lookupInterval is the time between the lookups of an admin client that does not wait.
const lookupInterval = time.Second

// role is a part of an application that is judged by itself.
type role string

const (
	producer     role = "producer"
	newTopic     role = "new-topic"     // the producer's records for a topic that does not exist yet
	newPartition role = "new-partition" // a producer that starts when a partition has been added
	acksZero     role = "acks=0"        // a second producer of kafka-go, which keeps that default
	transactions role = "transactions"
	consumer     role = "consumer"
	freshReader  role = "fresh-reader"
	admin        role = "admin" // a lag monitor
	process      role = "process"
)

type client struct {
	Library gauge.Library
	Role    role
}

// crowd stands for all clients of a rush of logins.
var crowd = client{"TLS", "logins"}

func (c client) String() string { return string(c.Library) + " " + string(c.Role) }

func (c client) writes() bool {
	return slices.Contains([]role{producer, newTopic, newPartition, acksZero, transactions}, c.Role)
}

// hasAcksOne reports whether the client writes with acks=1.
func (c client) hasAcksOne() bool {
	return c.Library == gauge.Sarama && c.writes() && c.Role != transactions
}

// mayLose reports whether Apache Kafka can lose the client's records. Weir can only with acks=0.
func (c client) mayLose() bool { return c.hasAcksOne() || c.Role == acksZero }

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
	Acked     time.Duration // zero if it was not; with acks=0, when the library reported success
	Copies    int           // committed in the log at the end of the day
}

type delivery struct {
	Record int
	At     time.Duration
}

// lookup is one round of an admin client's calls.
type lookup struct {
	Sent  time.Duration
	Found time.Duration // zero if it failed, or never ended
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
	Lookups    map[client][]lookup
	Logins     []time.Duration // how long each client of the crowd tried to log in
	Errors     []incident
	Breakdowns []incident // crashes and hangs
}
