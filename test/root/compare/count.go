package compare

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"weir/test/harness/gauge"
)

// transactionInterval is the time between the transactions of a writer that does not wait.
const transactionInterval = 6 * recordInterval

// measure is a kind of harm. More is always worse.
type measure string

const (
	missing    measure = "missing"       // acknowledged records that are not stored, or stored ones that were not read
	repeats    measure = "repeats"       // further copies or deliveries of a record
	unaborted  measure = "not aborted"   // records of aborted transactions that count as committed
	failures   measure = "errors"        // that reached the application
	breakdowns measure = "crash or hang" // how often
	longest    measure = "pause"         // in seconds

	// lossSpan is the most seconds' worth of records with acks=0 or acks=1 that one partition lost. It bounds a price.
	lossSpan measure = "seconds lost"
)

var judgedMeasures = []measure{missing, repeats, unaborted, failures, breakdowns, longest}

type cell struct {
	client  client
	measure measure
}

// result is the harm done in one run of a day.
type result struct {
	values   map[cell]float64
	examples map[cell]string
}

func (r result) add(c cell, example string) {
	r.values[c]++
	if r.examples[c] == "" {
		r.examples[c] = example
	}
}

func (r result) raise(c cell, length time.Duration, example string) {
	if length.Seconds() > r.values[c] {
		r.values[c] = length.Seconds()
		r.examples[c] = example
	}
}

func (r result) hasHung(c client) bool { return r.values[cell{c, breakdowns}] > 0 }

func countHarm(tr trace) result {
	r := result{values: map[cell]float64{}, examples: map[cell]string{}}
	replaced := findReplaced(tr.Records)
	r.countWrites(tr, replaced)
	r.countBacklogs(tr)
	r.countLookups(tr)
	for reader := range tr.Expected {
		r.countReads(tr, reader, replaced)
	}
	for _, took := range tr.Logins {
		r.raise(cell{crowd, longest}, took, "the slowest login")
	}
	for _, e := range tr.Errors {
		if e.At >= tr.Began {
			r.add(cell{e.Client, failures}, e.Text)
		}
	}
	for _, b := range tr.Breakdowns {
		r.add(cell{b.Client, breakdowns}, b.Text)
	}
	return r
}

// findReplaced marks the records that compaction may remove, because a stored one with their key may follow them.
func findReplaced(records []record) []bool {
	type key struct {
		partition partition
		name      string
	}
	stored := map[key][]int{}
	for id, rec := range records {
		if rec.Copies > 0 {
			k := key{rec.Partition, rec.Key}
			stored[k] = append(stored[k], id)
		}
	}
	replaced := make([]bool, len(records))
	for id, rec := range records {
		replaced[id] = slices.ContainsFunc(stored[key{rec.Partition, rec.Key}], func(other int) bool {
			acked := records[other].Acked
			return other != id && (acked == 0 || acked > rec.Sent)
		})
	}
	return replaced
}

// countWrites lets the pause of a record that failed or was lost last until a later one succeeds.
// Otherwise a system would look quick for dropping records.
func (r result) countWrites(tr trace, replaced []bool) {
	type stream struct {
		writer    client
		partition partition
	}
	nextSuccess := map[stream]time.Duration{}
	lost := map[stream]time.Duration{}
	for id, rec := range slices.Backward(tr.Records) {
		isEarly := rec.Writer.Role == acksZero && rec.Acked < tr.Began // the election of the warm-up loses such records
		if isEarly || rec.Writer == (client{}) {
			continue
		}
		s := stream{rec.Writer, rec.Partition}
		example := tr.describe(rec)
		for range rec.Copies - 1 {
			r.add(cell{rec.Writer, repeats}, example)
		}
		if rec.Aborts && rec.Copies > 0 {
			r.add(cell{rec.Writer, unaborted}, example)
		}
		switch {
		case rec.Acked == 0:
		case rec.Copies > 0, rec.Aborts, replaced[id]:
			nextSuccess[s] = rec.Acked
		default:
			lost[s] += recordInterval
			r.add(cell{rec.Writer, missing}, example)
			r.raise(cell{rec.Writer, lossSpan}, lost[s], example)
		}
		if rec.Writer.Role == acksZero {
			continue // it never waits, so its pause would count its losses again
		}
		end := cmp.Or(nextSuccess[s], tr.Ended)
		r.raise(cell{rec.Writer, longest}, end-max(rec.Sent, tr.Began), example)
	}
}

