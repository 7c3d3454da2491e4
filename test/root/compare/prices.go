package compare

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/test/harness/gauge"
)

// kafkaSessionTimeout is how long Apache Kafka waits before it replaces a leader.
const kafkaSessionTimeout = 9 * time.Second

// price is a way in which Weir may be worse than another system. The manual prints its texts.
type price struct {
	name                 string
	harm, bound, benefit string
	accepts              func(d day, c cell, r result) bool
}

var acceptedPrices = []price{
	{
		name:    "Lost `acks=1` records",
		harm:    "A leader that is cut off from the other nodes loses acknowledged records. `acks=all` prevents it.",
		bound:   "the first second of the cut",
		benefit: "A failover takes about one second instead of nine.",
		accepts: func(d day, c cell, r result) bool {
			isLoss := c.measure == missing && c.client.hasAcksOne()
			return isLoss && d.findFailover(cut) > 0 && r.values[cell{c.client, lossSpan}] <= 1
		},
	},
	{
		name: "Slower `acks=1` writes",
		harm: "Writes wait at a leader that hears neither the active controller nor one of its in-sync followers, " +
			"as in a cut. Kafka goes on acknowledging.",
		bound:   "the length of the outage, and 2 s more",
		benefit: "The rest of the cut loses nothing, however long it lasts.",
		accepts: func(d day, c cell, r result) bool {
			length := d.findFailover(cut).Seconds()
			return c.measure == longest && c.client.hasAcksOne() && length > 0 && r.values[c] <= length+2
		},
	},
	{
		name: "A failover where Kafka waits",
		harm: "After an outage of a few seconds, consumers and producers without idempotence can repeat records. " +
			"kafka-go reports a failed commit, and Sarama's consumer resumes later.",
		bound:   "6 repeats for each client at about 10 records a second, 3 errors, and 5 s after the outage",
		benefit: "A failover takes about one second instead of nine.",
		accepts: func(d day, c cell, r result) bool {
			length := d.findFailover(cut, pause, freeze)
			if length == 0 || length >= kafkaSessionTimeout {
				return false
			}
			if c.measure == repeats {
				return c.client.mayRepeat() && r.values[c] <= 6
			}
			if c == (cell{client{gauge.Sarama, consumer}, longest}) {
				return r.values[c] <= length.Seconds()+5
			}
			return c == cell{client{gauge.KafkaGo, consumer}, failures} && r.values[c] <= 3
		},
	},
	{
		name:    "One wait for an absent controller",
		harm:    "Without a quorum, a client's first request for a new topic delays its other requests to that broker.",
		bound:   "2 s at each broker, once in an outage",
		benefit: "The first write to a new topic succeeds, also during an election and without retries.",
		accepts: func(d day, c cell, r result) bool {
			asksInOutage := len(d) > 1 && d[0].action == noQuorum && d[1].action == grow
			const measuredLimit = 2.5 // a pause includes the time between two records
			return asksInOutage && c.measure == longest && r.values[c] <= measuredLimit
		},
	},
}

// mayRepeat reports whether the client is a consumer, or a producer that is not idempotent by default.
func (c client) mayRepeat() bool {
	isIdempotent := slices.Contains([]gauge.Library{gauge.Java, gauge.FranzGo, gauge.KafkaPython}, c.Library)
	return c.Role == consumer || c.writes() && c.Role != transactions && !isIdempotent
}

// findFailover returns the length of the day's longest outage of these kinds that makes Weir replace a leader.
func (d day) findFailover(actions ...action) (length time.Duration) {
	for _, e := range d {
		mayLead := e.target != follower || len(d) > 1 // the other event can make a leader of the follower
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
