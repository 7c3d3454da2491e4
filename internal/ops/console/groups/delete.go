package groups

import (
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin/group"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

func planDelete(r *web.Request) (*web.Change, error) {
	l, err := findGroup(r, r.Value("id"))
	if err != nil {
		return nil, err
	}
	plan, err := group.PlanDeletion(r.Ctx, r.Client, []group.Listed{l}, changeTimeout)
	if err != nil {
		return nil, web.Needs(err, "DESCRIBE on group %s", l.ID)
	}
	s, restart := plan.Groups[0], "auto.offset.reset"
	if l.Kind() == group.ShareKind {
		restart = "share.auto.offset.reset"
	}
	stored := 0
	for _, at := range s.Positions {
		if at.Offset >= 0 {
			stored++
		}
	}
	change := &web.Change{
		Title: "Delete group " + l.ID, Action: "Delete group", Confirm: confirmation(l.ID), Back: link(groupPath, l.ID),
		Command: r.Command(tool(l), append([]string{"--delete"}, web.Flag("--group", l.ID)...)...),
		Preview: g.Group{
			ui.Notice(ui.Warn, "The group and its offsets for "+ui.Count(stored, "partition")+" are deleted",
				h.P(g.Text("This cannot be undone. A consumer that joins later starts where "), ui.Code(restart),
					g.Text(" says, so it may skip records or read them again. No topic is deleted."))),
			ui.Facts(ui.Fact{Label: "Type", Value: ui.Name(typeLabel(l))}, ui.Fact{Label: "Topics", Value: topicsCell(s)},
				ui.Fact{Label: "Lag", Value: lagCell(s)}),
		},
		Run: func(r *web.Request) (web.Result, error) {
			if _, err := plan.Run(r.Ctx, r.Client); err != nil {
				return web.Result{}, web.Needs(err, "DELETE on group %s", l.ID)
			}
			return web.Result{Text: "The group was deleted.", Next: listPath, NextLabel: "Go to the groups"}, nil
		},
	}
	change.ShowPreview(plan.Preview, change.Confirm)
	return change, nil
}
