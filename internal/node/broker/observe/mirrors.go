package observe

import (
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/metrics"
)

// Mirrors shows the mirror partitions that a broker leads and the links that it runs.
func Mirrors(r *metrics.Registry, current func() *image.Image, status func(uuid.UUID) []mirror.Status, links func() []mirror.LinkStatus) {
	r.RegisterMirrors(func() []metrics.MirrorTopic {
		img := current()
		return mirrorTopics(img.Mirrors(), func(id uuid.UUID) string {
			if t, ok := img.TopicByID(id); ok {
				return t.Name
			}
			return id.String()
		}, status)
	}, func() []metrics.MirrorLink { return mirrorLinks(current().Mirrors(), links()) })
}

// mirrorTopics sums up, by topic, the partitions that a broker leads. status returns those of one topic.
func mirrorTopics(state mirror.Set, name func(uuid.UUID) string, status func(uuid.UUID) []mirror.Status) (all []metrics.MirrorTopic) {
	for stored := range state.Topics() {
		if stored.Writable() {
			continue
		}
		partitions := status(stored.ID)
		if len(partitions) == 0 {
			continue
		}
		t, known := metrics.MirrorTopic{Link: stored.Link, Topic: name(stored.ID), LagSeconds: metrics.Unknown}, true
		for _, s := range partitions {
			t.LagRecords, known = t.LagRecords+max(0, s.SourceEnd-s.End), known && s.SourceEnd >= 0
			if s.LagMs >= 0 {
				t.LagSeconds = max(t.LagSeconds, s.LagMs/1000)
			}
			if s.Stop.Cause != "" || stored.State == mirror.Invalid {
				t.Stopped++
			}
		}
		if stored.State.IsEnding() || stored.State == mirror.Truncating {
			t.InCutover = int64(len(partitions))
		}
		if !known {
			t.LagRecords = metrics.Unknown
		}
		all = append(all, t)
	}
	return all
}

// mirrorLinks converts the statuses of the links that a broker runs. It leaves out those that have ended.
func mirrorLinks(state mirror.Set, statuses []mirror.LinkStatus) (all []metrics.MirrorLink) {
	active := map[string]bool{}
	if len(statuses) > 0 {
		for t := range state.Topics() {
			active[t.Link] = active[t.Link] || !t.Writable()
		}
	}
	for _, s := range statuses {
		if link := state.Link(s.Link); link == nil || link.Closed && !active[s.Link] {
			continue
		}
		l := metrics.MirrorLink{Link: s.Link, LeftOut: int64(len(s.Conflicts) + len(s.Denied)), GroupsAgeSeconds: metrics.Unknown}
		if s.FirstProblem().Cause != "" {
			l.Failing = 1
		}
		if s.Groups.AgeMs >= 0 {
			l.GroupsAgeSeconds = s.Groups.AgeMs / 1000
		}
		all = append(all, l)
	}
	return all
}
