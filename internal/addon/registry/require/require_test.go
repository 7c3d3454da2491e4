package require

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/anyformat"
	"weir/internal/addon/registry/schema"
	"weir/internal/common/protocol/batch"
)

const (
	order   = `{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"item","type":"string"}]}`
	refund  = `{"type":"record","name":"shop.Refund","fields":[]}`
	invoice = `syntax = "proto3"; package shop; message Invoice { message Line { string item = 1; } }`
	visit   = `{"title":"Visit","type":"object"}`
)

// The ids in newState.
const (
	orderID = iota + 1
	keyID
	deletedID
	foreignID
	refundID
	invoiceID
	visitID
	brokenID
	unknownID = 99
)

func addVersion(
	t testing.TB, s *registry.State, subject string, number, id int, format schema.Type, text string, isDeleted bool,
) *registry.State {
	key := fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":%q,"version":%d,"magic":1}`, subject, number)
	value := fmt.Appendf(nil, `{"subject":%q,"version":%d,"id":%d,"schemaType":%q,"schema":%q,"deleted":%t}`,
		subject, number, id, format, text, isDeleted)
	s, skipped := s.Apply([]registry.Record{{Key: key, Value: value}})
	if len(skipped) > 0 {
		t.Fatal(skipped)
	}
	return s
}

func newState(t testing.TB) *registry.State {
	s := new(registry.State)
	s = addVersion(t, s, "orders-value", 1, orderID, schema.Avro, order, true)
	s = addVersion(t, s, "orders-value", 2, deletedID, schema.Avro, `"long"`, true)
	s = addVersion(t, s, "orders-value", 3, orderID, schema.Avro, order, false)
	s = addVersion(t, s, "orders-value", 4, brokenID, schema.Avro, `{"type":"nonsense"}`, false)
	s = addVersion(t, s, "orders-key", 1, keyID, schema.Avro, `"string"`, false)
	s = addVersion(t, s, "other-value", 1, foreignID, schema.Avro, `"int"`, false)
	s = addVersion(t, s, "shop.Order", 1, orderID, schema.Avro, order, false)
	s = addVersion(t, s, "orders-shop.Refund", 1, refundID, schema.Avro, refund, false)
	s = addVersion(t, s, "orders-shop.Invoice.Line", 1, invoiceID, schema.Protobuf, invoice, false)
	s = addVersion(t, s, "Visit", 1, visitID, schema.JSON, visit, false)
	s = addVersion(t, s, ":.east:orders-value", 1, unknownID, schema.Avro, order, false)
	records, err := s.SetConfig(registry.Subject{Name: "copy-value"}, registry.Config{Alias: new("orders-value")})
	if err != nil {
		t.Fatal(err)
	}
	s, _ = s.Apply(records)
	return s
}

func newLoader() Loader {
	cache := map[*registry.Version]*Schema{}
	return func(_ *registry.State, v *registry.Version) *Schema {
		if cache[v] == nil {
			cache[v] = new(Schema)
			parsed, err := anyformat.Parse(v.Format(), schema.Source{Text: v.Text})
			if err == nil {
				cache[v] = &Schema{Names: v.TypeNames(parsed), Validate: parsed.Validate}
			}
		}
		return cache[v]
	}
}

func framed(id int, payload string) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), payload...)
}

func avroString(text string) string { return string(binary.AppendVarint(nil, int64(len(text)))) + text }

var tea = avroString("tea")

type record struct {
	key, value []byte
	headers    []batch.Header
}

func valueHeader(value []byte) []batch.Header {
	trace := batch.Header{Key: []byte("trace"), Value: []byte("x")}
	return []batch.Header{trace, {Key: []byte(batch.ValueSchemaHeader), Value: value}}
}

func guidOf(t *testing.T, s *registry.State, id int32) []byte {
	for v := range s.WithID("", id) {
		guid, err := hex.DecodeString(strings.ReplaceAll(v.GUID, "-", ""))
		if err != nil {
			t.Fatal(err)
		}
		return append([]byte{1}, guid...)
	}
	t.Fatalf("no id %d", id)
	return nil
}

