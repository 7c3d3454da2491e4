package observe

import (
	"slices"
	"testing"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/metrics"
)

func TestMirrorMetrics(t *testing.T) {
	var state mirror.Set
	for _, link := range []mirror.Link{{Name: "dr", Counter: 1, Closed: true}, {Name: "ended", Counter: 1, Closed: true}} {
		state = state.With(link.Edits()...)
	}
	for _, topic := range []mirror.Topic{
		{ID: uuid.UUID{'a'}, Link: "dr", State: mirror.Mirroring},
		{ID: uuid.UUID{'b'}, Link: "dr", State: mirror.Stopping},
		{ID: uuid.UUID{'c'}, Link: "dr", State: mirror.Mirroring}, // led by other brokers
		{ID: uuid.UUID{'d'}, Link: "ended", State: mirror.Ended, Cuts: []mirror.Cut{{}}},
	} {
		topic.Counter = 1
		state = state.With(topic.Edits()...)
	}
	statuses := map[byte][]mirror.Status{
		'a': {
			{End: 1, SourceEnd: 4, LagMs: 9000, Stop: mirror.Problem{Cause: mirror.Tombstones}},
			{End: 1, SourceEnd: 2, LagMs: 2000},
		},
		'b': {{SourceEnd: -1, LagMs: 3000}, {SourceEnd: 5}},
		'd': {{}},
	}
	topics := mirrorTopics(state, func(id uuid.UUID) string { return string(id[:1]) }, func(id uuid.UUID) []mirror.Status { return statuses[id[0]] })
	if want := []metrics.MirrorTopic{
		{Link: "dr", Topic: "a", LagRecords: 4, LagSeconds: 9, Stopped: 1},
		{Link: "dr", Topic: "b", LagRecords: metrics.Unknown, LagSeconds: 3, InCutover: 2},
	}; !slices.Equal(topics, want) {
		t.Errorf("got %+v, want %+v", topics, want)
	}
	failing := mirror.Progress{AgeMs: 7000, Problem: mirror.Problem{Cause: mirror.Denied}}
	links := mirrorLinks(state, []mirror.LinkStatus{{Link: "dr", Groups: failing, Conflicts: []string{"x"}}, {Link: "ended", Groups: failing}})
	if want := []metrics.MirrorLink{{Link: "dr", Failing: 1, LeftOut: 1, GroupsAgeSeconds: 7}}; !slices.Equal(links, want) {
		t.Errorf("got %+v, want %+v", links, want)
	}
}
