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

// saramaTimeout is how long Sarama waits for a response.
const saramaTimeout = 30 * time.Second

// partitionsPerProducer counts those of the plain and the compacted topic.
const partitionsPerProducer = 3

// yardstick is a system that the tested one is compared with.
type yardstick int

const (
	lastRelease yardstick = iota
	apacheKafka
)

// price is a way in which Weir may be worse than another system. docs/internals/hacking.md prints its texts.
// What users see of it also belongs in docs/reference/known-limits.md.
type price struct {
	name                 string
	harm, bound, benefit string
	against              []yardstick
	accepts              func(d day, c cell, r result) bool
}

// quickFailover is the benefit of early detection.
const quickFailover = "A quick failover."

// earlyDetectionPrices is how many of the first prices a user avoids by turning early detection off.
const earlyDetectionPrices = 3

var acceptedPrices = []price{
	{
		name: "Lost `acks=0` records",
		harm: "In an outage that Kafka would have waited out, such as a hung disk, or a cut or a pause of under 9 s, " +
			"the old leader loses what it is sent until the client looks for a new one.",
		bound:   "the records of the outage's first 9 s, and of 6 s more",
		benefit: quickFailover,
		against: []yardstick{apacheKafka},
		accepts: func(d day, c cell, r result) bool {
			length := d.findFailover(c, cut, pause, freeze)
			isLoss := c.measure == missing && c.client.Role == acksZero
			kafkaWaits := length > 0 && length < kafkaSessionTimeout || d.findFailover(c, freeze) > 0
			limit := min(length, kafkaSessionTimeout) + kafkaGoRefresh
			return isLoss && kafkaWaits && r.values[cell{c.client, lossSpan}] <= limit.Seconds()
		},
	},
	{
		name: "A failover where Kafka waits",
		harm: "After an outage of under 9 s, kafka-go and the consumers of Sarama and KafkaJS resume later, " +
			"because they look for a new leader only at fixed intervals.",
		bound:   "7 s after the outage",
		benefit: quickFailover,
		against: []yardstick{apacheKafka},
		accepts: func(d day, c cell, r result) bool {
			length := d.findFailover(c, cut, pause, freeze)
			isBrief := length > 0 && length < kafkaSessionTimeout
			return isBrief && c.measure == longest && c.client.findsLeadersSlowly() && r.values[c] <= length.Seconds()+7
		},
	},
	{
		name: "Repeats after an early failover",
		harm: "Clients repeat records or report errors, as after any move of a leader or a coordinator.",
		bound: "6 repeats for each client at about 10 records a second, and 3 failed commits of kafka-go; " +
			"without retries, an error for each write that the old leader refuses; " +
			"2 failed lookups, or those of 6 s with kafka-go and franz-go",
		benefit: quickFailover,
		against: []yardstick{apacheKafka},
		accepts: func(d day, c cell, r result) bool { // every producer of the comparison has retries
			length := d.findFailover(c, cut, pause, freeze)
			hasFailover := length > 0 || d[0].action == kill
			return hasFailover && (isSmallRepeat(c, r) || isFailedLookup(c, r, length))
		},
	},
	{
		name: "Slower `acks=1` writes",
		harm: "A write with `acks=1` waits for its commit, and so for each replica in the ISR that is silent. " +
			"If that outlasts the client's timeout, its retry stores the write again.",
		bound:   "the length of the outage and 2 s more; after a wait of 30 s, one repeat in each partition",
		benefit: "No acknowledged record is lost.",
		against: []yardstick{apacheKafka, lastRelease},
		accepts: func(d day, c cell, r result) bool {
			length := d.findOutage()
			isPause := c.measure == longest && r.values[c] <= length.Seconds()+2
			hasTimedOut := r.values[cell{c.client, longest}] >= saramaTimeout.Seconds()
			isRetry := c.measure == repeats && hasTimedOut && r.values[c] <= partitionsPerProducer
			return c.client.hasAcksOne() && length > 0 && (isPause || isRetry)
		},
	},
	{
		name:    "KafkaJS and a new topic as the controllers fail",
		harm:    "The request waits for the second that a broker needs to notice the failure.",
		bound:   "until 7 s after the outage",
		benefit: "The first write to a new topic succeeds without retries.",
		against: []yardstick{apacheKafka},
		accepts: func(d day, c cell, r result) bool {
			writer, reader := client{gauge.KafkaJS, producer}, client{gauge.KafkaJS, consumer}
			isAffected := slices.Contains([]cell{{writer, failures}, {writer, longest}, {reader, longest}}, c)
			hasResumed := r.values[cell{c.client, longest}] <= d[0].length.Seconds()+7
			return d.growsWithoutController() && isAffected && hasResumed
		},
	},
	{
		name: "Sarama's consumer after a quick restart",
		harm: "A broker can restart before Sarama notices that it was gone. When the broker leads again, " +
			"the consumer fails once on its old connection, and waits 2 s more.",
		bound:   "a pause of 5 s",
		benefit: "Restarts are quick, and Sarama's admin client finds a group's new coordinator.",
		against: []yardstick{apacheKafka},
		accepts: func(d day, c cell, r result) bool {
			isPause := c == cell{client{gauge.Sarama, consumer}, longest}
			return d.returnsLeadersAfterRestart() && isPause && r.values[c] <= 5
		},
	},
	{
		name:    "kafka-python's transactions in a long cut",
		harm:    "With early detection off they wait, where on Kafka the producer fails permanently after 30 s.",
		bound:   "the length of the cut, and 5 s more",
		benefit: "The producer and its transaction survive.",
		against: []yardstick{apacheKafka},
		accepts: func(d day, c cell, r result) bool {
			writer := client{gauge.KafkaPython, transactions}
			hasSurvived := r.values[cell{writer, failures}] == 0
			isPause := c == cell{writer, longest} && r.values[c] <= longOutage.Seconds()+5
			return d.findFailover(c, cut) == longOutage && isPause && hasSurvived
		},
	},
	{
		name: "An automatic drain, if you turn it on",
		harm: "A slow broker's leaders and coordinators move.",
		bound: "a pause of 7 s, 6 s of `acks=0` records, 6 repeats for each client at about 10 records a second, " +
			"3 failed commits of kafka-go, one failed transaction of KafkaJS, and lookups as after an early failover",
		benefit: "Writes stop waiting for a slow broker within 10 s.",
		against: []yardstick{apacheKafka},
		accepts: func(d day, c cell, r result) bool {
			isPause := c.measure == longest && c.client.findsLeadersSlowly() && r.values[c] <= 7
			isLoss := c.measure == missing && c.client.Role == acksZero
			isBriefLoss := isLoss && r.values[cell{c.client, lossSpan}] <= kafkaGoRefresh.Seconds()
			isAbort := c == cell{client{gauge.KafkaJS, transactions}, failures} && r.values[c] <= 1
			isRetry := isSmallRepeat(c, r) || isFailedLookup(c, r, 0)
			return d[0].action == slow && (isPause || isBriefLoss || isAbort || isRetry)
		},
	},
}

