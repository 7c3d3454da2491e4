package brokers

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/move"
	"weir/internal/ops/cli"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const listRights = "DESCRIBE on the cluster"

// stallWatch remembers the progress that an identity's pages have seen.
type stallWatch struct {
	mu sync.Mutex
	move.Watch
}

func loadRunning(r *web.Request) (move.Listing, error) {
	watch := web.State(r.Identity, func() *stallWatch { return &stallWatch{} })
	load := func(ctx context.Context, c *client.Client) (move.Listing, error) {
		ctx, cancel := context.WithTimeout(ctx, 2*brokerTimeout)
		defer cancel()
		l, err := move.List(ctx, c)
		watch.mu.Lock()
		defer watch.mu.Unlock()
		watch.Check(time.Now(), l.Moves)
		return l, err
	}
	l, err := web.Cached(r, "brokers.running", time.Second/2, load)
	return l, web.Needs(err, listRights)
}

// identifyMove returns a key that is unique among the running moves.
func identifyMove(m move.Running) string {
	if m.BetweenDisks() {
		return m.Partition.String() + "@" + ui.ID(m.Broker)
	}
	return m.Partition.String()
}

func isSameMove(a, b move.Running) bool {
	return identifyMove(a) == identifyMove(b) && slices.Equal(a.To, b.To) && a.ToDir == b.ToDir &&
		a.StartedBy == b.StartedBy
}

func renderRunning(r *web.Request, moves []move.Running) g.Node {
	table := newRunningTable()
	table.URL, table.RowID, table.Search = r.URL, identifyMove, identifyMove
	table.Columns = append(table.Columns, ui.Column[move.Running]{Cell: func(m move.Running) g.Node {
		cancel := ui.PostButton(ui.Small, "Cancel", ui.URL(cancelMovePath, "move", identifyMove(m)))
		return g.If(!m.InRun(), offerMoves(r, cancel)) // a run is cancelled as a whole, above the list
	}})
	actions := g.Group{ui.ButtonLink(ui.Small, "Change the throttle", throttlePath)}
	if len(moves) > 1 {
		actions = append(actions, ui.PostButton(ui.Small, "Cancel all", ui.URL(cancelMovePath, "all", "1")))
	}
	return ui.CardWith("Moves in progress", offerMoves(r, actions), table.Render(moves))
}

func newRunningTable() ui.Table[move.Running] {
	return ui.Table[move.Running]{Noun: "moves", Columns: []ui.Column[move.Running]{
		{Title: "Partition", Cell: func(m move.Running) g.Node {
			return ui.NameLink(web.PartitionURL(m.Topic, m.Partition.Partition), m.Partition.String())
		}},
		{Title: "Brokers", Wide: true, Cell: renderRoute},
		{Title: "Copied", Wide: true, Cell: renderCopied},
		{Title: "Throttle", Numeric: true, Cell: func(m move.Running) g.Node { return ui.Text(describeRate(m.Rate)) }},
		{Title: "Started by", Cell: func(m move.Running) g.Node { return ui.Text(describeStarter(m)) }},
	}}
}

func renderPreviewed(moves []move.Running) g.Node {
	return g.Group{newRunningTable().Render(moves[:min(len(moves), maxListedMoves)]), renderRest(len(moves))}
}

func describeStarter(m move.Running) string {
	switch {
	case m.InRun():
		return m.StartedBy
	case m.StartedBy == "":
		return "another tool"
	}
	return "weir move or a console" // they leave the same record
}

func describeRate(rate int64) string {
	switch {
	case rate < 0:
		return "unknown"
	case rate == 0:
		return "none"
	}
	return ui.Size(rate) + "/s"
}

func renderRoute(m move.Running) g.Node {
	if m.BetweenDisks() {
		return renderDisks(m.Broker, cmp.Or(m.FromDir, "unknown"), m.ToDir)
	}
	return renderReplicas(m.From, m.To, m.Adding, m.Removing)
}

