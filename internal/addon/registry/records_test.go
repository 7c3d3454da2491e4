package registry

import (
	"fmt"
	"strings"
	"testing"
)

// parseRecords reads lines of the form KEY => VALUE, or only KEY for a tombstone.
func parseRecords(text string) []Record {
	var records []Record
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		key, value, hasValue := strings.Cut(line, " =>")
		r := Record{Key: []byte(key)}
		if hasValue {
			r.Value = []byte(strings.TrimSpace(value))
		}
		records = append(records, r)
	}
	return records
}

const standardRecords = `
{"keytype":"CONFIG","subject":null,"magic":0} => {"compatibilityLevel":"FULL"}
{"keytype":"SCHEMA","subject":"a<é","version":1,"magic":1} => {"subject":"a<é","version":1,"id":1,"schema":"a","deleted":false}
{"keytype":"DELETE_SUBJECT","subject":"a<é","magic":0} => {"subject":"a<é","version":1}
{"keytype":"NOOP","subject":"__highest_id","magic":0} => {"highestId":1}
{"keytype":"SCHEMA","subject":"a<é","version":1,"magic":1}
{"keytype":"CONTEXT","tenant":"default","context":".c","magic":0} => {"tenant":"default","context":".c"}
{"keytype":"SCHEMA","subject":":.c:b","version":1,"magic":1} => {"subject":":.c:b","version":1,"id":1,"schema":"b","deleted":false}
{"keytype":"MODE","subject":":.c:","magic":0} => {"mode":"READONLY"}`

func TestWritesStandardRecords(t *testing.T) {
	l := newTopic(t)
	l.write(l.SetConfig(Subject{}, Config{Level: Full}))
	v := l.register(newRequest("a<é", "a"))
	l.commit(l.DeleteSubject(v.Subject, false))
	l.commit(l.DeleteSubject(v.Subject, true))
	l.register(newRequest(":.c:b", "b"))
	l.write(l.SetMode(Subject{Context: ".c"}, ReadOnly, false))
	got := ""
	for _, r := range l.log {
		if got += "\n" + string(r.Key); r.Value != nil {
			got += " => " + string(r.Value)
		}
	}
	if got != standardRecords {
		t.Errorf("got %s\nwant %s", got, standardRecords)
	}
}

// These are written from descriptions of the formats, not recorded from the registries.
var foreignTopics = []struct {
	name, records, want string
	skipped             int
	nextID              int32
}{
	{name: "Karapace", want: "a/1=1 FULL", nextID: 3, records: `
{"subject": "a", "version": 1, "magic": 1, "keytype": "SCHEMA"} => {"deleted": false, "id": 1, "schema": "a", "schemaType": "AVRO", "references": null}
{"subject": "a", "version": 2, "magic": 1, "keytype": "SCHEMA"} => {"deleted": true, "id": 2, "schema": "b"}
{"subject": "a", "version": 2, "magic": 1, "keytype": "SCHEMA"} =>
{"subject": null, "magic": 0, "keytype": "CONFIG"} => {"compatibilityLevel": "FULL"}`},
	{name: "Redpanda", want: "a/1=1 b/1=2(deleted) BACKWARD", skipped: 2, nextID: 8, records: `
{"keytype":"SCHEMA","subject":"a","version":1,"magic":1,"seq":0,"node":0} => {"id":1,"schema":"a"}
{"keytype":"SCHEMA","subject":"a","version":1,"magic":1,"seq":0,"node":1} => {"id":7,"schema":"lost"}
{"keytype":"SCHEMA","subject":"b","version":1,"magic":1,"seq":2,"node":1} => {"id":2,"schema":"b"}
{"keytype":"DELETE_SUBJECT","subject":"b","magic":0,"seq":3,"node":1} => {"subject":"b"}
{"keytype":"CONFIG","subject":"a","magic":0,"seq":4,"node":1} => {"compatibilityLevel":"NONE"}
{"keytype":"CONFIG","subject":"a","magic":0,"seq":4,"node":1}
{"keytype":"CONFIG","subject":"a","magic":0,"seq":5,"node":0} => {"compatibilityLevel":"FULL"}`},
	{name: "tombstone in another spelling", want: "BACKWARD", nextID: 42, records: `
{"subject":"a","version":1,"magic":0,"keytype":"SCHEMA"} => {"id":41,"schema":"a"}
{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}`},
	{name: "cleared", want: "a/1=3 BACKWARD", nextID: 6, records: `
{"keytype":"SCHEMA","subject":"a","version":2,"magic":1} => {"id":5,"schema":"a"}
{"keytype":"DELETE_SUBJECT","subject":"a","magic":0} => {"subject":"a","version":2}
{"keytype":"CLEAR_SUBJECT","subject":"a","magic":0} => {"subject":"a"}
{"keytype":"SCHEMA","subject":"a","version":1,"magic":1} => {"id":3,"guid":"A-B","ts":1,"schema":"b","metadata":{"tags":null,"properties":{"k":"v"}}}`},
	{name: "unknown and broken", want: "BACKWARD", skipped: 3, nextID: 10, records: `
{"keytype":"NOOP","magic":0}
{"keytype":"ASSOC","magic":0} => {"any":1}
hello => world
{"keytype":"SCHEMA","subject":"a","version":1,"magic":1} => {"schema":5,"id":9}
{"keytype":"SCHEMA","subject":"a","version":2,"magic":1} => {}`},
}

