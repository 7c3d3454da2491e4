package registry

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"weir/internal/addon/registry/schema"
	"weir/internal/common/base/sorted"
)

// letters is a format in which a schema is a set of letters, and reads the data of its subsets. Its printer drops spaces.
type letters string

func (letters) Parse(_ schema.Type, source schema.Source) (schema.Schema, error) {
	if strings.Contains(source.Text, "!") {
		return nil, errors.New("not a letter")
	}
	return letters(strings.ReplaceAll(source.Text, " ", "")), nil
}

func (l letters) Fingerprint(t schema.Type, source schema.Source) Fingerprint {
	if parsed, err := l.Parse(t, source); err == nil {
		return NewFingerprint(parsed)
	}
	return Fingerprint{}
}

func (l letters) Text() string       { return string(l) }
func (l letters) Normalized() string { return string(slices.Sorted(slices.Values([]byte(l)))) }

func (letters) Encode([]byte, string) ([]byte, error) { return nil, errors.ErrUnsupported }
func (letters) Validate(schema.Payload) error         { return errors.ErrUnsupported }

func (l letters) CheckReads(writer schema.Schema) []schema.Reason {
	if rest := strings.Trim(writer.Text(), string(l)); rest != "" {
		return []schema.Reason{{Kind: "MISSING", Path: rest[:1]}}
	}
	return nil
}

func newRequest(subject, text string) Request {
	return Request{Subject: ParseSubject(subject), Definition: Definition{Text: text}, Access: AllowAll, Formats: letters("")}
}

// topic is a log with the state that follows it.
type topic struct {
	*State
	t   testing.TB
	log []Record
	end int64
}

func newTopic(t testing.TB) *topic { return &topic{State: new(State), t: t} }

func (l *topic) appendAny(records []Record) (skipped []error) {
	for i := range records {
		records[i].Offset = l.end
		l.end++
	}
	l.log = append(l.log, records...)
	l.State, skipped = l.Apply(records)
	return skipped
}

func (l *topic) write(records []Record, err error) {
	l.t.Helper()
	if err = errors.Join(append(l.appendAny(records), err)...); err != nil {
		l.t.Fatal(err)
	}
}

func (l *topic) commit(_ any, records []Record, err error) {
	l.t.Helper()
	l.write(records, err)
}

func (l *topic) register(r Request) *Version {
	l.t.Helper()
	v, records, err := l.Register(r)
	l.write(records, err)
	return v
}

// compact keeps the last record of each key before cleanEnd, and drops the tombstones before expiredEnd.
func (l *topic) compact(cleanEnd, expiredEnd int64) {
	last := map[string]int64{}
	for _, r := range l.log {
		if r.Offset < cleanEnd {
			last[string(r.Key)] = r.Offset
		}
	}
	l.log = slices.DeleteFunc(l.log, func(r Record) bool {
		return r.Offset < last[string(r.Key)] || r.Value == nil && r.Offset < min(cleanEnd, expiredEnd)
	})
}

// restart reloads the log, and fails if that changes the state.
func (l *topic) restart() {
	l.t.Helper()
	before := dump(l.State)
	l.State, _ = new(State).Apply(l.log)
	if after := dump(l.State); after != before {
		l.t.Fatalf("before the restart:\n%s\nafter it:\n%s", before, after)
	}
}

// dump prints all that clients can observe.
func dump(s *State) string {
	var out strings.Builder
	for i, x := range []index{s.versions, s.byID, s.byGUID, s.referrers} {
		for e := range sorted.All(x.entries) {
			fmt.Fprintln(&out, i, e.place().name, e.place().number, *e.version)
		}
	}
	for context, ids := range sorted.All(s.ids) {
		fmt.Fprintln(&out, "highest", context, ids.highest)
	}
	for subject, config := range sorted.All(s.configs) {
		fmt.Fprintln(&out, subject, string(marshal(config)))
	}
	for subject, mode := range sorted.All(s.modes) {
		fmt.Fprintln(&out, subject, mode)
	}
	fmt.Fprintln(&out, s.Contexts(), sorted.Keys(s.live), s.stats.Versions, s.stats.Schemas)
	return out.String()
}