func renderReplicas(from, to, joining, leaving []int32) g.Node {
	return ui.Row(ui.Text(cli.Join(from, ", ")+" → "+cli.Join(to, ", ")),
		g.If(len(joining) > 0, ui.Badge(ui.Info, "Joining: "+cli.NameBrokers(joining))),
		g.If(len(leaving) > 0, ui.Badge(ui.Neutral, "Leaving: "+cli.NameBrokers(leaving))))
}

func renderDisks(broker int32, from, to string) g.Node {
	return h.Span(h.Class("wrap"), ui.Textf("%s: %s → %s", brokerTitle(broker), from, to))
}

func renderCopied(m move.Running) g.Node {
	copied := ui.Muted("unknown")
	if m.Total >= 0 {
		copied = ui.Meter(float64(m.Copied), float64(m.Total), ui.Info, ui.Size(m.Copied)+" of "+ui.Size(m.Total))
	}
	problem := h.Span(h.Class("wrap"), ui.Badge(ui.Warn, "Waiting"), ui.Text(" "+ui.Capitalize(m.Problem)))
	return ui.Row(h.Span(h.Class("nowrap"), copied), g.If(m.Problem != "", problem))
}

func planCancelMoves(r *web.Request) (*web.Change, error) {
	listing, err := move.List(r.Ctx, r.Client)
	if err != nil {
		return nil, web.Needs(err, listRights)
	}
	moves := listing.Moves
	cancelsAll := r.Value("all") != ""
	if !cancelsAll {
		moves = slices.DeleteFunc(moves, func(m move.Running) bool { return identifyMove(m) != r.Value("move") })
	}
	if len(moves) == 0 {
		return nil, web.NotFound("There is no such move. It may have ended.")
	}
	warnings, err := move.ReviewCancel(r.Ctx, r.Client, moves)
	if err != nil {
		return nil, web.Needs(err, "DESCRIBE on the moving topics")
	}
	change := &web.Change{Action: "Stop and revert", Back: movesPath}
	if cancelsAll {
		change.Title = "Cancel all moves"
		change.Command = r.Command("move", "cancel", "--all")
	} else {
		name := moves[0].Partition.String()
		change.Title = "Cancel the move of " + name
		change.Command = formatCommand(r, "cancel", name)
	}
	change.Preview = g.Group{
		h.P(g.Text("The replicas stay where they were, and the unfinished copies are deleted.")),
		renderPreviewed(moves),
	}
	change.ShowWarnings(warnings, "cancel")
	var own *job
	if slices.ContainsFunc(moves, move.Running.InRun) {
		own = jobsOf(r).running()
	}
	change.Run = func(r *web.Request) (web.Result, error) {
		result := web.Result{Text: "The move was cancelled."}
		if len(moves) > 1 {
			result.Text = "The moves were cancelled."
		}
		rest := moves
		if own != nil { // it would take a cancellation from outside for another process
			ended, err := cancelOwn(r, own)
			rest = slices.DeleteFunc(slices.Clone(moves), move.Running.InRun)
			if err != nil || len(rest) == 0 {
				return ended, err
			}
		}
		return result, useMover(r, func(c *client.Client) error { return cancelMoves(r, c, rest) })
	}
	return change, nil
}

// cancelMoves leaves alone the moves that have begun since the preview.
func cancelMoves(r *web.Request, c *client.Client, previewed []move.Running) error {
	listing, err := move.List(r.Ctx, c)
	if err != nil {
		return err
	}
	reviewed := map[string]move.Running{}
	for _, m := range previewed {
		reviewed[identifyMove(m)] = m
	}
	moves := slices.DeleteFunc(listing.Moves, func(m move.Running) bool {
		return !isSameMove(m, reviewed[identifyMove(m)])
	})
	if len(moves) == 0 {
		return errors.New("the previewed move has ended or was replaced, so nothing was cancelled")
	}
	began := time.Now()
	if err := move.Cancel(r.Ctx, c, moves); err != nil {
		return err
	}
	moveJobsOf(r).markCancelled(moves, began)
	return nil
}
