package copyrecords

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/copying"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/admin/keyed"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

var plain, yes = short.Session{}, short.Session{Yes: true}

type rig struct {
	*shorttest.Cluster
	t *testing.T
}

// start returns a cluster whose topic "from" has the records 0 to 19, alternately in its two partitions.
func start(t *testing.T, options ...weirtest.Option) rig {
	options = append(options, weirtest.Topic("from", 2), weirtest.Topic("to", 2),
		weirtest.Setting("offsets.topic.num.partitions", "1"),
		weirtest.Setting("transaction.state.log.num.partitions", "1"))
	r := rig{shorttest.Connect(t, weirtest.Start(t, options...).Bootstrap()), t}
	r.fill(0, 20)
	return r
}

func (r rig) write(records ...*kgo.Record) {
	r.Check(r.ProduceSync(r.t.Context(), records...).FirstErr())
}

func (r rig) fill(first, end int) {
	for n := first; n < end; n++ {
		r.write(&kgo.Record{
			Topic: "from", Partition: int32(n % 2), Key: fmt.Appendf(nil, "k%d", n%4),
			Value: fmt.Appendf(nil, `{"n":%d}`, n), Timestamp: time.UnixMilli(int64(1_700_000_000_000 + n)),
			Headers: []kgo.RecordHeader{{Key: "h", Value: []byte{0xff}}, {Key: "h"}},
		})
	}
}

func (r rig) describe(name string) admin.Topic {
	t, err := admin.DescribeTopic(r.t.Context(), r.Client, name)
	r.Check(err)
	return t
}

// read returns a topic's committed records, ordered by partition and offset, once no transaction is open.
func (r rig) read(name string) (records []*kgo.Record) {
	ctx, rd := r.t.Context(), &reader.Reader{Client: r.Client, Topic: r.describe(name), RetryFor: time.Minute}
	admin.Await(ctx, func() bool {
		ends := rd.Offsets(ctx, rd.Topic.Partitions, admin.HighWatermark)
		return fmt.Sprint(ends) == fmt.Sprint(rd.Offsets(ctx, rd.Topic.Partitions, admin.LastStable))
	})
	rd.Committed = true
	for stream, more := rd.Stream(), true; more; {
		var err error
		more, err = stream.Step(ctx, func(record *reader.Record) bool {
			records = append(records, record.Clone())
			return true
		})
		r.Check(err)
	}
	slices.SortStableFunc(records, func(a, b *kgo.Record) int { return int(a.Partition - b.Partition) })
	return records
}

func format(records []*kgo.Record) string {
	var text strings.Builder
	for _, r := range records {
		fmt.Fprintf(&text, "%d %#v %#v %d %#v %d\n",
			r.Partition, r.Key, r.Value[:min(len(r.Value), 20)], len(r.Value), r.Headers, r.Timestamp.UnixMilli())
	}
	return text.String()
}

func (r rig) expectEqual(got, want []*kgo.Record) {
	r.t.Helper()
	if format(got) != format(want) {
		r.t.Errorf("got:\n%swant:\n%s", format(got), format(want))
	}
}

func copyTo(to string, changes ...func(*Options)) shorttest.Command {
	o := Options{FromName: "from", ToName: to, Decoding: func(string) string { return "" }}
	for _, change := range changes {
		change(&o)
	}
	return func(ctx context.Context, s *short.Session) error { return Run(ctx, s, o) }
}

func TestCopyKeepsRecordsAndRepeatsNone(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.write(&kgo.Record{Topic: "from", Key: []byte{}}, &kgo.Record{Topic: "from", Value: []byte{}},
		&kgo.Record{Topic: "from", Value: make([]byte, 900_000)})
	r.Expect(short.Session{DryRun: true}, copyTo("to"), 0, `up to 23 records.*Dry run`)
	r.Expect(plain, copyTo("to"), 0, `Copied 23 records`)
	r.Expect(plain, copyTo("to"), 0, `nothing to copy.*has run before`)
	r.fill(20, 23)
	r.Expect(plain, copyTo("to"), 0, `Copied 3 records`)
	r.expectEqual(r.read("to"), r.read("from"))
}

