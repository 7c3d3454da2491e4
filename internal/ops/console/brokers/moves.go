package brokers

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/common/base/wake"
	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/move"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

func readRunRecord(r *web.Request, maxAge time.Duration) (balance.RunRecord, error) {
	read := func(ctx context.Context, c *client.Client) (balance.RunRecord, error) {
		ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
		defer cancel()
		return move.ReadRunRecord(ctx, c)
	}
	j, err := web.Cached(r, "brokers.run", maxAge, read)
	return j, web.Needs(err, "DESCRIBE_CONFIGS on the cluster")
}

func movesPage(r *web.Request) (web.Page, error) {
	j := jobsOf(r).latest()
	running := j != nil && !wake.IsClosed(j.done)
	runRecord, err := readRunRecord(r, time.Second/2)
	if err == nil && j != nil && !running && !runRecord.Empty() { // the cached one may be from before the end
		runRecord, err = move.ReadRunRecord(r.Ctx, r.Client)
	}
	listing, listErr := loadRunning(r)
	moves := listing.Moves
	var content g.Group
	switch {
	case running:
		p := j.currentProgress()
		content = g.Group{ui.CardWith(describeRun(j.leaving)+" is running", cancelButton(r), ui.Progress(p.Text, p.Copied, p.Total))}
	case !runRecord.Empty():
		content = g.Group{unfinished(r, runRecord)}
	case listErr == nil && len(moves) == 0:
		content = g.Group{ui.Card("", ui.Empty("Nothing is being moved",
			"Every move appears here, whoever starts it. To start one, open a topic or a partition."))}
	}
	if listErr != nil {
		content = append(content, ui.Card("", web.ErrorNode(listErr)))
	} else {
		content = append(content, web.Incomplete("An unfinished rebalance would not be shown", unlessDenied(err)))
	}
	if len(moves) > 0 {
		content = append(content, renderRunning(r, moves))
	}
	if gaps := listing.ExplainGaps(); gaps != "" {
		content = append(content, ui.Sentences(ui.Info, []string{gaps + "."}))
	}
	if j != nil && !running {
		content = append(content, outcome(j, err == nil && runRecord.Empty()))
	}
	if j != nil && j.text() != "" {
		content = append(content, ui.Card("Messages", ui.Pre(j.text())))
	}
	content = append(content, renderMoveOutcomes(r))
	const title = "Replica moves"
	return web.Page{Title: title, Body: g.Group{
		ui.PageHeader(ui.Header{Crumbs: crumbs(), Title: title}),
		ui.Live("moves", r.LinkWith(), time.Second, content),
	}}, nil
}

func cancelButton(r *web.Request) g.Node {
	return offerMoves(r, ui.PostButton(ui.Plain, "Cancel the run", cancelPath))
}

func outcome(j *job, clean bool) g.Node {
	run := describeRun(j.leaving)
	details := g.Group{g.If(clean, h.P(g.Text("Its throttles are removed."))), renderEnd(j.ended)}
	switch {
	case j.err == nil:
		return ui.Notice(ui.Good, run+" has finished", details)
	case errors.Is(j.err, move.ErrSkipped):
		return ui.Notice(ui.Warn, run+" has skipped moves", h.P(ui.Text(j.err.Error())), renderEnd(j.ended))
	case j.cancelled:
		return ui.Notice(ui.Info, run+" was cancelled", details)
	}
	return ui.Notice(ui.Bad, run+" has stopped", ui.Pre(j.err.Error()), details)
}

// unfinished describes a run that this identity does not drive. The run record does not say whether its process is
// alive.
func unfinished(r *web.Request, j balance.RunRecord) g.Node {
	if slices.Contains(j.Owners, balance.Controller) {
		return ui.Notice(ui.Info, "The controller is balancing the cluster", h.P(g.Text("It removes its throttles itself.")))
	}
	resume, query := rebalancePath, url.Values{}
	for _, id := range j.Leaving {
		query.Add("broker", ui.ID(id))
		resume = decommissionPath + "?" + query.Encode()
	}
	return ui.Notice(ui.Warn, describeRun(j.Leaving)+" is unfinished",
		h.P(g.Text("A command or another console session may be driving it. If that process was killed, "+
			"the throttles stay until the run is resumed or cancelled.")),
		offerMoves(r, ui.Row(ui.ButtonLink(ui.Plain, "Resume here", resume), cancelButton(r))))
}

func planCancel(r *web.Request) (*web.Change, error) {
	runRecord, err := move.ReadRunRecord(r.Ctx, r.Client)
	if err != nil {
		return nil, web.Needs(err, moveRights)
	}
	own := jobsOf(r).running()
	if runRecord.Empty() && own == nil {
		return nil, web.NotFound("No rebalance or decommission is unfinished.")
	}
	warnings, err := move.ReviewCancelRun(r.Ctx, r.Client)
	if err != nil {
		return nil, web.Needs(err, moveRights)
	}
	change := &web.Change{
		Title: "Cancel the replica moves", Action: "Cancel the run", Back: movesPath, Command: r.Command("rebalance", "--cancel"),
		Preview: ui.Notice(ui.Info, describeRun(runRecord.Leaving)+" is cancelled",
			g.Text("Moves in progress are reverted and finished ones stay. The run's throttles and cordons are removed.")),
		Run: func(r *web.Request) (web.Result, error) {
			if own != nil {
				return cancelOwn(r, own)
			}
			return cancelOther(r, runRecord)
		},
	}
	change.ShowWarnings(warnings, "cancel")
	return change, nil
}

func cancelOwn(r *web.Request, j *job) (web.Result, error) {
	j.cancel()
	select {
	case <-j.done:
	case <-r.Ctx.Done():
		return web.Result{Text: "The cancellation has begun and is still reverting moves."}, nil
	}
	runRecord, err := move.ReadRunRecord(r.Ctx, r.Client)
	switch {
	case !j.cancelled:
		return web.Result{}, errors.New("the run had already ended")
	case err == nil && !runRecord.Empty():
		err = errors.New("the run has stopped, but is not cleaned up:\n" + j.text())
	}
	return web.Result{Text: "The run was cancelled.", Details: ui.Pre(j.text())}, err
}

func cancelOther(r *web.Request, previewed balance.RunRecord) (web.Result, error) {
	c, err := r.Identity.Open()
	if err != nil {
		return web.Result{}, err
	}
	defer c.Close()
	runRecord, err := move.ReadRunRecord(r.Ctx, c)
	if err == nil && !slices.Equal(runRecord.Owners, previewed.Owners) {
		err = errors.New("the previewed run has ended or was taken over, so nothing was cancelled")
	}
	var log messages
	if err == nil {
		err = move.CancelRun(r.Ctx, c, r.Identity.CommandOptions().Flags(), move.Observer{Notify: log.add})
	}
	return web.Result{Text: "The run was cancelled.", Details: ui.Pre(log.text())}, web.Needs(err, moveRights)
}
