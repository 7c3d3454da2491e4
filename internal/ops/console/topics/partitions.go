package topics

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const refreshInterval = 2 * time.Second

// state is what is known about some partitions of a topic beyond their metadata.
type state struct {
	*Topic
	storage    storage
	tiers      *tiers // nil unless the topic is tiered
	protection string
	mirror     *mirror.Summary // nil unless the topic is known to be one
	minISR     int             // 0 if unknown
	starts     map[int32]admin.Offset
	watermarks map[int32]admin.Offset
	ends       admin.BrokerOffsets
}

func loadState(r *web.Request, t *Topic, partitions []Partition) *state {
	s := &state{Topic: t}
	var wg sync.WaitGroup
	wg.Go(func() { s.storage = loadStorage(r, t) })
	wg.Go(func() { s.starts = admin.LeaderOffsets(r.Ctx, r.Client, partitions, admin.LogStart) })
	wg.Go(func() { s.watermarks = admin.LeaderOffsets(r.Ctx, r.Client, partitions, admin.HighWatermark) })
	wg.Go(func() { s.ends = t.logEnds(r.Ctx, r.Client, partitions) })
	wg.Go(func() { s.minISR = loadMinISR(r, t) })
	wg.Go(func() { s.tiers = loadTiers(r, t, partitions) })
	wg.Go(func() { s.protection = loadProtection(r, t) })
	wg.Go(func() { s.mirror = loadMirror(r, t) })
	wg.Wait()
	return s
}

// loadMirror returns nil if the viewer may not read the topic's configuration, or it is not available in time.
func loadMirror(r *web.Request, t *Topic) *mirror.Summary {
	mirrors, err := web.Cached(r, "topics/mirror "+t.Name, refreshInterval, func(ctx context.Context, c *client.Client) (map[string]*mirror.Summary, error) {
		return admin.ReadMirrors(ctx, c, t.Name)
	})
	if err != nil {
		return nil
	}
	return mirrors[t.Name]
}

func (s *state) mirrorNotice(r *web.Request) g.Node {
	if s.mirror == nil {
		return nil
	}
	link := ui.Text(s.mirror.Link)
	if r.May(web.OnCluster(kmsg.ACLOperationDescribeConfigs)) {
		link = h.A(h.Href("/mirrors"), link)
	}
	return ui.Notice(ui.Info, "This topic is a mirror, and refuses producers",
		h.P(g.Text("Its records come from the link "), link, g.Text(".")))
}

// loadMinISR returns 0 if the viewer may not read the configuration, or it is not available in time.
func loadMinISR(r *web.Request, t *Topic) int {
	value, err := t.Setting(r, "min.insync.replicas")
	if err != nil {
		return 0
	}
	n, err := strconv.Atoi(value)
	if err != nil {
		return 0
	}
	return n
}

func (s *state) health(p Partition) admin.Health { return s.storage.health(p, s.minISR) }

// offsetSpan returns how many offsets the partitions hold, or -1 if that is unknown for any.
func offsetSpan(starts, watermarks map[int32]admin.Offset) (total int64) {
	for partition, end := range watermarks {
		if end.Err != nil || starts[partition].Err != nil {
			return -1
		}
		total += max(0, end.At-starts[partition].At)
	}
	return total
}

func partitionsPage(r *web.Request) (web.Page, error) {
	t, err := Load(r.Ctx, r.Client, r.Value("name"))
	if err != nil {
		return web.Page{}, err
	}
	r, cancel := withWait(r)
	defer cancel()
	s := loadState(r, t, t.Partitions)
	summary := newTopicRow(t, s.storage, s.minISR)
	status := healthStat(summary.worst)
	if summary.worst != admin.Healthy {
		status.Note = ui.Number(summary.affected) + " of " + ui.Count(len(t.Partitions), "partition")
	}
	factor := ui.Stat{Label: "Replication factor", Value: summary.factors.String()}
	if s.minISR > 0 {
		factor.Note = "min.insync.replicas=" + ui.ID(s.minISR)
	}
	return t.Page(r, live(r, "partitions", refreshInterval,
		ui.Stats(append([]ui.Stat{status, {Label: "Partitions", Value: ui.Number(len(t.Partitions))}, factor,
			{Label: "Records", Value: ui.NumberOrDash(offsetSpan(s.starts, s.watermarks)), Note: "at most, counted by offsets"},
			{Label: s.tiers.sizeTitle(), Value: ui.SizeOrDash(summary.size), Note: "of one replica each"}}, s.tiers.totals()...)...),
		s.mirrorNotice(r), renderProtection(s.protection), s.storage.progress(t.Partitions...),
		ui.CardWith("Partitions", h.Span(h.Class("muted watermark-key"), g.Text("High watermark")), s.table(r).Render(t.Partitions)),
		s.storage.note(), s.tiers.note(),
		h.P(h.Class("muted small"), g.Text("Topic id "), ui.Code(t.ID.String())),
	)), nil
}

