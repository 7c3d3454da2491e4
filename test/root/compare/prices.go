package compare

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/test/harness/gauge"
)

const (
	// kafkaSessionTimeout is how long Apache Kafka waits before it replaces a leader.
	kafkaSessionTimeout = 9 * time.Second
	// saramaSessionTimeout is how long a new coordinator waits for Sarama's consumer. No other library's is as short.
	saramaSessionTimeout = 10 * time.Second
)

// yardstick is a system that the tested one is compared with.
type yardstick int

const (
	lastRelease yardstick = iota
	apacheKafka
)

// price is a way in which Weir may be worse than another system. The manual prints its texts.
type price struct {
	name                 string
	harm, bound, benefit string
	against              []yardstick
	accepts              func(d day, c cell, r result) bool
}

var acceptedPrices = []price{
	{
		name:    "Lost `acks=1` records",
		harm:    "A leader that is cut off from the other nodes loses acknowledged records. `acks=all` prevents it.",
		bound:   "the first second of the cut",
		benefit: "A failover takes about one second instead of nine.",
		against: []yardstick{apacheKafka},
		accepts: func(d day, c cell, r result) bool {
			isLoss := c.measure == missing && c.client.hasAcksOne()
			return isLoss && d.findFailover(c, cut) > 0 && r.values[cell{c.client, lossSpan}] <= 1
		},
	},
	{
		name: "Slower `acks=1` writes",
		harm: "Writes wait at a leader that hears neither the active controller nor one of its in-sync followers, " +
			"as in a cut. Kafka goes on acknowledging.",
		bound:   "the length of the outage, and 2 s more",
		benefit: "The rest of the cut loses nothing, however long it lasts.",
		against: []yardstick{apacheKafka, lastRelease},
		accepts: func(d day, c cell, r result) bool {
			length := d.findFailover(c, cut).Seconds()
			return c.measure == longest && c.client.hasAcksOne() && length > 0 && r.values[c] <= length+2
		},
	},
	{
		name: "A failover where Kafka waits",
		harm: "After an outage of under 9 s, kafka-go and the consumers of Sarama and KafkaJS resume later, " +
			"because they look for a new leader only at fixed intervals.",
		bound:   "7 s after the outage",
		benefit: "A failover takes about one second instead of nine.",
		against: []yardstick{apacheKafka},
		accepts: func(d day, c cell, r result) bool {
			length := d.findFailover(c, cut, pause, freeze)
			isBrief := length > 0 && length < kafkaSessionTimeout
			return isBrief && c.measure == longest && c.client.findsLeadersSlowly() && r.values[c] <= length.Seconds()+7
		},
	},
	{
		name: "Repeats after an early failover",
		harm: "Consumers and producers without idempotence can repeat records, and kafka-go reports a failed commit. " +
			"Sarama's consumer loses its session if its coordinator is unreachable for 11 s, on Kafka for about 19 s.",
		bound: "6 repeats for each client at about 10 records a second, and 3 errors; " +
			"after a lost session, what was read during the outage",
		benefit: "A failover takes about one second instead of nine.",
		against: []yardstick{apacheKafka},
		accepts: func(d day, c cell, r result) bool {
			if d.findFailover(c, cut, pause, freeze) == 0 && d[0].action != kill {
				return false
			}
			if c.measure != repeats {
				return c == cell{client{gauge.KafkaGo, consumer}, failures} && r.values[c] <= 3
			}
			limit := 6.0
			unreachable := d.findFailover(c, cut, pause)
			if c.client == (client{gauge.Sarama, consumer}) && unreachable > saramaSessionTimeout {
				limit += float64(unreachable / recordInterval) // it can read one partition meanwhile
			}
			return c.client.mayRepeat() && r.values[c] <= limit
		},
	},
	{
		name: "One wait for an absent controller",
		harm: "In the first seconds in which a broker reaches no controller, a request for a new topic delays " +
			"the client's other requests there. KafkaJS then often fails on its other topics too.",
		bound:   "2 s at each broker, or 4 s in a cluster with mirror links; for KafkaJS, until 7 s after the outage",
		benefit: "The first write to a new topic succeeds, also during an election and without retries.",
		against: []yardstick{apacheKafka},
		accepts: func(d day, c cell, r result) bool {
			if !d.growsWithoutController() {
				return false
			}
			if c.client == (client{gauge.KafkaJS, producer}) || c == (cell{client{gauge.KafkaJS, consumer}, longest}) {
				hasResumed := r.values[cell{c.client, longest}] <= d[0].length.Seconds()+7
				return hasResumed && (c.measure == longest || c.measure == failures)
			}
			const limit = 2.5 // a pause includes the time between two records
			return c.measure == longest && r.values[c] <= limit
		},
	},
	{
		name: "New topics fail without a controller",
		harm: "Writes to a topic that cannot be created get errors, where Weir 0.5 made them wait. " +
			"KafkaJS can then fail on its other topics too.",
		bound:   "as on Kafka, apart from the wait above",
		benefit: "With other libraries, the producer's remaining topics are not held up.",
		against: []yardstick{lastRelease},
		accepts: func(d day, c cell, _ result) bool {
			isDelay := c.measure == failures || c.measure == longest
			isAffected := c.client.Role == newTopic || c.client == client{gauge.KafkaJS, producer}
			return d.growsWithoutController() && isAffected && isDelay
		},
	},
	{
		name: "A slower stop",
		harm: "A busy transaction coordinator takes 2 s longer to stop than Weir 0.5 did. " +
			"KafkaJS's consumer then notices even the quickest restart, and repeats a record.",
		bound:   "as on Kafka",
		benefit: "The transactional producer of kafka-python does not hang.",
		against: []yardstick{lastRelease},
		accepts: func(d day, c cell, _ result) bool {
			stops := slices.Contains([]action{restart, replace, roll}, d[0].action)
			return stops && c == cell{client{gauge.KafkaJS, consumer}, repeats}
		},
	},
}

func (c client) findsLeadersSlowly() bool {
	return c.Library == gauge.KafkaGo || c == client{gauge.Sarama, consumer} || c == client{gauge.KafkaJS, consumer}
}

// growsWithoutController reports whether clients use new topics while a broker that they reach has no controller.
func (d day) growsWithoutController() bool {
	if len(d) < 2 || d[1].action != grow {
		return false
	}
	return d[0].action == noQuorum || d[0].action == cut && d[0].length > time.Second
}

// mayRepeat reports whether the client is a consumer, or a producer that is not idempotent by default.
func (c client) mayRepeat() bool {
	isIdempotent := slices.Contains([]gauge.Library{gauge.Java, gauge.FranzGo, gauge.KafkaPython}, c.Library)
	return c.Role == consumer || c.writes() && c.Role != transactions && !isIdempotent
}

// findFailover returns the length of the day's longest outage of these kinds that makes Weir replace a leader.
func (d day) findFailover(c cell, actions ...action) (length time.Duration) {
	// A second event can make a leader of the follower.
	followerMayLead := len(d) > 1 && (d[1].action != grow || c.client.Role == newTopic)
	for _, e := range d {
		mayLead := e.target != follower || followerMayLead
		if slices.Contains(actions, e.action) && mayLead && e.length > time.Second {
			length = max(length, e.length)
		}
	}
	return length
}

func formatPrices(prices []price) string {
	var b strings.Builder
	b.WriteString("| price | at most | benefit |\n|---|---|---|\n")
	for _, p := range prices {
		fmt.Fprintf(&b, "| **%s.** %s | %s | %s |\n", p.name, p.harm, p.bound, p.benefit)
	}
	return b.String()
}
