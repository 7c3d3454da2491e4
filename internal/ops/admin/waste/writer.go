package waste

import (
	"math"
	"slices"

	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/load"
)

// WriteKey is the key of the quota that limits a writer. It applies on each broker.
const WriteKey = "producer_byte_rate"

// Flood is a client's writes to the topics that fill a disk.
type Flood struct {
	traffic.Client
	Topics    []string
	PerBroker float64 // bytes per second
}

// ChooseFix returns a quota that leaves a tenth of the flood, and room for all other writes that share it.
// It returns nil if no quota can single the flood out, or if the client's present quota is as low.
func (f Flood) ChooseFix(l load.Load, quotas []admin.Quota) *Fix {
	fix := chooseClient(f.Client, WriteKey)
	if fix == nil {
		return nil
	}
	covers := fix.findCovered(quotas)
	if !covers(traffic.Source{Client: f.Client}) {
		return nil
	}
	var mostUseful float64
	for _, report := range l.Reports {
		var useful int64
		for _, row := range report.Rows {
			if covers(row.Source) {
				useful += f.noteOtherWrites(fix, row)
			}
		}
		mostUseful = max(mostUseful, load.PerSecond(useful, report.NowMs))
	}
	if mostUseful > f.PerBroker {
		return nil
	}
	fix.sortOthers()
	slices.Sort(fix.OtherTopics)
	fix.OtherTopics = slices.Compact(fix.OtherTopics)

	const headroom, floodShare, kb = 1.25, 0.1, 1000
	fix.Value = kb * max(math.Round((headroom*mostUseful+floodShare*f.PerBroker)/kb), 1)
	if limit, isLimited := newLimits(quotas, WriteKey).findClientLimit(f.Client); isLimited && limit <= fix.Value {
		return nil
	}
	return fix
}

// noteOtherWrites adds to the fix what it would slow in a row besides the flood, and returns those bytes.
func (f Flood) noteOtherWrites(fix *Fix, row *traffic.Row) int64 {
	if row.Client != f.Client {
		if row.Now.Written > 0 {
			fix.Others = append(fix.Others, row.Source)
		}
		return row.Now.Written
	}
	other := row.Now.Written
	for _, t := range row.Topics {
		if slices.Contains(f.Topics, t.Topic) {
			other -= t.Written
		} else if t.Written > 0 {
			fix.OtherTopics = append(fix.OtherTopics, t.Topic)
		}
	}
	return max(other, 0)
}