func offsetColumn(title string, of map[int32]admin.Offset) ui.Column[Partition] {
	return ui.Column[Partition]{Title: title, Numeric: true, Compare: ui.By(func(p Partition) int64 { return of[p.ID].At }),
		Cell: func(p Partition) g.Node { return ui.Text(ui.NumberOrDash(of[p.ID].At)) }}
}

func (s *state) table(r *web.Request) ui.Table[Partition] {
	return ui.Table[Partition]{
		URL: pageURL(r), Noun: "partitions", Sort: "partition",
		RowID: func(p Partition) string { return ui.ID(p.ID) },
		Columns: append([]ui.Column[Partition]{
			{Title: "Partition", Compare: ui.By(func(p Partition) int32 { return p.ID }), Cell: func(p Partition) g.Node {
				number := ui.ID(p.ID)
				return h.A(h.ID("partition-"+number), h.Href(web.PartitionURL(s.Name, p.ID)), g.Text(number))
			}},
			{Title: "Health", Wide: true, Compare: ui.By(func(p Partition) admin.Health { return -s.health(p) }), Cell: func(p Partition) g.Node {
				return h.A(h.Href(web.PartitionURL(s.Name, p.ID)), healthBadge(s.health(p)))
			}},
			{Title: "Log ends of the replicas", Cell: s.bars},
			offsetColumn("Log start", s.starts),
			offsetColumn("High watermark", s.watermarks),
			{Title: s.tiers.sizeTitle(), Numeric: true, Compare: ui.By(func(p Partition) int64 { return s.storage.size(s.Name, p) }),
				Cell: func(p Partition) g.Node { return ui.Text(ui.SizeOrDash(s.storage.size(s.Name, p))) }},
		}, s.tiers.columns()...),
	}
}

// bars draws each replica's log end against the high watermark.
func (s *state) bars(p Partition) g.Node {
	watermark := s.watermarks[p.ID].At
	scale := ui.Scale{Min: float64(max(0, s.starts[p.ID].At))}
	if watermark >= 0 {
		scale.Mark, scale.MarkLabel = float64(watermark), "High watermark "+ui.Number(watermark)
	}
	var bars []ui.Bar
	for _, id := range p.Replicas {
		end := int64(-1)
		if o, ok := s.ends[id][p.Name()]; ok {
			end = o.At
		}
		role, tone := s.role(p, id)
		if s.storage.moves.IsLeaving(p, id) {
			role += ", leaving"
		}
		text := ui.NumberOrDash(end)
		// The offsets are read at slightly different times, so a replica that is in sync can seem to be behind.
		if end >= 0 && end < watermark && !slices.Contains(p.InSync, id) {
			text = ui.Number(watermark-end) + " behind"
		}
		roleText := h.Span(h.Class("replica-role tone-"+string(tone)), g.Text(role))
		label := g.Group{h.A(h.Href(web.BrokerURL(id)), ui.Textf("Broker %d", id)), g.Text(" "), roleText}
		bars = append(bars, ui.Bar{Label: label, Value: float64(end), Text: text, Tone: tone})
	}
	return h.Div(h.Class("replica-bars"), ui.Bars(scale, bars...))
}

func (s *state) role(p Partition, broker int32) (string, ui.Tone) {
	switch {
	case broker == p.Leader:
		return "leader", ui.Info
	case !s.isOnline(p, broker):
		return "offline", ui.Bad
	case slices.Contains(p.InSync, broker):
		return "in sync", ui.Neutral
	case slices.Contains(s.storage.listJoining(p), broker):
		return "joining", ui.Neutral
	case s.storage.moves.CanSpare(admin.Topic{MinInSync: s.minISR}, p, broker):
		return "drained", ui.Neutral
	}
	return "out of sync", ui.Warn
}