func build(codec batch.Codec, records ...record) batch.Batch {
	o := batch.NewOptions()
	o.Codec = codec
	b := batch.NewBuilder(o)
	for _, r := range records {
		b.Append(1, r.key, r.value, r.headers)
	}
	return b.Build()
}

func newPolicy(in batch.Inspector) *batch.Policy {
	return &batch.Policy{Now: 1, BeforeMaxMs: math.MaxInt64, AfterMaxMs: math.MaxInt64, Inspector: in}
}

func inspect(t *testing.T, rule Rule, s *registry.State, isConfirmed bool, records ...record) *Inspection {
	t.Helper()
	in := begin(rule, s, isConfirmed, newLoader())
	if _, err := batch.Validate(build(batch.None, records...), newPolicy(in), nil); !errors.Is(err, in.Doubt()) {
		t.Fatal(err)
	}
	return in
}

func ruleOf(r Rule) Rule {
	r.Topic = "orders"
	return r
}

var (
	values      = ruleOf(Rule{Value: TopicName})
	fullValues  = ruleOf(Rule{Value: TopicName, Full: true})
	trialValues = ruleOf(Rule{Value: TopicName, Trial: true})
)

func begin(rule Rule, state *registry.State, isConfirmed bool, load Loader) *Inspection {
	in := new(Inspection)
	in.Begin(rule, state, isConfirmed, load)
	return in
}

func TestVerdicts(t *testing.T) {
	s := newState(t)
	both := ruleOf(Rule{Key: TopicName, Value: TopicName, Full: true})
	byType := ruleOf(Rule{Value: RecordName})
	byTopicAndType := ruleOf(Rule{Value: TopicRecordName})
	east := ruleOf(Rule{Value: TopicName, Context: ".east"})
	good, bare := framed(orderID, tea), []byte(tea)
	foreign, elsewhere := valueHeader(guidOf(t, s, foreignID)), Rule{Topic: "o", Value: TopicRecordName}
	keyHeader := []batch.Header{{Key: []byte(batch.KeySchemaHeader), Value: guidOf(t, s, keyID)}}
	for name, c := range map[string]struct {
		rule Rule
		record
		fault string
	}{
		"valid":                {fullValues, record{key: []byte("any"), value: good}, ""},
		"tombstone":            {both, record{key: framed(keyID, tea)}, ""},
		"null key":             {both, record{value: good}, ""},
		"tombstone, plain key": {both, record{key: []byte("plain")}, "the key has no schema id"},
		"key with value's id":  {both, record{key: good, value: good}, "no version of subject orders-key"},
		"key's header":         {both, record{key: bare, value: good, headers: keyHeader}, ""},
		"plain JSON":           {values, record{value: []byte(`{"item":"tea"}`)}, "the value has no schema id"},
		"empty":                {values, record{value: []byte{}}, "has no schema id"},
		"short":                {values, record{value: good[:4]}, "has no schema id"},
		"unknown id":           {values, record{value: framed(unknownID, tea)}, "the registry does not know"},
		"negative id":          {values, record{value: framed(-1, tea)}, "the registry does not know"},
		"another subject":      {values, record{value: framed(foreignID, "")}, "schema 4, which is no version"},
		"deleted":              {values, record{value: framed(deletedID, "")}, "the deleted version 2"},
		"truncated, by id":     {values, record{value: good[:7]}, ""},
		"truncated":            {fullValues, record{value: good[:7]}, "is not valid for its schema"},
		"id in a header":       {fullValues, record{value: bare, headers: valueHeader(framed(orderID, ""))}, ""},
		"GUID":                 {fullValues, record{value: bare, headers: valueHeader(guidOf(t, s, orderID))}, ""},
		"foreign GUID":         {values, record{value: good, headers: foreign}, "no version"},
		"cut GUID":             {values, record{value: good, headers: valueHeader([]byte{1, 2})}, "that holds none"},
		"null header":          {values, record{value: good, headers: valueHeader(nil)}, ""},
		"last header counts": {values, record{value: bare, headers: append(
			valueHeader(framed(orderID, "")), valueHeader(framed(foreignID, ""))...)}, "no version"},
		"alias":                  {Rule{Topic: "copy", Value: TopicName}, record{value: good}, ""},
		"context":                {east, record{value: framed(unknownID, tea)}, ""},
		"outside the context":    {east, record{value: good}, "the registry does not know"},
		"Avro type":              {byType, record{value: good}, ""},
		"JSON title":             {byType, record{value: framed(visitID, "{}")}, ""},
		"no type's subject":      {byType, record{value: framed(foreignID, "")}, "no subject TYPE"},
		"topic and Avro type":    {byTopicAndType, record{value: framed(refundID, "")}, ""},
		"topic and message":      {byTopicAndType, record{value: framed(invoiceID, "\x00")}, ""},
		"value is no type":       {byTopicAndType, record{value: good}, "no subject orders-TYPE"},
		"another topic and type": {elsewhere, record{value: framed(refundID, "")}, "o-TYPE"},
	} {
		// The second record takes the quick way, if there is one.
		in := inspect(t, c.rule, s, true, c.record, c.record)
		isRight := in.Offending == 0 && in.Refusal() == nil
		if c.fault != "" {
			isRight = in.Offending == 2 && in.Faults[1].Index == 1 && strings.Contains(in.Faults[1].Message, c.fault)
		}
		if !isRight || in.Unchecked != 0 {
			t.Errorf("%s: got %+v, want %q", name, in.Findings, c.fault)
		}
	}
}

