package groups

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const maxPreviewRows = 500

func planReset(r *web.Request) (*web.Change, error) {
	w, err := watchGroup(r, r.Value("id"))
	if err != nil {
		return nil, err
	}
	move, err := parseMove(r, w.Status)
	if err != nil {
		return nil, err
	}
	plan, err := group.PlanReset(r.Ctx, r.Client, w.Listed, move, changeTimeout)
	if err != nil {
		return nil, web.Needs(err, "DESCRIBE on group %s and on the chosen topics", w.ID)
	}
	if err := plan.CheckRights(r.Ctx, r.Client); err != nil {
		return nil, err
	}
	if w.isCommitting {
		plan.Warnf(admin.RiskGroupInUse, "A consumer that is no member is committing offsets for this group. "+
			"It will not notice the reset, and its next commit overwrites it. Stop it first.")
	}
	change := &web.Change{
		Title: "Reset the offsets of group " + w.ID, Action: "Reset offsets", Confirm: confirmation(w.ID),
		Back: link(groupPath, w.ID), Command: formatReset(r, move, plan),
		Preview: g.Group{
			ui.Stats(
				ui.Stat{Label: "Partitions", Value: ui.Number(len(plan.After))},
				ui.Stat{Label: "Records read again", Value: ui.Number(plan.Repeated), Note: "at most"},
				ui.Stat{Label: "Records skipped", Value: ui.Number(plan.Skipped), Note: "at most"},
			),
			renderOffsets(plan),
			h.P(ui.Muted("Exactly these offsets are stored. The command works them out again when it runs.")),
		},
		Run: func(r *web.Request) (web.Result, error) {
			err := plan.Run(r.Ctx, r.Client)
			if errors.Is(err, kerr.GroupAuthorizationFailed) {
				err = web.Needs(err, "READ on group %s", w.ID)
			}
			text := "The offsets of " + ui.Count(len(plan.After), "partition") + " were reset."
			return web.Result{Text: text, Details: renderOffsets(plan)}, err
		},
	}
	change.ShowPreview(plan.Preview, change.Confirm)
	return change, nil
}

// formatReset returns the command of the group's tool, whose flags name the form's choices.
func formatReset(r *web.Request, move group.Move, plan *group.Reset) string {
	if plan.IsRunning {
		return formatSeek(r, move, plan)
	}
	args, flag := append([]string{"--reset-offsets"}, web.Flag("--group", plan.ID)...), "--topic"
	if plan.Kind() == group.StreamsKind {
		flag = "--input-topic"
	}
	for _, t := range move.Topics {
		args = append(args, flag, t)
	}
	args = append(args, "--"+r.Value("to"))
	if n := cmp.Or(move.Offset, move.Shift); n != nil {
		args = append(args, ui.ID(*n))
	} else if !plan.Time.IsZero() {
		args = append(args, plan.Time.UTC().Format("2006-01-02T15:04:05.000"))
	}
	return r.Command(tool(plan.Listed), append(args, "--execute")...)
}

// formatSeek returns the command for a running group, which Kafka's tool would refuse.
func formatSeek(r *web.Request, move group.Move, plan *group.Reset) string {
	var args []string
	for _, t := range move.Topics {
		args = append(args, "--topic="+t)
	}
	switch {
	case move.Offset != nil:
		args = append(args, "--offset="+ui.ID(*move.Offset), "--", plan.ID)
	case move.Shift != nil:
		args = append(args, "--shift="+ui.ID(*move.Shift), "--", plan.ID)
	case !plan.Time.IsZero():
		args = append(args, "--", plan.ID, plan.Time.UTC().Format(time.RFC3339Nano))
	default:
		args = append(args, "--", plan.ID, move.To)
	}
	return r.Command("group seek", args...)
}

func renderOffsets(c *group.Reset) g.Node {
	ps := group.Sorted(c.After)
	table := ui.Table[client.Partition]{Noun: "offsets", Columns: []ui.Column[client.Partition]{
		{Title: "Topic", Cell: func(p client.Partition) g.Node { return ui.Name(p.Topic) }},
		{Title: "Partition", Numeric: true, Cell: func(p client.Partition) g.Node { return ui.Text(ui.ID(p.Partition)) }},
		{Title: "Old offset", Numeric: true, Cell: func(p client.Partition) g.Node { return number(c.Before[p]) }},
		{Title: "New offset", Numeric: true, Cell: func(p client.Partition) g.Node {
			return h.Strong(number(c.After[p]))
		}},
		{Title: "Change", Numeric: true, Cell: func(p client.Partition) g.Node {
			switch distance := c.After[p] - c.Before[p]; {
			case c.Before[p] < 0:
				return ui.Muted("new")
			case distance == 0:
				return ui.Muted("none")
			case distance > 0:
				return ui.Text("+" + ui.Number(distance))
			default:
				return ui.Text("−" + ui.Number(-distance))
			}
		}},
	}}
	if len(ps) <= maxPreviewRows {
		return table.Render(ps)
	}
	rest := ps[maxPreviewRows:]
	var lines []byte // as text, which a browser lays out quickly
	for _, p := range rest {
		lines = fmt.Appendf(lines, "%s  %d → %d\n", p, c.Before[p], c.After[p])
	}
	return g.Group{table.Render(ps[:maxPreviewRows]), ui.Details(ui.Text(ui.Count(len(rest), "more partition")), ui.Pre(string(lines)))}
}