func wantCode(t *testing.T, err error, code Code) {
	t.Helper()
	if refusal, ok := errors.AsType[*Error](err); !ok || refusal.Code != code {
		t.Errorf("got %#v, want code %d", err, code)
	}
}

func TestLevels(t *testing.T) {
	for level, want := range map[Level]string{
		None: "b c bc bcd abc z", Backward: "bc bcd abc", BackwardTransitive: "abc",
		Forward: "b c bc", ForwardTransitive: "b", Full: "bc", FullTransitive: "",
	} {
		l := newTopic(t)
		l.write(l.SetConfig(Subject{}, Config{Level: None}))
		for _, text := range []string{"ab", "cb", "deleted"} {
			l.register(newRequest("s", text))
		}
		l.commit(l.DeleteVersion(Subject{Name: "s"}, Latest, false))
		l.write(l.SetConfig(Subject{Name: "s"}, Config{Level: level}))
		var accepted []string
		for text := range strings.FieldsSeq("b c bc bcd abc z") {
			if _, _, err := l.Register(newRequest("s", text)); err == nil {
				accepted = append(accepted, text)
			} else {
				wantCode(t, err, Incompatible)
			}
		}
		if got := strings.Join(accepted, " "); got != want {
			t.Errorf("%s accepts %q, want %q", level, got, want)
		}
	}
}

func TestSameTextInTwoFormats(t *testing.T) {
	l := newTopic(t)
	other := newRequest("b", "a")
	other.Type = schema.JSON
	first, second := l.register(newRequest("a", "a")), l.register(other)
	if first.GUID != "0cc175b9-c0f1-b6a8-31c3-99e269772661" || second.GUID == first.GUID || second.ID == first.ID {
		t.Errorf("got %+v and %+v", first, second)
	}
	other.Subject.Name = "c"
	if third := l.register(other); third.ID != second.ID || third.GUID != second.GUID {
		t.Errorf("got %+v, want the ids of %+v", third, second)
	}
}

func TestEmptiedKeepsIDs(t *testing.T) {
	l := newTopic(t)
	for _, text := range []string{"a", "b", "c"} {
		l.register(newRequest(text, text))
	}
	l.State = l.Emptied(2)
	if a, b := l.register(newRequest("a", "z")), l.register(newRequest(":.new:a", "z")); a.ID != 4 || b.ID != 3 {
		t.Errorf("got the ids %d and %d, want 4 and 3", a.ID, b.ID)
	}
}

func TestUnmarshalNamesTheField(t *testing.T) {
	for body, want := range map[string]string{`1`: "expected a JSON object", `{"schema":1}`: `unexpected number in the field "schema"`} {
		if err := Unmarshal([]byte(body), new(schemaValue)); fmt.Sprint(err) != want {
			t.Errorf("%s: got %v, want %s", body, err, want)
		}
	}
}

func BenchmarkLoad100000(b *testing.B) {
	records := make([]Record, 100_000)
	fields := strings.Repeat(`{"name":"field","type":"string"},`, 15)
	for i := range records {
		v := Version{Subject: Subject{Name: fmt.Sprintf("topic-%d-value", i%20_000)}, Number: int32(i/20_000 + 1), ID: int32(i + 1)}
		v.Text = fmt.Sprint(i, fields)
		records[i] = v.encode(false)
	}
	measureHeap := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc) / 1e6
	}
	before := measureHeap()
	var s *State
	for b.Loop() {
		s = new(State)
		for fetched := range slices.Chunk(records, 1000) {
			s, _ = s.Apply(fetched)
		}
	}
	b.ReportMetric(measureHeap()-before, "live-MB")
	runtime.KeepAlive(records)
	if s.Stats().Schemas != len(records) {
		b.Fatal(s.Stats())
	}
}