func TestSelections(t *testing.T) {
	t.Parallel()
	r := start(t, weirtest.Topic("other", 2))
	r.Expect(plain, copyTo("to", func(o *Options) { o.FilterText = "n = 3 or n = 4" }), 0, `Copied 2 records`)
	all := r.read("from")
	r.expectEqual(r.read("to"), []*kgo.Record{all[2], all[11]})

	r.Expect(plain, copyTo("other", func(o *Options) {
		o.Partitions, o.Start.Offset = []int32{1}, 2
		o.End = &reader.Position{Time: new(time.UnixMilli(1_700_000_000_009))}
	}), 0, `Copied 2 records`)
	r.expectEqual(r.read("other"), all[12:14])
}

func TestKeysFollowTheTargetsProducers(t *testing.T) {
	t.Parallel()
	r := start(t, weirtest.Topic("wide", 7), weirtest.Topic("narrow", 1))
	r.Expect(plain, copyTo("wide"), 1, `partition is unknown.*--partitioner`)
	r.Expect(plain, copyTo("narrow", func(o *Options) { o.KeepPartitions = true }), 1, `narrow has no partition 1`)
	for n := range 50 {
		key := fmt.Appendf(nil, "own%d", n)
		r.write(&kgo.Record{Topic: "wide", Partition: keyed.CRC32.Partition(key, 7), Key: key})
	}
	r.Expect(plain, copyTo("wide"), 1, `wide has records already.*Nothing was changed`)
	r.Expect(yes, copyTo("wide"), 0, `Copied 20 records`)

	hashed := func(h keyed.Hash) shorttest.Command { return copyTo("to", func(o *Options) { o.Hash = h }) }
	r.Expect(plain, hashed(keyed.CRC32), 0, `Copied 20 records`)
	r.fill(20, 21)
	r.Expect(yes, hashed(keyed.Murmur2), 1, `began with another choice of partitions .crc32`)
	r.Expect(plain, hashed(""), 0, `Copied 1 record`)
	newest := map[string]time.Time{}
	for _, record := range r.read("wide") {
		key := string(record.Key)
		if record.Partition != keyed.CRC32.Partition(record.Key, 7) || record.Timestamp.Before(newest[key]) {
			t.Errorf("%s of key %s is misplaced in partition %d", record.Value, key, record.Partition)
		}
		newest[key] = record.Timestamp
	}
}

func TestCopiesThatNeedConsentOrAreRefused(t *testing.T) {
	t.Parallel()
	r := start(t, weirtest.Topic("table", 1, "cleanup.policy=compact"),
		weirtest.Topic("empty", 2, "cleanup.policy=compact"), weirtest.Topic("small", 2, "max.message.bytes=2000"))
	r.Write("table", 0, 1)
	r.Expect(plain, copyTo("table"), 1, `table is compacted.*Nothing was changed`)
	r.Expect(plain, copyTo("empty"), 0, `Copied 20 records`)
	r.Expect(plain, copyTo("__consumer_offsets"), 1, `holds the state of the cluster`)

	r.Check(group.Store(t.Context(), r.Client, "billing", group.Offsets{{Topic: "from"}: 3}))
	r.Expect(yes, copyTo("to", func(o *Options) { o.Name = "billing" }), 1, `offsets of an application`)

	r.Expect(plain, copyTo("from"), 1, `from has records already.*Nothing was changed`)
	r.Expect(yes, copyTo("from"), 0, `Copied 20 records`)
	r.Expect(yes, copyTo("from"), 0, `nothing to copy`)

	r.write(&kgo.Record{Topic: "from", Value: make([]byte, 3000)})
	for range 2 {
		r.Expect(plain, copyTo("small"), 1, `the record at offset 21 of from-0: .*MESSAGE_TOO_LARGE`)
	}
}

func (r rig) plan(target rig, rate float64) *copying.Plan {
	plan, err := copying.NewPlan(r.t.Context(), copying.Options{
		Source: r.Client, Target: target.Client, From: r.describe("from"), To: new(target.describe("to")),
		Rate: rate, Notify: r.t.Logf,
	})
	r.Check(err)
	return plan
}

