package topics

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"math"
	"strconv"
	"strings"
	"sync"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/common/protocol/uuid"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const (
	retentionTime = "retention.ms"
	retentionSize = "retention.bytes"
	cleanupPolicy = "cleanup.policy"

	// A rate comes from two readings of a topic's end offsets that are this far apart.
	minRateInterval = time.Second
	maxRateInterval = 30 * time.Second
)

// detail is what the list shows of a topic beyond metadata and size.
type detail struct {
	records    int64   // -1 if unknown
	incomplete bool    // records leaves out partitions
	rate       float64 // records a second; -1 if unknown
	config     map[string]string
}

// details are by topic name. They are nil while they load.
type details map[string]detail

// loadDetails sends each broker two requests and one broker a third, however many topics there are.
func loadDetails(r *web.Request, rows []topicRow) (details, error) {
	var topics []*Topic
	names := sha256.New()
	for _, row := range rows {
		topics = append(topics, row.Topic)
		fmt.Fprintln(names, row.Name)
	}
	if topics == nil {
		return nil, nil
	}
	meter := web.State(r.Identity, func() *rateMeter { return &rateMeter{readings: map[string]reading{}} })
	key := fmt.Sprintf("topics/details %x", names.Sum(nil))
	return web.Cached(r, key, storageMaxAge, func(ctx context.Context, c *client.Client) (details, error) {
		ctx, cancel := context.WithTimeout(ctx, refreshWait*3/4)
		defer cancel()
		return readDetails(ctx, c, topics, meter), nil
	})
}

// readDetails leaves out what cannot be read. The pages of a topic say why.
func readDetails(ctx context.Context, c *client.Client, topics []*Topic, meter *rateMeter) details {
	var led []client.Partition
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
		for _, p := range t.Partitions {
			if p.Leader >= 0 {
				led = append(led, p.Name())
			}
		}
	}
	var starts group.Offsets
	var configs map[string]client.ConfigValues
	var wg sync.WaitGroup
	wg.Go(func() { starts, _, _ = group.ListOffsets(ctx, c, led, group.Earliest) })
	wg.Go(func() {
		configs, _ = c.TopicConfigs(ctx, client.AnyNode, names, retentionTime, retentionSize, cleanupPolicy)
	})
	now := time.Now()
	ends, _, _ := group.ListOffsets(ctx, c, led, group.Latest)
	wg.Wait()
	all, readings := details{}, map[string]reading{}
	for _, t := range topics {
		d, sum := detail{records: -1, rate: -1, config: configs[t.Name]}, int64(0)
		for _, p := range t.Partitions {
			start, hasStart := starts[p.Name()]
			end, hasEnd := ends[p.Name()]
			if hasStart && hasEnd {
				d.records, sum = max(0, d.records)+max(0, end-start), sum+end
			} else {
				d.incomplete = true
			}
		}
		if all[t.Name] = d; !d.incomplete {
			readings[t.Name] = reading{id: t.ID, ends: sum}
		}
	}
	for name, rate := range meter.add(now, readings) {
		d := all[name]
		d.rate = rate
		all[name] = d
	}
	return all
}

// reading is the sum of a topic's end offsets.
type reading struct {
	id   uuid.UUID
	ends int64
	at   time.Time
	rate float64
}

// rateMeter holds the last reading of the topics that were listed recently.
type rateMeter struct {
	mu       sync.Mutex
	readings map[string]reading
}

// add takes new readings and returns their topics' rates, -1 for those without an earlier reading.
func (m *rateMeter) add(now time.Time, readings map[string]reading) map[string]float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.readings, func(_ string, r reading) bool { return now.Sub(r.at) > maxRateInterval })
	rates := map[string]float64{}
	for name, r := range readings {
		r.at, r.rate = now, -1
		switch old, ok := m.readings[name]; {
		case !ok || old.id != r.id:
		case now.Sub(old.at) < minRateInterval:
			r = old
		default:
			r.rate = float64(max(0, r.ends-old.ends)) / now.Sub(old.at).Seconds()
		}
		m.readings[name], rates[name] = r, r.rate
	}
	return rates
}

func (d detail) deletes() bool { return strings.Contains(d.config[cleanupPolicy], "delete") }

// keeps returns how long records stay, in milliseconds, or -1 if that is unknown.
func (d detail) keeps() int64 {
	ms, err := strconv.ParseInt(d.config[retentionTime], 10, 64)
	switch {
	case err != nil:
		return -1
	case ms < 0 || !d.deletes():
		return math.MaxInt64
	}
	return ms
}

func (d detail) retentionCell() g.Node {
	keeps, size := d.keeps(), d.config[retentionSize]
	if keeps < 0 {
		return ui.None()
	}
	age := cmp.Or(amount.Meaning(retentionTime, ui.ID(keeps)), ui.ID(keeps)+"ms")
	if bytes, err := strconv.ParseInt(size, 10, 64); err != nil || bytes < 0 || !d.deletes() {
		return ui.Text(age)
	}
	size = cmp.Or(amount.Meaning(retentionSize, size), size+"B")
	if keeps != math.MaxInt64 {
		size = age + " or " + size
	}
	return h.Span(ui.Tooltip("The size applies to each partition."), ui.Text(size))
}

func (d detail) recordsCell() g.Node {
	if d.incomplete && d.records >= 0 {
		return h.Span(ui.Tooltip("Some partitions are missing."), ui.Text("≥ "+ui.Number(d.records)))
	}
	return ui.Text(ui.NumberOrDash(d.records))
}

func (d detail) rateCell() g.Node {
	if d.rate < 0 && !d.incomplete { // a rate needs a second reading
		return ui.Muted("…")
	}
	if d.rate < 0 {
		return ui.None()
	}
	return ui.Text(ui.Compact(d.rate) + "/s")
}

// columns returns the list's columns for details. Sorting by one of them needs the details of all topics.
func (all details) columns() []ui.Column[topicRow] {
	cell := func(show func(detail) g.Node) func(topicRow) g.Node {
		return func(t topicRow) g.Node {
			if d, ok := all[t.Name]; ok {
				return show(d)
			}
			return ui.Muted("…")
		}
	}
	policy := func(d detail) string { return cmp.Or(d.config[cleanupPolicy], "–") }
	return []ui.Column[topicRow]{
		{Title: "Records", Numeric: true, Cell: cell(detail.recordsCell), Compare: ui.By(func(t topicRow) int64 { return all[t.Name].records })},
		{Title: "Rate", Numeric: true, Cell: cell(detail.rateCell), Compare: ui.By(func(t topicRow) float64 { return all[t.Name].rate })},
		{Title: "Retention", Numeric: true, Cell: cell(detail.retentionCell), Compare: ui.By(func(t topicRow) int64 { return all[t.Name].keeps() })},
		{
			Title: "Cleanup", Cell: cell(func(d detail) g.Node { return ui.Text(policy(d)) }),
			Compare: ui.By(func(t topicRow) string { return policy(all[t.Name]) }),
		},
	}
}
