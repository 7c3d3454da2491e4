package mirror

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"weir/internal/common/protocol/uuid"
)

const password = "hunter2"

var someID = uuid.UUID{1, 2, 3}

func someLink(t testing.TB) *Link {
	t.Helper()
	source, err := NewSource([]string{"a.example:9092", "[::1]:9093"}, map[string]string{"ssl.key.password": password})
	if err != nil {
		t.Fatal(err)
	}
	return &Link{Name: "east", Counter: 1, Topics: ".*", ExcludeTopics: "tmp-.*", Groups: "app", ACLs: "User:a.*", Source: source}
}

func TestLargestTopicSurvivesItsKeys(t *testing.T) {
	cuts := slices.Repeat([]Cut{{math.MaxInt64, math.MaxInt32}}, 2*cutsPerKey+1)
	want := &Topic{ID: someID, Link: "east", State: Ended, Counter: 9, How: Failover, Starts: cuts[:cutsPerKey], Cuts: cuts}
	edits, err := Set{}.Effective(want.Edits())
	if err != nil {
		t.Fatal(err)
	}
	s := Parse(maps.Collect(Set{}.With(edits...).Public()))
	if got := s.Topic(someID); !reflect.DeepEqual(got, want) || s.NumActive() != 0 { //nolint:govet // want has no error
		t.Errorf("state %s, error %v, %d active", got.State, got.Err, s.NumActive())
	}
	if s = s.With(s.DeleteTopic(someID)...); s != (Set{}) {
		t.Errorf("left: %v", slices.Collect(maps.Keys(maps.Collect(s.Stored()))))
	}
}

func TestUnreadableValuesFailClosed(t *testing.T) {
	for _, value := range []string{
		``, `null`, `{`, `{"link":"east","state":"later","counter":1}`, `{"link":"east","state":"ended","counter":1}`,
		`{"link":"east","state":"ended","counter":1,"cuts":1}`, `{"link":"east","state":"mirroring","counter":0}`,
		`{"link":"east","state":"truncating","counter":1}`, `{"link":"east","state":"mirroring","counter":1,"starts":-1}`,
	} {
		s := Set{}.With(someLink(t).Edits()...).With(set(topicPrefix+someID.String(), value))
		if got := s.Topic(someID); got.Writable() || s.Copies(got) || got.Err == nil || got.Starts != nil || s.NumActive() != 1 {
			t.Errorf("%s: %+v", value, got)
		}
	}
	topic := &Topic{ID: someID, Link: "east", State: Mirroring, Counter: 1}
	good := Set{}.With(someLink(t).Edits()...).With(topic.Edits()...)
	if !good.Copies(topic) {
		t.Error("a valid link does not copy")
	}
	for _, e := range []Edit{set(linkPrefix+"east", `{"counter":1,"topics":".*","excludeTopics":"("}`), set(sourcePrefix+"east", password)} {
		s := good.With(e)
		if l := s.Link("east"); l.Err == nil || l.SelectsTopic("t") || s.Copies(topic) || strings.Contains(l.Err.Error(), password) {
			t.Errorf("%s: %+v", e.Key, l)
		}
	}
}

func TestSelection(t *testing.T) {
	l := Set{}.With(someLink(t).Edits()...).Link("east")
	for name, want := range map[string]bool{
		"orders": true, "_schemas": true, "a-tmp-b": true, "tmp-b": false, "__consumer_offsets": false, "__transaction_state": false,
		"__share_group_state": false, "__remote_log_metadata": false, "__cluster_metadata": false,
	} {
		if l.SelectsTopic(name) != want {
			t.Errorf("%s: want %t", name, want)
		}
	}
	if !l.SelectsGroup("app") || l.SelectsGroup("apple") || !l.SelectsPrincipal("User:ann") || l.SelectsPrincipal("User:bob") {
		t.Error("wrong groups or principals")
	}
}

func TestCredentialsAreNotPrinted(t *testing.T) {
	s := Set{}.With(someLink(t).Edits()...).With(set(Prefix+"of.a.later.version", password))
	l := s.Link("east")
	var out bytes.Buffer
	fmt.Fprintf(&out, "%v %+v %#v %s %q %v", l, *l, *l, l.Source, l.Source, maps.Collect(s.Public()))
	slog.New(slog.NewTextHandler(&out, nil)).Info("", "link", l, "source", l.Source)
	slog.New(slog.NewJSONHandler(&out, nil)).Info("", "link", l, "source", l.Source)
	if err := json.NewEncoder(&out).Encode([]any{l, l.Source}); err != nil || strings.Contains(out.String(), password) {
		t.Errorf("%v: %s", err, &out)
	}
	if l.Source.Properties()["ssl.key.password"] != password {
		t.Error("the properties are lost")
	}
	if _, err := NewSource([]string{"user:" + password + "@host:9092"}, nil); err == nil || strings.Contains(err.Error(), password) {
		t.Errorf("an address with a password: %v", err)
	}
}

func TestOnlyAbortingLeadsToWrites(t *testing.T) {
	for from := range successors {
		for to := range successors {
			skips := !from.HasCuts() && to.HasCuts() && (from != Stopping || to != Aborting)
			returns := from.HasCuts() && !to.HasCuts() && (from != Ended || to != Truncating)
			if from.Allows(to) && (skips || returns || to == Invalid) {
				t.Errorf("%s may follow %s", to, from)
			}
		}
	}
}

// FuzzEdits gives each key a value, and checks that what a request may say is stored and read back unchanged.
func FuzzEdits(f *testing.F) {
	link, id := someLink(f).Edits(), someID.String()
	f.Add(*link[0].Value, *link[1].Value, `{"link":"east","state":"ended","counter":3,"cuts":2,"acceptGaps":{"1":5}}`, "1:2,3:4", "7")
	f.Add("{}", "[]", `{"link":"east","state":"truncating","counter":1,"starts":1000000000000}`, "-1:0", "-7")
	f.Fuzz(func(t *testing.T, link, source, topic, cuts, count string) {
		edits := []Edit{
			set(linkPrefix+"east", link), set(sourcePrefix+"east", source), set(topicPrefix+id, topic), set(cutsPrefix+id+".0", cuts),
			set(growPrefix+id, count), set(RetiredKey, count), set(Prefix+count, cuts),
		}
		s := Set{}.With(edits...)
		if got := s.Topic(someID); got.Writable() && len(got.Cuts) == 0 || s.RetiredBelow() < 0 {
			t.Fatalf("%+v, retired below %d", got, s.RetiredBelow())
		}
		if created, err := ParseCreation(someID, topic); err == nil && created.check() != nil {
			t.Fatalf("created %+v", created)
		}
		p, err := ParseEdits(edits[:5])
		if err != nil {
			return
		}
		again := Set{}.With(p.Links[0].Edits()...).With(p.Topics[0].Edits()...)
		if l, got := again.Link("east"), again.Topic(someID); l.Err != nil || got.Err != nil || l.Source != p.Links[0].Source ||
			encode(l) != encode(p.Links[0]) || encode(got) != encode(p.Topics[0]) || !slices.Equal(got.Cuts, p.Topics[0].Cuts) {
			t.Fatalf("read back %+v and %+v", l, got)
		}
	})
}
