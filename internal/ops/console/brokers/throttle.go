package brokers

import (
	"cmp"
	"context"
	"errors"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/move"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

func formatRate(rate int64) string { return strings.ReplaceAll(ui.Size(rate), " ", "") + "/s" }

func throttleText(r *web.Request) string {
	return cmp.Or(strings.TrimSpace(r.Value("throttle")), formatRate(balance.DefaultRate))
}

// findCurrentRate returns the highest throttle of the running moves, or "" if none is known to have one.
func findCurrentRate(moves []move.Running) string {
	var highest int64
	for _, m := range moves {
		highest = max(highest, m.Rate)
	}
	if highest == 0 {
		return ""
	}
	return formatRate(highest)
}

func parseRate(r *web.Request) (int64, error) {
	var rate amount.Bytes
	text := throttleText(r)
	err := rate.Set(text)
	if err != nil || !rate.IsThrottle() {
		return 0, web.Invalid("The throttle must be a rate from 1B/s to 1PB/s, such as 50MB/s, not %q.", text)
	}
	return int64(rate), nil
}

func renderThrottleField(value string) g.Node {
	return ui.Input(ui.Field{
		Label: "Throttle", Name: "throttle", Value: value,
		Hint: "What each broker may send, and receive, for moving partitions.",
	})
}

func throttleForm(r *web.Request) (web.Page, error) {
	const title = "Change the throttle"
	listing, err := loadRunning(r)
	if err != nil {
		return web.Page{Title: title}, err
	}
	field := renderThrottleField(cmp.Or(r.Value("throttle"), findCurrentRate(listing.Moves)))
	return web.Page{Title: title, Body: g.Group{
		ui.PageHeader(ui.Header{
			Crumbs: append(crumbs(), ui.Link{Label: "Replica moves", URL: movesPath}), Title: title,
			Subtitle: g.Text("A broker has one rate, so it applies to all moves in progress."),
		}),
		ui.Card("", ui.Form("post", throttlePath, field, ui.FormButtons(movesPath))),
	}}, nil
}

func planThrottle(r *web.Request) (*web.Change, error) {
	if strings.TrimSpace(r.Value("throttle")) == "" {
		return nil, web.Invalid("Enter a rate, such as 50MB/s.")
	}
	rate, err := parseRate(r)
	if err != nil {
		return nil, err
	}
	var planned move.RateChange
	err = useMover(r, func(c *client.Client) (err error) {
		planned, err = move.ProposeRate(r.Ctx, c, rate)
		return err
	})
	if err != nil {
		return nil, err
	}
	change := &web.Change{
		Title: "Change the throttle", Action: "Change the throttle", Back: movesPath,
		Command: r.Command("move", "throttle", throttleText(r)),
		Preview: g.Group{
			h.P(ui.Textf("Each broker may send, and receive, %s for the moves in progress.", describeRate(rate))),
			renderPreviewed(planned.Moves),
			h.P(ui.Muted("The console removes this throttle when the moves end. " +
				"On Apache Kafka, run weir move wait if you sign out or stop the console earlier.")),
		},
		Run: func(r *web.Request) (web.Result, error) {
			err := useMover(r, func(c *client.Client) error { return planned.Apply(r.Ctx, c) })
			// A failed change can have set some of the rates.
			err = errors.Join(err, tidyAfterMoves(r))
			return web.Result{Text: "The throttle is now " + describeRate(rate) + "."}, err
		},
	}
	change.ShowWarnings(planned.Warnings, "throttle")
	return change, nil
}

// tidyAfterMoves removes a changed throttle once the moves have ended, also if another tool has started them.
func tidyAfterMoves(r *web.Request) error {
	jobs := moveJobsOf(r)
	return runDetached(r.Identity, func(ctx context.Context, c *client.Client) {
		if err := move.Wait(ctx, c, nil); err != nil {
			jobs.end(&moveJob{}, err)
		}
	})
}
