package security

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// entityParts are what a quota can apply to, with the flags of weir configs for a name and for the default.
var entityParts = []struct{ kind, label, flag, defaultFlag string }{
	{"user", "User", "--user", "--user-defaults"},
	{"client-id", "Client id", "--client", "--client-defaults"},
	{"ip", "IP address", "--ip", "--ip-defaults"},
}

// quota is one limit of one entity.
type quota struct {
	entity map[string]*string // by type; nil stands for the default
	key    string
	value  float64
}

func (q quota) text() string {
	var words []string
	for _, part := range entityParts {
		if name, ok := q.entity[part.kind]; ok {
			words = append(words, *cmp.Or(name, new("default")))
		}
	}
	return strings.Join(append(words, q.key), " ")
}

func loadQuotas(r *web.Request) ([]quota, error) {
	stored, err := admin.ReadQuotas(r.Ctx, r.Client)
	if err != nil {
		return nil, err
	}
	var all []quota
	for _, q := range stored {
		for key, value := range q.Limits {
			all = append(all, quota{entity: q.Entity, key: key, value: value})
		}
	}
	slices.SortFunc(all, ui.By(quota.text))
	return all, nil
}

func quotaTable(r *web.Request) (g.Node, error) {
	all, err := loadQuotas(r)
	if err != nil {
		return nil, err
	}
	return ui.Table[quota]{
		URL: r.URL, Noun: "quotas", Search: quota.text, Empty: ui.Empty("No quotas", "No user, client or address has a rate limit."),
		Columns: []ui.Column[quota]{
			entityColumn("User", "user"), entityColumn("Client id", "client-id"), entityColumn("IP address", "ip"),
			nameColumn("Quota", func(q quota) string { return q.key }),
			{Title: "Limit", Cell: limitCell, Numeric: true, Compare: ui.By(func(q quota) float64 { return q.value })},
			actionsColumn(r, kmsg.ACLOperationAlterConfigs, "Edit",
				func(q quota) (string, string) { return q.url(setQuotaPath), q.url(deleteQuotaPath) }),
		},
	}.Render(all), nil
}

func entityColumn(title, kind string) ui.Column[quota] {
	return ui.Column[quota]{Title: title, Cell: func(q quota) g.Node {
		if name, ok := q.entity[kind]; ok {
			return entityName(name)
		}
		return ui.None()
	}}
}

func entityName(name *string) g.Node {
	if name == nil {
		return ui.Badge(ui.Neutral, "default")
	}
	return ui.Name(*name)
}

func limitCell(q quota) g.Node {
	text := ui.Text(admin.FormatLimit(q.key, q.value))
	if strings.HasSuffix(q.key, "_byte_rate") {
		return h.Span(ui.Tooltip(q.plainValue()+" bytes per second"), text)
	}
	return text
}
