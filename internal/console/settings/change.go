package settings

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/cli/amount"
	"weir/internal/console/ui"
	"weir/internal/console/web"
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
	field := ui.Field{Label: "New value", Name: "value", Value: Value(e)}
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

// Parse returns a value as brokers expect it, without a unit.
func Parse(key, text string) (string, error) {
	// The tools' flags cannot carry these. No valid value of a topic has them.
	if strings.ContainsFunc(text, func(c rune) bool { return c < ' ' || c > '~' || strings.ContainsRune(`[]='"`, c) }) {
		return "", web.Invalid("A value cannot contain brackets, quotes, equals signs, control characters or characters outside ASCII.")
	}
	value, err := amount.Setting(key, text)
	if err != nil {
		return "", web.Invalid("%v.", err)
	}
	return value, nil
}

// Plan returns the change that a request asks for, and the new value, which is nil for a reset. The change is stored in
// target: the owner, or for a broker also the cluster's defaults, whose name is "".
func (o Owner) Plan(r *web.Request, e Entry, target client.Resource) (*web.Change, *string, error) {
	edit, after, action := client.Unset(e.Name), o.renderDefault(e), "Reset"
	if r.Value("reset") == "" {
		value, err := Parse(e.Name, strings.TrimSpace(r.Value("value")))
		if err != nil {
			return nil, nil, err
		}
		edit, after, action = client.Set(e.Name, value), Render(e.Name, &value), "Set"
	}
	if err := o.explainRefusal(r.Client.CheckAlter(r.Ctx, target, edit)); err != nil {
		return nil, nil, err
	}
	name, label := o.Name, o.Name
	if target != o.Resource {
		name, label = "all brokers", "all brokers"
	} else if !o.isTopic() {
		label = "broker " + o.Name
	}
	ignored := o.ignoredByWeir(e)
	change := &web.Change{
		Title: action + " " + e.Name + " of " + label, Action: action + " " + e.Name, Back: o.ListURL, Command: command(r, target, edit),
		Preview: g.Group{
			ui.Facts(ui.Fact{Label: "Now", Value: renderEntry(e)}, ui.Fact{Label: "Afterwards", Value: after}),
			g.If(ignored != "", ui.Notice(ui.Info, ignored)),
		},
		Run: func(r *web.Request) (web.Result, error) {
			// The preview judged the risk by the old value.
			if now, err := o.Find(r, e.Name); err != nil || Value(now) != Value(e) {
				return web.Result{}, cmp.Or(err, fmt.Errorf("%s has become %q since the preview, so nothing was changed", e.Name, Value(now)))
			}
			return web.Result{Text: e.Name + " was " + strings.ToLower(action) + "."}, o.explainRefusal(r.Client.Alter(r.Ctx, target, edit))
		},
	}
	change.ShowRisks(o.judge(e, target, edit.Value), name)
	return change, edit.Value, nil
}

// judge returns the risks of a change. A broker's key has those of the topics' key whose default it is.
func (o Owner) judge(e Entry, target client.Resource, value *string) []admin.Risk {
	if o.isTopic() {
		return admin.JudgeSetting(e.Name, Value(e), value)
	}
	old := Value(e)
	if target != o.Resource && e.Source != kmsg.ConfigSourceDynamicDefaultBrokerConfig {
		old = "" // the other brokers may have other values
	}
	risks := admin.JudgeSetting(e.Name, old, value)
	for i := range risks {
		if risks[i].Kind == admin.RiskDeletesRecords {
			risks[i].Text += " This applies to every topic that does not set " + admin.TopicKey(e.Name) + " itself."
		}
	}
	return risks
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
	case *edit.Value == "" || strings.Contains(*edit.Value, ","): // always quoted, because shells expand brackets
		return line + " --add-config '" + edit.Name + "=[" + *edit.Value + "]'"
	}
	return line + " --add-config " + web.Quote(edit.Name+"="+*edit.Value)
}

func (o Owner) explainRefusal(err error) error {
	if errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.InvalidRequest) {
		return web.Invalid("%v", err)
	}
	return web.Needs(err, "%s", o.right(kmsg.ACLOperationAlterConfigs))
}