// A record is seen in four ways: as a small one, parsed, skimmed, and while it is compressed again.
func TestEveryWayOfReading(t *testing.T) {
	s := newState(t)
	for _, size := range []int{3, 10_000, 200_000} {
		payload := avroString(strings.Repeat("x", size))
		key := bytes.Repeat([]byte{'k'}, size)
		good := record{key: key, value: framed(orderID, payload)}
		records := []record{
			good, {key: key, value: []byte("{" + payload)}, good,
			{key: key, value: []byte(payload), headers: valueHeader(guidOf(t, s, orderID))},
			{key: key, value: good.value, headers: valueHeader(guidOf(t, s, foreignID))}, good,
			{key: key}, {key: key, value: good.value[:len(good.value)-1]},
		}
		for codec := batch.None; codec <= batch.Zstd; codec++ {
			for _, target := range []batch.Target{{}, {Recompress: true, Codec: batch.Snappy}} {
				for rule, want := range map[Rule][]int32{values: {1, 4}, fullValues: {1, 4, 7}} {
					in := begin(rule, s, true, newLoader())
					policy := newPolicy(in)
					policy.Target = target
					_, err := batch.Validate(build(codec, records...), policy, nil)
					var got []int32
					for _, f := range in.Faults {
						got = append(got, f.Index)
					}
					if err != nil || !slices.Equal(got, want) {
						t.Errorf("%d bytes, %v to %+v, %+v: got %v, %v", size, codec, target, rule, in.Faults, err)
					}
				}
			}
		}
	}
}

func TestOnlyTheSamePrefixTakesTheQuickWay(t *testing.T) {
	s, both := newState(t), ruleOf(Rule{Key: TopicName, Value: TopicName})
	key, value := framed(keyID, ""), framed(orderID, "")
	keyHeader := []batch.Header{{Key: []byte(batch.KeySchemaHeader), Value: value}}
	wrong := []record{
		{key: value, value: value}, {key: key, value: key}, {key: key, value: value, headers: keyHeader},
		{key: key, value: value, headers: valueHeader(key)}, {key: key, value: []byte{1, 0, 0, 0, orderID}},
		{key: key, value: value[:4], headers: []batch.Header{{Key: []byte("a")}}}, {key: key[:4]},
	}
	for i, r := range wrong {
		in := inspect(t, both, s, true, record{key: key, value: value}, r)
		if in.Offending != 1 || in.Faults[0].Index != 1 {
			t.Errorf("record %d: got %+v", i, in.Findings)
		}
	}
}

