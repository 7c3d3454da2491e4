package metrics

import "context"

// MirrorTopic sums up the partitions of a mirror that a broker leads.
type MirrorTopic struct {
	Link, Topic string

	LagRecords, LagSeconds int64 // may be Unknown
	Stopped, InCutover     int64
}

// MirrorLink is a link that a broker runs.
type MirrorLink struct {
	Link             string
	Failing, LeftOut int64
	GroupsAgeSeconds int64 // may be Unknown
}

var mirrorTopicColumns = []column[MirrorTopic]{
	{"weir_mirror_lag_records", "Offsets by which the source was last seen to be ahead. It does not grow while the source is unreachable.",
		func(t *MirrorTopic) int64 { return t.LagRecords }},
	{"weir_mirror_lag_seconds", "How long ago the slowest partition was known to have all records of the source.",
		func(t *MirrorTopic) int64 { return t.LagSeconds }},
	{"weir_mirror_stopped_partitions", "Partitions that are not copied until an operator acts.", func(t *MirrorTopic) int64 { return t.Stopped }},
	{"weir_mirror_cutover_partitions", "Partitions in a promotion, failover or reversal.", func(t *MirrorTopic) int64 { return t.InCutover }},
}

var mirrorLinkColumns = []column[MirrorLink]{
	{"weir_mirror_link_failing", "1 while the link cannot copy topics, configs, group offsets or ACLs.", func(l *MirrorLink) int64 { return l.Failing }},
	{"weir_mirror_left_out_topics", "Selected topics that exist here already, or that the link may not read.",
		func(l *MirrorLink) int64 { return l.LeftOut }},
	{"weir_mirror_group_offsets_age_seconds", "How long ago the groups' offsets were last copied.",
		func(l *MirrorLink) int64 { return l.GroupsAgeSeconds }},
}

// RegisterMirrors shows mirror topics and links. It is called once; the functions, at every scrape, must not block.
func (r *Registry) RegisterMirrors(topics func() []MirrorTopic, links func() []MirrorLink) {
	r.streams = append(r.streams, func(_ context.Context, w *seriesWriter) {
		writeColumns(w, topics(), func(l labelSet, t *MirrorTopic) labelSet {
			return appendLabel(appendLabel(l, "link", t.Link), "topic", t.Topic)
		}, mirrorTopicColumns)
		writeColumns(w, links(), func(l labelSet, link *MirrorLink) labelSet { return appendLabel(l, "link", link.Link) }, mirrorLinkColumns)
	})
}
