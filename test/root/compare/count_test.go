package compare

import (
	"maps"
	"testing"
	"time"

	"weir/test/harness/gauge"
)

func TestCountHarm(t *testing.T) {
	const s = time.Second
	writer, reader := client{gauge.Java, producer}, client{gauge.Java, consumer}
	p := partition{"topic", 0}
	write := func(key string, sent, acked time.Duration, copies int) record {
		return record{Writer: writer, Partition: p, Key: key, Sent: sent, Acked: acked, Copies: copies}
	}
	abort := func(r record) record {
		r.Aborts = true
		return r
	}
	emitter := client{gauge.KafkaGo, acksZero}
	emit := func(r record) record {
		r.Writer = emitter
		return r
	}
	twoStored := []record{write("a", 10*s, 11*s, 1), write("b", 12*s, 13*s, 1)}
	expected := map[client][]partition{reader: {p}}
	for name, test := range map[string]struct {
		trace trace
		want  map[cell]float64
	}{
		"a lost record pauses until the next success": {
			trace{Records: []record{write("a", 10*s, 11*s, 0), write("b", 12*s, 13*s, 1)}},
			map[cell]float64{{writer, missing}: 1, {writer, lossSpan}: 0.2, {writer, longest}: 3},
		},
		"a record without an acknowledgement is not missing": {
			trace{Records: []record{write("a", 10*s, 0, 0)}, Errors: []incident{{writer, 11 * s, "refused"}}},
			map[cell]float64{{writer, failures}: 1, {writer, longest}: 10},
		},
		"compaction may remove an older value": {
			trace{Records: []record{write("a", 10*s, 11*s, 0), write("a", 12*s, 13*s, 1)}},
			map[cell]float64{{writer, longest}: 1},
		},
		"compaction may not remove the newest value": {
			trace{Records: []record{write("a", 10*s, 11*s, 1), write("a", 12*s, 13*s, 0)}},
			map[cell]float64{{writer, missing}: 1, {writer, lossSpan}: 0.2, {writer, longest}: 8},
		},
		"only a visible aborted record counts": {
			trace{Records: []record{abort(write("a", 10*s, 11*s, 0)), abort(write("b", 12*s, 13*s, 1))}},
			map[cell]float64{{writer, unaborted}: 1, {writer, longest}: 1},
		},
		"the warm-up has no pauses or errors": {
			trace{Records: []record{write("a", s, 9*s, 1)}, Errors: []incident{{writer, s, ""}}, Expected: expected},
			map[cell]float64{},
		},
		"copies in the log are the writer's repeats": {
			trace{
				Records: []record{write("a", 10*s, 11*s, 2)}, Expected: expected,
				Deliveries: map[client][]delivery{reader: {{0, 12 * s}, {0, 13 * s}}},
			},
			map[cell]float64{{writer, repeats}: 1, {writer, longest}: 1, {reader, longest}: 2},
		},
		"a reader skips one record and repeats another": {
			trace{
				Records: twoStored, Expected: expected,
				Deliveries: map[client][]delivery{reader: {{1, 14 * s}, {1, 15 * s}}},
			},
			map[cell]float64{{writer, longest}: 1, {reader, missing}: 1, {reader, repeats}: 1, {reader, longest}: 4},
		},
		"acks=0 has losses after the warm-up, and no pause": {
			trace{Records: []record{emit(write("a", s, 2*s, 0)), emit(write("b", 12*s, 13*s, 0))}},
			map[cell]float64{{emitter, missing}: 1, {emitter, lossSpan}: 0.2},
		},
		"a crowd waits for its slowest login": {
			trace{Logins: []time.Duration{s, 60 * s}, Errors: []incident{{crowd, 70 * s, "never got in"}}},
			map[cell]float64{{crowd, longest}: 60, {crowd, failures}: 1},
		},
		"a hung reader pauses to the end, and skips nothing": {
			trace{Records: twoStored, Expected: expected, Breakdowns: []incident{{reader, 19 * s, "hung"}}},
			map[cell]float64{{writer, longest}: 1, {reader, breakdowns}: 1, {reader, longest}: 10},
		},
	} {
		test.trace.Began, test.trace.Ended = 10*s, 20*s
		if got := countHarm(test.trace).values; !maps.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}

func TestOverloadIsJudgedOutsideTheEvents(t *testing.T) {
	for slow, want := range []bool{true, false, true} {
		tr := trace{Began: time.Second}
		for _, sent := range []time.Duration{0, 5 * time.Second, 10 * time.Second} {
			tr.Records = append(tr.Records, record{Writer: client{gauge.Java, producer}, Sent: sent, Acked: sent + 1})
		}
		tr.Records[slow].Acked += time.Second
		if got := tr.isOverloaded(); got != want {
			t.Errorf("record %d is slow: got %t, want %t", slow, got, want)
		}
	}
}

func TestAbortedRecordHarmsOnlyReadersOfCommittedRecords(t *testing.T) {
	for library, want := range map[gauge.Library]float64{gauge.Librdkafka: 1, gauge.Java: 0} {
		reader := client{library, freshReader}
		r := countHarm(trace{
			Records:    []record{{Writer: client{gauge.Java, transactions}, Aborts: true, Acked: 1}},
			Deliveries: map[client][]delivery{reader: {{Record: 0}}},
			Expected:   map[client][]partition{reader: {{}}},
		})
		if got := r.values[cell{reader, unaborted}]; got != want {
			t.Errorf("%s: got %g, want %g", library, got, want)
		}
	}
}

func TestStallsOfATransactionalWriterAddUp(t *testing.T) {
	const s = time.Second
	for role, want := range map[role]float64{transactions: 12.8, producer: 9} {
		writer := client{gauge.KafkaJS, role}
		r := countHarm(trace{Records: []record{
			{Writer: writer, Key: "a", Sent: s, Acked: 10 * s, Copies: 1},
			{Writer: writer, Key: "b", Sent: 10 * s, Acked: 11 * s, Copies: 1},
			{Writer: writer, Key: "c", Sent: 12 * s, Acked: 17 * s, Copies: 1},
		}})
		if got := r.values[cell{writer, longest}]; got != want {
			t.Errorf("%s: the pause is %g s, want %g", role, got, want)
		}
	}
}

// The workload does not use transactionInterval, because a change of its code discards the cached runs.
func TestTransactionIntervalIsThatOfTheWorkload(t *testing.T) {
	ticks := countTicksPerRecord(client{gauge.Java, transactions})
	if interval := time.Duration(ticks) * recordInterval; interval != transactionInterval {
		t.Errorf("the workload begins a transaction every %s, but transactionInterval is %s",
			interval, transactionInterval)
	}
}

func TestFailedLookupPausesUntilTheNextSuccess(t *testing.T) {
	const s = time.Second
	recovers, hangs := client{gauge.Sarama, admin}, client{gauge.Java, admin}
	r := countHarm(trace{Began: 10 * s, Ended: 30 * s, Lookups: map[client][]lookup{
		recovers: {{Sent: 0, Found: 9 * s}, {Sent: 11 * s}, {Sent: 12 * s}, {Sent: 13 * s, Found: 14 * s}},
		hangs:    {{Sent: 11 * s, Found: 12 * s}, {Sent: 20 * s}},
	}})
	for c, want := range map[client]float64{recovers: 3, hangs: 10} {
		if got := r.values[cell{c, longest}]; got != want {
			t.Errorf("%s: got a pause of %g s, want %g", c, got, want)
		}
	}
}