func TestRefusalNamesRecordsAndNoContent(t *testing.T) {
	records := []record{{value: framed(orderID, tea)}}
	for range 3 * maxFaults {
		records = append(records, record{value: []byte("secret")}, record{value: []byte("\x00secret")},
			record{value: framed(orderID, "\x40secret")})
	}
	refusal := inspect(t, fullValues, newState(t), true, records...).Refusal()
	invalid, ok := errors.AsType[*batch.InvalidRecordError](refusal)
	if !ok || invalid.Code != kerr.InvalidRecord.Code || len(invalid.RecordErrors) != maxFaults {
		t.Fatalf("got %+v", invalid)
	}
	text := fmt.Sprint(invalid.Message, invalid.RecordErrors)
	asID := fmt.Sprint(binary.BigEndian.Uint32([]byte("secr")))
	if !strings.Contains(text, "In record 1 ") || strings.Contains(text, "secr") || strings.Contains(text, asID) {
		t.Errorf("got %s", text)
	}
}

func TestOldStateOnlyRaisesDoubts(t *testing.T) {
	old := newState(t)
	for _, id := range []int{unknownID, foreignID, deletedID} {
		in := inspect(t, values, old, false, record{value: framed(id, tea)})
		if !errors.Is(in.Doubt(), batch.ErrDoubt) || in.Refusal() != nil {
			t.Errorf("id %d: got %v and %v", id, in.Doubt(), in.Refusal())
		}
	}
	if in := inspect(t, values, old, false, record{value: []byte("{}")}); in.Doubt() != nil || in.Refusal() == nil {
		t.Errorf("no id: got %v and %v", in.Doubt(), in.Refusal())
	}
}

// The topic's timestamps would make a second validation refuse the batch.
func TestDoubtLeavesTheBatchAlone(t *testing.T) {
	b := build(batch.None, record{value: framed(unknownID, tea)})
	before := slices.Clone(b)
	policy := newPolicy(begin(values, newState(t), false, newLoader()))
	policy.TimestampType = batch.LogAppendTime
	if _, err := batch.Validate(b, policy, nil); !errors.Is(err, batch.ErrDoubt) || !bytes.Equal(b, before) {
		t.Errorf("got %v", err)
	}
}

func TestTrialSettlesLater(t *testing.T) {
	old := newState(t)
	fresh, wrong := record{value: framed(unknownID, tea)}, record{value: framed(foreignID, "")}
	in := inspect(t, trialValues, old, false, fresh, record{value: []byte("{}")}, wrong, fresh, wrong, wrong)
	if in.Doubt() != nil || in.Refusal() != nil || in.Offending != 1 || !in.HasDoubts() {
		t.Fatalf("got %+v", in.Findings)
	}
	confirmed := addVersion(t, old, "orders-value", 5, unknownID, schema.Avro, `"string"`, false)
	found := in.Doubts().Settle(confirmed, newLoader())
	if found.Offending != 3 || found.Unchecked != 0 || len(found.Faults) != 1 || found.Faults[0].Index != 2 {
		t.Errorf("got %+v", found)
	}
	if found := in.Doubts().Settle(nil, newLoader()); found.Offending != 0 || found.Unchecked != 5 {
		t.Errorf("without a registry: got %+v", found)
	}
}

func TestManyIDsInOneBatch(t *testing.T) {
	s := newState(t)
	var right, wrong []record
	for i := range 3 * maxVerdicts {
		s = addVersion(t, s, "orders-value", 10+i, 1000+i, schema.Avro, `"string"`, false)
		right = append(right, record{value: framed(1000+i, tea)})
		wrong = append(wrong, record{value: framed(5000+i, tea)})
	}
	in := inspect(t, fullValues, s, true, slices.Concat(right, right)...)
	if in.Offending+in.Unchecked != 0 || len(in.verdicts) > maxVerdicts {
		t.Errorf("got %+v with %d verdicts", in.Findings, len(in.verdicts))
	}
	in = inspect(t, values, s, true, wrong...)
	if in.Refusal() == nil || len(in.wrong) != maxWrongIDs {
		t.Errorf("got %+v after %d searches", in.Findings, len(in.wrong))
	}
}

func TestUnparsableSchemaPassesByItsID(t *testing.T) {
	in := inspect(t, fullValues, newState(t), true, record{value: framed(brokenID, "any")})
	if in.Refusal() != nil || in.Unchecked != 1 {
		t.Errorf("got %+v", in.Findings)
	}
}

