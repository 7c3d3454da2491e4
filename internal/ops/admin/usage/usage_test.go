package usage

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/node/measure/traffic"
	"weir/internal/node/metadata/hold"
	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
)

const day = 24 * time.Hour

var now = time.UnixMilli(1_800_000_000_000)

func ago(d time.Duration) *traffic.Last {
	return &traffic.Last{AgeMs: d.Milliseconds(), WallMs: now.Add(-d).UnixMilli()}
}

func newQuietTopic() *Topic {
	t := &Topic{Topic: admin.Topic{Name: "app-a-changelog"}, ReadAt: now, NewestRecord: now.Add(-8 * day)}
	t.Use.WatchedMs = (9 * day).Milliseconds()
	t.Use.Writes.Last, t.Use.Reads.Last = ago(8*day), ago(8*day)
	return t
}

// newGroup returns a group with one member, which is assigned a partition of the topic.
func newGroup(id, clientID, topic string) *group.Status {
	member := group.Member{Client: clientID, Assigned: []client.Partition{{Topic: topic}}}
	return &group.Status{Listed: group.Listed{ID: id}, Members: []group.Member{member}}
}

func TestMissingEvidenceIsNeverUnused(t *testing.T) {
	const used, unused = "is used", "is unused"
	silent := errors.New("silent")
	mirrored := func(state mirror.State, ended time.Duration) func(*Topic, *duties) {
		m := &mirror.Topic{State: state, EndedMs: now.Add(-ended).UnixMilli()}
		return func(_ *Topic, d *duties) { d.mirrors = func(admin.Topic) *mirror.Topic { return m } }
	}
	for i, c := range []struct {
		want   string
		change func(*Topic, *duties)
	}{
		{unused, func(*Topic, *duties) {}},
		{unused, func(t *Topic, _ *duties) { t.NewestRecord, t.Use.Writes.Last = time.Time{}, nil }},
		{unused, func(t *Topic, _ *duties) { t.Use.Reads.Omitted = true }},
		{unused, mirrored(mirror.Ended, 8*day)},
		{used, func(t *Topic, _ *duties) { t.Use.Writes.Last = ago(6 * day) }},
		{used, func(t *Topic, _ *duties) { t.Use.Reads.Last = ago(6 * day) }},
		{used, func(t *Topic, _ *duties) { t.NewestRecord, t.UseErr = now.Add(-6*day), silent }},
		{used, func(t *Topic, _ *duties) { t.Groups = []*group.Status{newGroup("g", "c", t.Name)} }},
		{"may be recent: g", func(t *Topic, _ *duties) { t.Groups = []*group.Status{newGroup("g", "c", "other")} }},
		{"silent", func(t *Topic, _ *duties) { t.UseErr = silent }},
		{"newest record is unknown", func(t *Topic, _ *duties) { t.LogErr = silent }},
		{"not all groups", func(t *Topic, _ *duties) { t.GroupsErr = silent }},
		{"could not be checked", func(_ *Topic, d *duties) { *d = duties{err: silent} }},
		{"only 6 d", func(t *Topic, _ *duties) { t.Use.WatchedMs = (6 * day).Milliseconds() }},
		{"future", func(t *Topic, _ *duties) { t.NewestRecord = now.Add(99 * day) }},
		{"their state", func(t *Topic, _ *duties) { t.Internal = true }},
		{"their state", func(t *Topic, _ *duties) { t.Name = "_schemas" }},
		{"fills it", mirrored(mirror.Mirroring, 8*day)},
		{"has filled it", mirrored(mirror.Ended, day)},
		{"not finished", func(t *Topic, d *duties) { d.holds = hold.Set{t.ID: {}} }},
		{"settings", func(_ *Topic, d *duties) { d.configs = nil }},
		{"dead letters", func(t *Topic, d *duties) { d.configs[t.Name][deadLetterKey] = "true" }},
		{"application app", func(_ *Topic, d *duties) { d.groups = []*group.Status{newGroup("app", "c", "in")} }},
	} {
		topic := newQuietTopic()
		d := duties{
			mirrors: func(admin.Topic) *mirror.Topic { return nil },
			configs: map[string]client.ConfigValues{topic.Name: {}},
		}
		c.change(topic, &d)
		v := judge(topic, d, 7*day)
		got := v.Doubt
		if v.IsUnused {
			got = unused
		} else if got == "" {
			got = used
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("case %d: got %q, want %q", i, got, c.want)
		}
	}
}

func TestReadersAreJoinedWithTheirGroups(t *testing.T) {
	topic := newQuietTopic()
	topic.Use.Writes.Users = []traffic.User{{Client: traffic.Client{ID: "a"}}}
	topic.Use.Reads.Users = []traffic.User{
		{Client: traffic.Client{ID: "a"}}, {Client: traffic.Client{ID: "b"}},
		{Client: traffic.Client{ID: "a", User: "former"}, Last: *ago(day)},
	}
	topic.Groups = []*group.Status{newGroup("live", "a", topic.Name), newGroup("moved", "b", "other")}
	var got []string
	for _, u := range topic.ListUsers() {
		id := "-"
		if u.Client != nil {
			id = u.Client.ID
		}
		got = append(got, fmt.Sprintf("%s %s %v", u.Role, id, u.Groups))
	}
	want := []string{"writer a []", "reader a [live]", "reader b []", "reader a []", "reader - [moved]"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLastUseClaimsOnlyWhatWasWatched(t *testing.T) {
	topic := newQuietTopic()
	expect := func(last *traffic.Last, want string) {
		t.Helper()
		if got := topic.DescribeLast(traffic.Activity{Last: last}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	expect(ago(8*day), "8 d ago")
	expect(ago(10*day), "10 d ago, or later")
	expect(nil, "none in 9 d of watching")
	topic.UseErr = errors.New("silent")
	expect(ago(8*day), "8 d ago, or later")
	expect(nil, "not measured")
}
