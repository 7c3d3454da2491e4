package consume

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

// countFetches checks what a command prints, in any order unless it asks for the last records.
func (f *fixture) countFetches(o Options, want []string) int32 {
	f.Helper()
	var fetches atomic.Int32
	cluster := f.options()
	cluster.Observe = func(_ string, resp kmsg.Response) {
		if resp.Key() == kmsg.Fetch.Int16() {
			fetches.Add(1)
		}
	}
	o.Decoding = func(string) string { return "" }
	var out strings.Builder
	run := func(ctx context.Context, e *cli.Env) error { return Run(ctx, e, cluster, o) }
	stderr, code := shorttest.Run(f.Context(), nil, &out, run)
	got := strings.Fields(out.String())
	if o.Last == nil {
		slices.Sort(got)
	}
	if code != 0 || !slices.Equal(got, want) {
		f.Errorf("exit code %d and %q; got %.500s, want %.500s", code, stderr, fmt.Sprint(got), fmt.Sprint(want))
	}
	return fetches.Load()
}

// fill writes numbered records in order of time, to the places that it is given, and returns their values.
func (f *fixture) fill(count int, place func(n int) (topic string, partition int)) (values []string) {
	var records []*kgo.Record
	for n := range count {
		topic, partition := place(n)
		values = append(values, fmt.Sprintf("%06d", n))
		records = append(records, &kgo.Record{
			Topic: topic, Partition: int32(partition), Value: []byte(values[n]),
			Timestamp: f.base.Add(time.Duration(n) * time.Millisecond),
		})
	}
	f.check(f.c.ProduceSync(f.Context(), records...).FirstErr())
	return values
}

func TestManyTopicsShareTheirFetches(t *testing.T) {
	var options []weirtest.Option
	var topics []string
	for n := range 20 {
		topics = append(topics, fmt.Sprint("t", n))
		options = append(options, weirtest.Topic(topics[n], 1))
	}
	f := start(t, options...)
	values := f.fill(60, func(n int) (string, int) { return topics[n%20], 0 })
	all := f.countFetches(Options{Topics: topics}, values)
	last := f.countFetches(Options{Topics: topics, Last: new(30)}, values[30:])
	if all != 1 || last != 1 {
		t.Errorf("all records took %d fetches, and the last ones %d", all, last)
	}
}

func TestLastRecordsOfAWideTopicTakeFewFetches(t *testing.T) {
	f := start(t, weirtest.Topic("t", 100))
	values := f.fill(15_000, func(n int) (string, int) {
		if n < 10_000 {
			return "t", n % 100
		}
		return "t", n % 20 // these partitions need more than their share
	})
	for _, last := range []int{1, 1000, 4000, 12_000} {
		if n := f.countFetches(Options{Topics: []string{"t"}, Last: &last}, values[len(values)-last:]); n > 4 {
			t.Errorf("the last %d records took %d fetches", last, n)
		}
	}
}

func TestPlainOutputChangesOnlyJSONOfSeveralLines(t *testing.T) {
	f := start(t, weirtest.Topic("t", 1))
	for _, value := range []string{`{"a": "\u00e9"}`, "{\n \"a\": 1\n}", "\x00\x00\x00\x07"} {
		f.check(f.c.ProduceSync(f.Context(), &kgo.Record{Topic: "t", Value: []byte(value)}).FirstErr())
	}
	f.expect(Options{}, `{"a": "\u00e9"} {"a":1} 7`)
	f.expect(Options{Filter: "a = é"}, `{"a": "\u00e9"}`)
}