// isSmallRepeat reports whether a change of leaders and coordinators explains repeats, or a failed commit.
func isSmallRepeat(c cell, r result) bool {
	if c.measure != repeats {
		return c == cell{client{gauge.KafkaGo, consumer}, failures} && r.values[c] <= 3
	}
	return c.client.mayRepeat() && r.values[c] <= 6
}

// isFailedLookup reports whether a change of leaders and coordinators explains an admin client's errors, or the pause
// that they add to an outage.
func isFailedLookup(c cell, r result, outage time.Duration) bool {
	limit := 2.0
	if c.client.Library == gauge.KafkaGo || c.client.Library == gauge.FranzGo {
		limit = float64(kafkaGoRefresh / lookupInterval) // franz-go keeps its metadata almost as long
	}
	failed := r.values[cell{c.client, failures}]
	if c.client.Role != admin || c.client.Library == gauge.Java || failed == 0 || failed > limit {
		return false
	}
	return c.measure == failures || c.measure == longest && r.values[c] <= outage.Seconds()+failed+1
}

func (c client) findsLeadersSlowly() bool {
	return c.Library == gauge.KafkaGo || c == client{gauge.Sarama, consumer} || c == client{gauge.KafkaJS, consumer}
}

// returnsLeadersAfterRestart reports whether a broker stops cleanly, starts at once, and gets its leaderships back.
func (d day) returnsLeadersAfterRestart() bool {
	return slices.Contains([]action{roll, replace, giveBack}, d[0].action)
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

// findOutage returns the length of the day's longest outage that can hold up a commit.
func (d day) findOutage() (length time.Duration) {
	for _, e := range d {
		if slices.Contains([]action{cut, pause, freeze, noQuorum}, e.action) {
			length = max(length, e.length)
		}
	}
	return length
}

// findFailover returns the length of the day's longest outage of these kinds that makes Weir replace a leader.
func (d day) findFailover(c cell, actions ...action) (length time.Duration) {
	// A second event can make a leader of the follower.
	followerMayLead := len(d) > 1 && (d[1].action != grow || c.client.Role == newTopic)
	for _, e := range d {
		mayLead := e.target == leader || e.target == controller || e.target == follower && followerMayLead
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
