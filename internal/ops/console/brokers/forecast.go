package brokers

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/common/base/vfs/space"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/filling"
	clientload "weir/internal/ops/admin/load"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// growth is one broker's forecast, with the writers of the topics that fill its disks.
type growth struct {
	broker    int32
	forecasts clientload.Forecasts
	uses      map[string]*clientload.TopicUse
	usesErr   error
}

func mayReadForecasts(r *web.Request) bool {
	return r.May(web.OnCluster(kmsg.ACLOperationDescribeConfigs))
}

func isFilling(d dir) bool { return usedShare(d) >= space.Filling }

func readGrowth(r *web.Request, id int32, dirs []dir) (growth, error) {
	return web.Cached(r, "brokers.growth "+ui.ID(id), 2*refresh,
		func(ctx context.Context, c *client.Client) (growth, error) {
			result := growth{broker: id, forecasts: clientload.ReadForecasts(ctx, c, []int32{id}, brokerTimeout)}
			var topics []string
			for _, d := range dirs {
				if f, _ := result.forecasts.Find(id, d.Dir); f.FullInMs > 0 || isFilling(d) {
					topics = append(topics, filling.ListTopics(f)...)
				}
			}
			if len(topics) > 0 {
				result.uses, result.usesErr = clientload.ReadTopicUse(ctx, c, topics...)
			}
			return result, nil
		})
}

// renderFullIn returns a directory's cell in the table of disks.
func (gr growth) renderFullIn(d dir) g.Node {
	f, isMeasured := gr.forecasts.Find(gr.broker, d.Dir)
	switch {
	case d.ErrorCode != 0:
		return ui.None()
	case d.TotalBytes > 0 && d.UsableBytes < int64(space.Headroom(uint64(d.TotalBytes))):
		return ui.Badge(ui.Bad, "Full now")
	case !isMeasured:
		return ui.Muted("not measured")
	case f.FullInMs > 0:
		return ui.Badge(ui.Warn, "about "+filling.FormatTime(f.FullInMs))
	}
	return h.Span(ui.Tooltip("The broker has watched for "+filling.FormatTime(f.WatchedMs)), ui.Muted("not expected"))
}

// renderNotices says what fills the disks that are short of space, or will be.
func (gr growth) renderNotices(dirs []dir) g.Node {
	var notices g.Group
	if err := gr.forecasts[gr.broker].Err; !errors.Is(err, clientload.ErrNoReport) {
		notices = append(notices, web.Incomplete("The forecast is not available", unlessDenied(err)))
	}
	notices = append(notices, web.Incomplete("The topics' writers are not available", unlessDenied(gr.usesErr)))
	for _, d := range dirs {
		f, isMeasured := gr.forecasts.Find(gr.broker, d.Dir)
		if !isMeasured || f.FullInMs == 0 && !isFilling(d) {
			continue
		}
		state := "is " + ui.Percent(d.TotalBytes-d.UsableBytes, d.TotalBytes) + " full"
		if f.FullInMs > 0 {
			state = "will be full in about " + filling.FormatTime(f.FullInMs)
		}
		notices = append(notices, ui.Notice(ui.Warn, "The disk below "+d.Dir+" "+state,
			h.P(ui.Text(ui.Capitalize(filling.Describe(f, gr.uses))+".")),
			h.P(ui.NameLink("/#findings", "Show what to do"))))
	}
	return notices
}

// renderForecastBadge marks a broker in the list by the first of its disks that will be full.
func renderForecastBadge(f clientload.Forecast) g.Node {
	var times []int64
	for _, d := range f.Dirs {
		if d.FullInMs > 0 {
			times = append(times, d.FullInMs)
		}
	}
	if len(times) == 0 {
		return nil
	}
	return ui.Badge(ui.Warn, "Full in about "+filling.FormatTime(slices.Min(times)))
}