func TestUndecidedRecordIsCounted(t *testing.T) {
	s := addVersion(t, newState(t), "orders-value", 9, unknownID, schema.JSON, `{"pattern":"a++"}`, false)
	in := inspect(t, fullValues, s, true,
		record{value: framed(unknownID, `"b"`)}, record{value: framed(unknownID, "1")})
	if in.Refusal() != nil || in.Unchecked != 1 {
		t.Errorf("got %+v", in.Findings)
	}
}

func TestRecordBeyondTheMemory(t *testing.T) {
	s, pool := newState(t), &batch.Pool{MaxCheckBytes: 4 << 20}
	load := func(*registry.State, *registry.Version) *Schema {
		return &Schema{
			Validate:  func(schema.Payload) error { return nil },
			MemoryFor: func(data []byte) int { return 10 * len(data) },
		}
	}
	fits := record{value: framed(orderID, strings.Repeat("x", 100_000))}
	exceeds := record{value: make([]byte, 1<<20), headers: valueHeader(guidOf(t, s, orderID))}
	for _, codec := range []batch.Codec{batch.None, batch.Gzip} {
		for _, isTrial := range []bool{false, true} {
			rule := fullValues
			rule.Trial = isTrial
			in := begin(rule, s, true, load)
			_, err := batch.Validate(build(codec, fits, exceeds, fits), newPolicy(in), pool.Get())
			isNamed := in.Offending == 1 && in.Faults[0].Index == 1 && strings.Contains(in.Faults[0].Message, "4 MiB")
			if err != nil || !isNamed || (in.Refusal() == nil) != isTrial {
				t.Errorf("%v, trial %t: got %+v, %v", codec, isTrial, in.Findings, err)
			}
		}
	}
}

func TestMeasuredValueAddsNoFault(t *testing.T) {
	s, rule := newState(t), ruleOf(Rule{Key: TopicName, Value: TopicName, Full: true, Trial: true})
	value := framed(unknownID, strings.Repeat("x", 20_000))
	in := inspect(t, rule, s, false, record{key: []byte("no id"), value: value})
	if found := in.Doubts().Settle(s, newLoader()); in.Offending != 1 || len(found.Faults) > 0 {
		t.Errorf("got %+v, and later %+v", in.Findings, found)
	}
}

func FuzzInspect(f *testing.F) {
	s, load := newState(f), newLoader()
	f.Add(framed(keyID, tea), framed(orderID, tea), framed(orderID, ""))
	rule := ruleOf(Rule{Key: TopicName, Value: TopicRecordName, Full: true})
	f.Fuzz(func(t *testing.T, key, value, header []byte) {
		records := []record{{key: key, value: value}, {value: value, headers: valueHeader(header)}}
		var all []Findings
		for _, codec := range []batch.Codec{batch.None, batch.Lz4} {
			in := begin(rule, s, true, load)
			if _, err := batch.Validate(build(codec, records...), newPolicy(in), nil); err != nil {
				t.Fatal(err)
			}
			all = append(all, in.Findings)
		}
		if !slices.Equal(all[0].Faults, all[1].Faults) {
			t.Errorf("the codec changes the verdict: %+v", all)
		}
	})
}

// BenchmarkValidate times the whole validation of 500 records of about 120 bytes, at each level.
func BenchmarkValidate(b *testing.B) {
	s, load, random := newState(b), newLoader(), rand.New(rand.NewPCG(1, 2))
	var records []record
	for range 500 {
		text := fmt.Sprintf("%040x %s", random.Uint64(), strings.Repeat("tea ", 10+random.IntN(10)))
		key := fmt.Append(nil, random.Uint32())
		records = append(records, record{key: key, value: framed(orderID, avroString(text))})
	}
	for _, codec := range []batch.Codec{batch.None, batch.Lz4, batch.Zstd} {
		for level, rule := range []Rule{{}, values, fullValues} {
			b.Run(codec.String()+"/"+[]string{"off", "id", "full"}[level], func(b *testing.B) {
				sent, policy, buf := build(codec, records...), newPolicy(nil), new(batch.Buffers)
				b.ReportAllocs()
				for b.Loop() {
					if rule != (Rule{}) {
						policy.Inspector = begin(rule, s, false, load)
					}
					if _, err := batch.Validate(sent, policy, buf); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
