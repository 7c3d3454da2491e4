package settings

import (
	"cmp"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/setting"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// FindEditable returns the key that a request names, if the console can change it.
func (o Owner) FindEditable(r *web.Request) (Entry, error) {
	e, err := o.Find(r, r.Value("key"))
	switch {
	case err != nil:
	case e.ReadOnly:
		err = web.Invalid("%s cannot be changed here. Set it in the configuration file, and restart the broker.", e.Name)
	case !isEditable(e):
		err = web.Invalid("Change secrets and key stores with weir configs, together with the keys that belong to them.")
	}
	return e, err
}

// Form returns the form that changes a key, with further fields.
func (o Owner) Form(r *web.Request, e Entry, more ...g.Node) g.Node {
	field := ui.Field{Label: "New value", Name: "value", Value: setting.Value(e)}
	if meaning := amount.Meaning(e.Name, field.Value); meaning != "" && meaning != "unlimited" {
		field.Value = meaning
	}
	if r.Form.Has("value") {
		field.Value = r.Value("value")
	}
	var hints []string
	for _, example := range []string{"7d", "10GiB"} {
		if plain, err := amount.Setting(e.Name, example); err == nil && plain != example {
			hints = append(hints, "A plain number, or one with a unit, such as "+example+".")
		}
	}
	if key := o.key(e.Name); key != nil && key.Valid != "" {
		hints = append(hints, "Valid values: "+key.Valid)
	}
	field.Hint = strings.Join(hints, " ")
	return ui.Card("", g.If(o.description(e) != "", h.P(ui.Text(o.description(e)))),
		ui.Facts(ui.Fact{Label: "Value", Value: renderEntry(e)}, ui.Fact{Label: "Source", Value: ui.Text(sourceName(e.Source))},
			ui.Fact{Label: "Default", Value: o.renderDefault(e)}),
		ui.Form("post", o.EditURL(e.Name), ui.Input(field, h.AutoFocus()), g.Group(more), ui.FormButtons(o.ListURL)))
}

// Plan returns the change that a request asks for. It is stored in target: the owner, or for a broker also the
// cluster's defaults, whose name is "".
func (o Owner) Plan(r *web.Request, e Entry, target client.Resource) (*web.Change, error) {
	edits, after, action := []setting.Edit{{Key: e.Name}}, o.renderDefault(e), "Reset"
	if r.Value("reset") == "" {
		var err error
		if edits, err = setting.ParseEdits([]string{e.Name + "=" + strings.TrimSpace(r.Value("value"))}); err != nil {
			return nil, err
		}
		after, action = Render(e.Name, edits[0].Value), "Set"
	}
	current, err := setting.ReadToShow(r.Ctx, r.Client, o.Resource)
	if err != nil {
		return nil, web.Needs(err, "%s", o.right(kmsg.ACLOperationDescribeConfigs))
	}
	plan, err := setting.Plan(r.Ctx, r.Client, target, o.Resource, current, edits)
	if err == nil {
		err = o.explainRefusal(plan.Check(r.Ctx, r.Client))
	}
	if err != nil {
		return nil, err
	}
	ignored := o.ignoredByWeir(e)
	change := &web.Change{
		Title: action + " " + e.Name + " of " + plan.Subject(), Action: action + " " + e.Name, Back: o.ListURL,
		Command: command(r, target, plan.Requests[0]),
		Preview: g.Group{
			ui.Facts(ui.Fact{Label: "Now", Value: renderEntry(e)}, ui.Fact{Label: "Afterwards", Value: after}),
			g.If(ignored != "", ui.Notice(ui.Info, ignored)),
		},
		Run: func(r *web.Request) (web.Result, error) {
			if err := plan.Recheck(r.Ctx, r.Client); err != nil {
				return web.Result{}, web.Needs(err, "%s", o.right(kmsg.ACLOperationDescribeConfigs))
			}
			result := web.Result{Text: e.Name + " was " + strings.ToLower(action) + "."}
			return result, o.explainRefusal(plan.Run(r.Ctx, r.Client))
		},
	}
	change.ShowPreview(plan.Preview, cmp.Or(target.Name, plan.Subject()))
	return change, nil
}

func command(r *web.Request, target client.Resource, edit kmsg.IncrementalAlterConfigsRequestResourceConfig) string {
	kind, name := "brokers", web.Flag("--entity-name", target.Name)
	if target.Type == kmsg.ConfigResourceTypeTopic {
		kind = "topics"
	} else if target.Name == "" {
		name = []string{"--entity-default"}
	}
	line := r.Command("configs", append([]string{"--alter", "--entity-type", kind}, name...)...)
	switch {
	case edit.Value == nil:
		return line + " --delete-config " + web.Quote(edit.Name)
	case strings.ContainsAny(*edit.Value, "[]="): // the flag of weir configs cannot carry these
		return formatShort(r, target, edit.Name+"="+*edit.Value)
	case *edit.Value == "" || strings.Contains(*edit.Value, ","):
		return line + " --add-config " + web.Quote(edit.Name+"=["+*edit.Value+"]")
	}
	return line + " --add-config " + web.Quote(edit.Name+"="+*edit.Value)
}

func formatShort(r *web.Request, target client.Resource, pair string) string {
	switch {
	case target.Type == kmsg.ConfigResourceTypeTopic:
		return r.Command("topic set", "--", target.Name, pair)
	case target.Name == "":
		return r.Command("cluster set", pair)
	}
	return r.Command("cluster set", "--broker", target.Name, pair)
}

func (o Owner) explainRefusal(err error) error {
	if errors.Is(err, kerr.InvalidRequest) {
		return web.Invalid("%v", err)
	}
	return web.Needs(err, "%s", o.right(kmsg.ACLOperationAlterConfigs))
}