func TestInterruptedCopyResumesWithItsOwnEnd(t *testing.T) {
	t.Parallel()
	for _, isWithinCluster := range []bool{true, false} {
		source := start(t)
		target := source
		if !isWithinCluster {
			target = start(t)
		}
		want := source.read("from")
		ctx, interrupt := context.WithCancel(t.Context())
		first, err := source.plan(target, 5).Run(ctx, func(p copying.Progress) {
			if p.Records > 0 {
				interrupt()
			}
		})
		interrupt()
		if err == nil || first.Records == 0 || first.Records > 7 || first.Left != 20-first.Records {
			t.Fatalf("a second at five records a second gave %+v, %v", first, err)
		}
		source.fill(20, 25)
		_, err = source.plan(target, 0).Run(t.Context(), func(copying.Progress) {})
		source.Check(err)
		source.expectEqual(target.read("to"), want)
	}
}

func TestSecondRunReplacesTheFirst(t *testing.T) {
	t.Parallel()
	source := start(t)
	for _, target := range []rig{source, start(t)} {
		var hasTakenOver bool
		_, err := source.plan(target, 5).Run(t.Context(), func(p copying.Progress) {
			if p.Records > 0 && !hasTakenOver {
				hasTakenOver = true
				_, err := source.plan(target, 0).Run(t.Context(), func(copying.Progress) {})
				source.Check(err)
			}
		})
		if err == nil || !strings.Contains(err.Error(), "another run") {
			t.Errorf("the first run ended with %v", err)
		}
	}
	source.expectEqual(source.read("to"), source.read("from"))
}

func newLetter(topic string, partition, offset int, value []byte) *kgo.Record {
	letter := &kgo.Record{Topic: "dlq", Value: value}
	for name, value := range map[string]any{"topic": topic, "partition": partition, "offset": offset} {
		header := kgo.RecordHeader{Key: "__dlq.errors." + name, Value: fmt.Append(nil, value)}
		letter.Headers = append(letter.Headers, header)
	}
	return letter
}

func TestDeadLettersGoBack(t *testing.T) {
	t.Parallel()
	r := start(t, weirtest.Topic("dlq", 1))
	back := func(offset int64) shorttest.Command {
		return copyTo("", func(o *Options) {
			o.FromName, o.Start.Offset, o.Selection = "dlq", offset, fmt.Sprint(offset)
		})
	}
	r.write(newLetter("from", 1, 3, nil), newLetter("to", 1, 0, []byte("content")))
	r.Expect(plain, back(0), 1, `from gets up to 1 record again.*to gets up to 1 record.*Nothing was changed`)
	r.Expect(yes, back(0), 0, `Copied 2 records`)
	r.Expect(yes, back(0), 0, `nothing to copy`)
	if last := r.read("from")[20]; last.Partition != 1 || string(last.Value) != `{"n":7}` || len(last.Headers) != 2 {
		t.Errorf("the letter without content came back as %s", format([]*kgo.Record{last}))
	}
	if only := r.read("to")[0]; only.Partition != 1 || string(only.Value) != "content" || len(only.Headers) > 0 {
		t.Errorf("the letter with content came back as %s", format([]*kgo.Record{only}))
	}

	early := newLetter("to", 1, 0, nil)
	early.Timestamp = time.UnixMilli(1_700_000_000_000)
	r.write(&kgo.Record{Topic: "dlq"}, newLetter("gone", 0, 0, nil), newLetter("to", 9, 0, nil),
		newLetter("from", 0, 99, nil), early, newLetter("from", 0, 1, nil), newLetter("from", 0, 1, nil))
	r.Expect(yes, back(0), 1, `Copied 1 record\..*offset 2 of dlq-0: it is no dead letter.*"gone".*partition 9 of "to"`+
		`.*offset 99 of from-0 is gone.*too new.*1 dead letter whose.*5 records could not be sent back`)
	r.Expect(yes, back(0), 0, `nothing to copy`)

	r.write(newLetter("__consumer_offsets", 0, 0, []byte("forged")))
	r.Expect(yes, back(0), 1, `holds the state of the cluster`)
}