func TestTakesOverTopics(t *testing.T) {
	for _, c := range foreignTopics {
		t.Run(c.name, func(t *testing.T) {
			l, subject := newTopic(t), Subject{Name: "a"}
			if skipped := l.appendAny(parseRecords(c.records)); len(skipped) != c.skipped {
				t.Errorf("skipped %v, want %d", skipped, c.skipped)
			}
			got := ""
			for v := range l.WithPrefix(Subject{}) {
				got += fmt.Sprintf("%s/%d=%d%s ", v.Subject, v.Number, v.ID, map[bool]string{true: "(deleted)"}[v.Deleted])
			}
			if got += string(l.Config(subject).Level); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			l.write(l.Repairs(), nil)
			if l.IsLive(subject) {
				l.commit(l.DeleteSubject(subject, false))
				l.commit(l.DeleteSubject(subject, true))
			}
			l.compact(l.end, l.end)
			l.restart()
			if v := l.register(newRequest("new", "new")); v.ID != c.nextID {
				t.Errorf("the next id is %d, want %d", v.ID, c.nextID)
			}
		})
	}
}

func TestMatchesForeignTexts(t *testing.T) {
	l := newTopic(t)
	l.write(parseRecords(`
{"keytype":"SCHEMA","subject":"s","version":1,"magic":1} => {"id":1,"schema":"a b"}
{"keytype":"SCHEMA","subject":"s","version":2,"magic":1} => {"id":2,"schema":"ab!"}`), nil)
	for text, stored := range map[string]string{" ab": "a b", "ab!": "ab!"} {
		if v := l.register(newRequest("s", text)); v.Text != stored || l.end != 2 {
			t.Errorf("%q is registered as %+v", text, v)
		}
	}
	if v := l.register(newRequest("other", "a b")); v.ID != 1 || v.Text != "a b" {
		t.Errorf("another subject got %+v", v)
	}
	_, _, err := l.Register(newRequest("s", "ac"))
	wantCode(t, err, Incompatible) // with the latest version that parses
	l.register(newRequest("s", "abc"))
}

func TestIDThatAnotherRegistryGaveTwice(t *testing.T) {
	l := newTopic(t)
	l.write(parseRecords(`
{"keytype":"SCHEMA","subject":"a","version":1,"magic":1} => {"id":1,"schema":"a"}
{"keytype":"SCHEMA","subject":"b","version":1,"magic":1} => {"id":1,"schema":"b"}`), nil)
	if v := l.VersionWithID(Subject{Name: "b"}, 1); v.Text != "b" {
		t.Errorf("subject b has %+v", v)
	}
	if v := l.register(newRequest("c", "b")); v.ID != 2 {
		t.Errorf("a new subject got %+v", v)
	}
}

func TestShiftedOffsetsCountAsUnreadable(t *testing.T) {
	l := newTopic(t)
	skipped := l.appendAny(parseRecords(`
{"keytype":"SCHEMA","subject":"a","version":1,"seq":0,"node":0} => {"id":1,"schema":"a"}
{"keytype":"SCHEMA","subject":"b","version":1,"seq":0,"node":1} => {"id":1,"schema":"lost a race"}
{"keytype":"SCHEMA","subject":"c","version":1,"seq":9,"node":1} => {"id":2,"schema":"shifted"}`))
	if len(skipped) != 2 || l.Stats().Unreadable != 1 {
		t.Errorf("skipped %v, with %+v", skipped, l.Stats())
	}
}

func FuzzRecords(f *testing.F) {
	f.Add(standardRecords)
	f.Add(`{"keytype":"SCHEMA","subject":"a","version":1} => {"id":1,"schema":"a","references":[{"name":"a","subject":"a","version":1}]}`)
	for _, c := range foreignTopics {
		f.Add(c.records)
	}
	f.Fuzz(func(t *testing.T, text string) {
		l := newTopic(t)
		for _, r := range parseRecords(text) {
			l.appendAny([]Record{r})
		}
		l.restart()
		before := dump(l.State)
		l.write(l.Repairs(), nil)
		for v := range l.WithPrefix(Subject{Name: AnyContext}) {
			l.write([]Record{v.encode(v.Deleted)}, nil)
			next, _, err := l.Register(newRequest(v.Subject.String(), v.Text+"x"))
			if err != nil {
				continue
			}
			if holder := l.byID.first(v.Subject.Context, next.ID); holder == nil && next.ID <= v.ID {
				t.Fatalf("the new id %d is not above %d", next.ID, v.ID)
			}
		}
		if after := dump(l.State); after != before || len(l.Repairs()) > 0 {
			t.Fatalf("repairing and rewriting changed\n%s\nto\n%s\nand left %d repairs", before, after, len(l.Repairs()))
		}
	})
}
