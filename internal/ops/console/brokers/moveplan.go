package brokers

import (
	"slices"
	"strconv"
	"strings"

	g "maragu.dev/gomponents"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/move"
	"weir/internal/ops/cli"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const singleMoveRights = "DESCRIBE, DESCRIBE_CONFIGS, ALTER and ALTER_CONFIGS on the cluster, " +
	"and DESCRIBE_CONFIGS and ALTER_CONFIGS on the topic"

// useMover gives the operations their own client, because they change its bootstrap servers.
func useMover(r *web.Request, use func(*client.Client) error) error {
	c, err := r.Identity.Open()
	if err != nil {
		return err
	}
	defer c.Close()
	return web.Needs(use(c), singleMoveRights)
}

func parseBrokers(texts ...string) (ids []int32, _ error) {
	for _, text := range texts {
		id, err := strconv.ParseInt(text, 10, 32)
		if err != nil || id < 0 {
			return nil, web.Invalid("%q is not a broker id.", text)
		}
		ids = append(ids, int32(id))
	}
	return slices.Compact(slices.Sorted(slices.Values(ids))), nil
}

func parseMove(r *web.Request, what subject) (req move.Request, err error) {
	req.Topic = what.topic.Name
	if what.partition != nil {
		req.Partitions = []int32{what.partition.ID}
	}
	if req.Rate, err = parseRate(r); err != nil {
		return req, err
	}
	if r.Value("target") == "disk" {
		broker, dir, _ := strings.Cut(r.Value("disk"), ":")
		if dir == "" {
			return req, web.Invalid("Choose a disk.")
		}
		req.Dir = dir
		req.From, err = parseBrokers(broker)
		return req, err
	}
	if req.From, err = parseBrokers(strings.Fields(r.Value("from"))...); err != nil {
		return req, err
	}
	if req.To, err = parseBrokers(r.Form["to"]...); err != nil {
		return req, err
	}
	if len(req.From)+len(req.To) == 0 {
		return req, web.Invalid("Choose the brokers to move to.")
	}
	if p := what.partition; p != nil && req.From == nil {
		req.To, err = orderReplicas(p.Replicas, req.To)
	}
	return req, err
}

// orderReplicas gives each new broker the place of one that leaves, so that a staying leader goes on leading.
func orderReplicas(current, chosen []int32) ([]int32, error) {
	if len(chosen) != len(current) {
		return nil, web.Invalid("Check %s, one for each replica. The topic's page can change the replication factor.",
			ui.Count(len(current), "broker"))
	}
	joining, ordered := balance.Without(chosen, current...), slices.Clone(current)
	for i, id := range current {
		if !slices.Contains(chosen, id) {
			ordered[i], joining = joining[0], joining[1:]
		}
	}
	return ordered, nil
}

// formatCommand returns a line of weir move. A name that begins with a dash would be read as a flag.
func formatCommand(r *web.Request, verb, name string, flags ...string) string {
	if strings.HasPrefix(name, "-") {
		return r.Command("move", slices.Concat([]string{verb}, flags, []string{"--", name})...)
	}
	return r.Command("move", append([]string{verb, name}, flags...)...)
}

func formatMoveCommand(r *web.Request, what subject, req move.Request) string {
	verb := "topic"
	if what.partition != nil {
		verb = "partition"
	}
	var args []string
	if req.From != nil {
		args = append(args, "--from", cli.Join(req.From, ","))
	}
	if req.To != nil {
		args = append(args, "--to", cli.Join(req.To, ","))
	}
	if req.Dir != "" {
		args = append(args, "--to-dir", req.Dir)
	}
	return formatCommand(r, verb, what.String(), append(args, "--throttle", throttleText(r))...)
}

func planMove(r *web.Request) (*web.Change, error) {
	what, err := loadSubject(r)
	if err != nil {
		return nil, err
	}
	req, err := parseMove(r, what)
	if err != nil {
		return nil, err
	}
	var plan move.Plan
	err = useMover(r, func(c *client.Client) (err error) {
		plan, err = move.Propose(r.Ctx, c, req)
		return err
	})
	if err != nil {
		return nil, err
	}
	if plan.Empty() {
		return planNothing(what.url(), formatMoveCommand(r, what, req), ui.Sentences(ui.Info, plan.Notes)), nil
	}
	change := &web.Change{
		Title: "Move " + what.String(), Action: "Start moving", Back: what.url(),
		Command: formatMoveCommand(r, what, req), Preview: previewMove(plan),
		Run: func(r *web.Request) (web.Result, error) {
			if _, err := what.topic.Reload(r.Ctx, r.Client); err != nil {
				return web.Result{}, err
			}
			result := web.Result{Text: "The move has started.", Next: movesPath, NextLabel: "Show progress"}
			return result, web.Needs(startMove(r, what.String(), plan), singleMoveRights)
		},
	}
	change.ShowWarnings(plan.Warnings, what.topic.Name)
	return change, nil
}

// planNothing previews a request that is fulfilled already, which is no mistake.
func planNothing(back, command string, reasons g.Node) *web.Change {
	return &web.Change{
		Title: "Nothing to move", Action: "Leave it as it is", Back: back, Command: command, Preview: reasons,
		Run: func(*web.Request) (web.Result, error) { return web.Result{Text: "Nothing was moved."}, nil },
	}
}

func previewMove(plan move.Plan) g.Node {
	type row struct {
		partition client.Partition
		route     g.Node
		bytes     int64
	}
	var rows []row
	for _, m := range plan.Moves {
		route := renderReplicas(m.From, m.To, balance.Without(m.To, m.From...), balance.Without(m.From, m.To...))
		rows = append(rows, row{m.ID, route, m.Copied()})
	}
	for _, m := range plan.DirMoves {
		rows = append(rows, row{m.ID, renderDisks(m.Broker, m.From, m.To), m.Bytes})
	}
	table := ui.Table[row]{Noun: "moves", Columns: []ui.Column[row]{
		{Title: "Partition", Cell: func(m row) g.Node { return ui.Name(m.partition.String()) }},
		{Title: "Brokers", Wide: true, Cell: func(m row) g.Node { return m.route }},
		{Title: "To copy", Numeric: true, Cell: func(m row) g.Node { return ui.Text(ui.Size(m.bytes)) }},
	}}
	return g.Group{
		ui.Stats(
			ui.Stat{Label: "Partitions that move", Value: ui.Number(len(rows))},
			ui.Stat{Label: "To copy", Value: ui.Size(plan.Copied())},
			ui.Stat{Label: "Throttle per broker", Value: describeRate(plan.Applies)},
		),
		ui.Sentences(ui.Info, plan.Notes),
		table.Render(rows[:min(len(rows), maxListedMoves)]), renderRest(len(rows)),
		ui.Notice(ui.Info, "The console removes the throttle when the move ends",
			g.Text("You can close the page. Signing out or stopping the console cancels the move. "+
				"For a long move, use the command.")),
	}
}