// countBacklogs adds up the waits of each transactional writer. It runs one transaction at a time, so its backlog
// grows through all of them, and one success between two stalls does not end its pause.
func (r result) countBacklogs(tr trace) {
	backlogs := map[client]time.Duration{}
	for _, rec := range tr.Records {
		late := rec.Acked - max(rec.Sent, tr.Began) - transactionInterval
		if rec.Writer.Role == transactions && late > 0 {
			backlogs[rec.Writer] += late
			r.raise(cell{rec.Writer, longest}, backlogs[rec.Writer]+transactionInterval, tr.describe(rec))
		}
	}
}

// countLookups lets the pause of a lookup that failed last until a later one succeeds.
func (r result) countLookups(tr trace) {
	for c, lookups := range tr.Lookups {
		nextSuccess := tr.Ended
		for _, l := range slices.Backward(lookups) {
			nextSuccess = cmp.Or(l.Found, nextSuccess)
			example := fmt.Sprintf("asked at %.1f s", (l.Sent - tr.Began).Seconds())
			r.raise(cell{c, longest}, nextSuccess-max(l.Sent, tr.Began), example)
		}
	}
}

// countReads measures a consumer's pause from the sending of a record until it has read that record or a later one.
func (r result) countReads(tr trace, reader client, replaced []bool) {
	reads := map[int][]time.Duration{}
	for _, d := range tr.Deliveries[reader] {
		reads[d.Record] = append(reads[d.Record], d.At)
	}
	brokeDown := slices.ContainsFunc(tr.Breakdowns, func(b incident) bool {
		return b.Client == reader || b.Client == client{reader.Library, process}
	})
	nextRead := map[partition]time.Duration{}
	for id, rec := range slices.Backward(tr.Records) {
		isEarly := reader.Role == consumer && rec.Sent < tr.Began // most consumers start at the end of the log
		if isEarly || rec.Writer == (client{}) || !slices.Contains(tr.Expected[reader], rec.Partition) {
			continue
		}
		example := tr.describe(rec)
		if len(reads[id]) > 0 {
			nextRead[rec.Partition] = reads[id][0]
		}
		if reader.Role == consumer {
			r.raise(cell{reader, longest}, cmp.Or(nextRead[rec.Partition], tr.Ended)-rec.Sent, example)
		}
		if rec.Aborts && len(reads[id]) > 0 && reader.readsCommitted() {
			r.add(cell{reader, unaborted}, example)
		}
		if rec.Copies == 0 || replaced[id] {
			continue
		}
		if len(reads[id]) == 0 && !brokeDown {
			r.add(cell{reader, missing}, example)
		}
		for range len(reads[id]) - rec.Copies {
			r.add(cell{reader, repeats}, example)
		}
	}
}

// readsCommitted reports whether the library skips aborted records by default. KafkaJS means to, but delivers some on
// Apache Kafka too.
func (c client) readsCommitted() bool {
	return c.Library == gauge.Librdkafka
}

// isOverloaded reports whether most writes were slow on the healthy cluster, just before the events or at the end.
func (tr trace) isOverloaded() bool {
	const window, slow = 2 * time.Second, 150 * time.Millisecond
	for _, end := range []time.Duration{tr.Began, tr.Records[len(tr.Records)-1].Sent} {
		var all, late int
		for _, rec := range tr.Records {
			if rec.Writer.Role != producer || rec.Sent < end-window || rec.Sent > end {
				continue
			}
			all++
			if rec.Acked-rec.Sent > slow {
				late++
			}
		}
		if 2*late > all {
			return true
		}
	}
	return false
}

func (tr trace) describe(rec record) string {
	sent := rec.Sent - tr.Began
	return fmt.Sprintf("sent to %s-%d at %.1f s", rec.Partition.Topic, rec.Partition.Index, sent.Seconds())
}
