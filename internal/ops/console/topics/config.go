package topics

import (
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/setting"
	"weir/internal/ops/console/settings"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

func (t *Topic) settings() settings.Owner {
	return settings.Owner{
		Resource: client.TopicResource(t.Name), Brokers: t.Live, ListURL: t.link("/topics/config"),
		EditURL: func(key string) string { return t.link("/topics/configure", "key", key) },
	}
}

// Setting returns the value of a configuration key.
func (t *Topic) Setting(r *web.Request, key string) (string, error) {
	e, err := t.settings().Find(r, key)
	return setting.Value(e), err
}

func configPage(r *web.Request) (web.Page, error) {
	t, err := Load(r.Ctx, r.Client, r.Value("name"))
	if err != nil {
		return web.Page{}, err
	}
	return t.Page(r, g.Group{renderRetention(r, t), t.settings().Table(r)}), nil
}

// renderRetention warns if records can stay much longer than retention.ms says.
func renderRetention(r *web.Request, t *Topic) g.Node {
	configs, err := r.Client.TopicConfigs(r.Ctx, client.AnyNode, []string{t.Name}, admin.RetentionKeys()...)
	values := configs[t.Name]
	if err != nil || values == nil { // the table or the form shows why settings cannot be read
		return nil
	}
	retention, expires := admin.ReadRetention(values)
	if !expires || !retention.IsMisleading() {
		return nil
	}
	return ui.Notice(ui.Info, "Records can outlast the retention", h.P(ui.Text(retention.Explain())))
}

func loadTopicEntry(r *web.Request) (*Topic, settings.Entry, error) {
	t, err := Load(r.Ctx, r.Client, r.Value("name"))
	if err != nil {
		return nil, settings.Entry{}, err
	}
	e, err := t.settings().FindEditable(r)
	return t, e, err
}

func configureForm(r *web.Request) (web.Page, error) {
	t, e, err := loadTopicEntry(r)
	if err != nil {
		return web.Page{}, err
	}
	return t.SubPage(e.Name, t.settings().Form(r, e)), nil
}

func planConfigure(r *web.Request) (*web.Change, error) {
	t, e, err := loadTopicEntry(r)
	if err != nil {
		return nil, err
	}
	change, err := t.settings().Plan(r, e, t.settings().Resource)
	if err != nil {
		return nil, err
	}
	alter := change.Run
	change.Run = func(r *web.Request) (web.Result, error) {
		if _, err := t.Reload(r.Ctx, r.Client); err != nil {
			return web.Result{}, err
		}
		return alter(r)
	}
	return change, nil
}
