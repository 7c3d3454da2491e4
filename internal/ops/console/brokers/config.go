package brokers

import (
	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"

	"weir/internal/common/config"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/console/settings"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

func settingsOf(id int32) settings.Owner {
	return settings.Owner{
		Resource: client.Resource{Type: kmsg.ConfigResourceTypeBroker, Name: ui.ID(id)}, Brokers: []int32{id},
		ListURL: ui.URL(configPath, "id", ui.ID(id)),
		EditURL: func(key string) string { return ui.URL(configurePath, "id", ui.ID(id), "key", key) },
	}
}

func configPage(r *web.Request) (web.Page, error) {
	s, b, err := findBroker(r)
	if err != nil {
		return web.Page{}, err
	}
	content := ui.Card("", ui.Empty("Not available", "Only the broker itself can describe its configuration."))
	if b.State == admin.Up {
		content = settingsOf(b.ID).Table(r)
	}
	return web.Page{Title: brokerTitle(b.ID), Body: g.Group{brokerHeader(r, s, b), content}}, nil
}

func loadEntry(r *web.Request) (id int32, e settings.Entry, err error) {
	_, b, err := findBroker(r)
	if err == nil {
		e, err = settingsOf(b.ID).FindEditable(r)
	}
	return b.ID, e, err
}

func configureForm(r *web.Request) (web.Page, error) {
	id, e, err := loadEntry(r)
	if err != nil {
		return web.Page{}, err
	}
	var scope g.Node
	if key, _, known := config.BaseKey(e.Name); !known || key.Update != config.PerBroker {
		scope = ui.Radios(ui.Field{Label: "Applies to", Name: "scope", Value: r.Value("scope"), Hint: "A broker's own value overrides that of all."},
			ui.Option{Label: brokerTitle(id)}, ui.Option{Value: "all", Label: "All brokers"})
	}
	return web.Page{Title: e.Name + " · " + brokerTitle(id), Body: g.Group{
		ui.PageHeader(ui.Header{Crumbs: append(crumbs(), ui.Link{Label: brokerTitle(id), URL: web.BrokerURL(id)}), Title: e.Name}),
		settingsOf(id).Form(r, e, scope),
	}}, nil
}

func planConfigure(r *web.Request) (*web.Change, error) {
	id, e, err := loadEntry(r)
	if err != nil {
		return nil, err
	}
	owner, forAll := settingsOf(id), r.Value("scope") == "all"
	if r.Value("reset") != "" {
		forAll = e.Source == kmsg.ConfigSourceDynamicDefaultBrokerConfig
	}
	target := owner.Resource
	if forAll {
		target.Name = ""
	}
	change, err := owner.Plan(r, e, target)
	if err != nil {
		return nil, err
	}
	if forAll && e.Source == kmsg.ConfigSourceDynamicBrokerConfig {
		change.Preview = g.Group{change.Preview, ui.Notice(ui.Info, brokerTitle(id)+" keeps its own value until you reset that")}
	}
	return change, nil
}
