package topics

import (
	"sync"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/common/config"
	"weir/internal/ops/admin"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// tiers is where the records of a tiered topic are.
type tiers struct {
	localStarts map[int32]admin.Offset
	uploaded    map[int32]admin.Offset
	usage       admin.RemoteUsage
	err         error // why sizes are missing
}

// loadTiers returns nil unless the topic is known to be tiered.
func loadTiers(r *web.Request, t *Topic, partitions []Partition) *tiers {
	if value, err := t.Setting(r, config.TieredKey); err != nil || !config.IsTrue(value) {
		return nil
	}
	s := &tiers{}
	var wg sync.WaitGroup
	wg.Go(func() { s.localStarts = admin.LeaderOffsets(r.Ctx, r.Client, partitions, admin.LocalLogStart) })
	wg.Go(func() { s.uploaded = admin.LeaderOffsets(r.Ctx, r.Client, partitions, admin.LastUploaded) })
	wg.Go(func() { s.usage, s.err = admin.ReadRemoteUsage(r.Ctx, r.Client, partitions) })
	wg.Wait()
	return s
}

func (s *tiers) sizeTitle() string {
	if s == nil {
		return "Size"
	}
	return "Local size"
}

func (s *tiers) totals() []ui.Stat {
	if s == nil {
		return nil
	}
	return []ui.Stat{{Label: "Remote size", Value: ui.SizeOrDash(s.usage.Total()), Note: "in tiered storage"}}
}

func (s *tiers) stats(p Partition) []ui.Stat {
	if s == nil {
		return nil
	}
	return append(s.totals(), ui.Stat{Label: "Local start", Value: ui.NumberOrDash(s.localStarts[p.ID].At)},
		ui.Stat{Label: "Last uploaded", Value: ui.NumberOrDash(s.uploaded[p.ID].At)})
}

func (s *tiers) columns() []ui.Column[Partition] {
	if s == nil {
		return nil
	}
	return []ui.Column[Partition]{offsetColumn("Local start", s.localStarts), {
		Title: "Remote size", Numeric: true, Compare: ui.By(s.usage.Bytes),
		Cell: func(p Partition) g.Node { return ui.Text(ui.SizeOrDash(s.usage.Bytes(p))) },
	}}
}

func (s *tiers) note() g.Node {
	if s == nil || s.err == nil {
		return nil
	}
	return h.P(h.Class("muted small wrap"), ui.Textf("Remote sizes may be incomplete. %v", s.err))
}
