package security

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

var quotaKeys = slices.Concat(admin.ClientQuotaKeys, admin.IPQuotaKeys)

// url names an existing quota in the query: each part of its entity as KIND=NAME, or as KIND for the default.
func (q quota) url(path string) string {
	query := url.Values{"key": {q.key}}
	for _, kind := range slices.Sorted(maps.Keys(q.entity)) {
		if name := q.entity[kind]; name != nil {
			kind += "=" + *name
		}
		query.Add("of", kind)
	}
	return path + "?" + query.Encode()
}

// parseQuota returns the entity and key that the address or the form names.
func parseQuota(r *web.Request) (quota, error) {
	q := quota{entity: map[string]*string{}, key: r.Value("key")}
	for _, part := range entityParts {
		name, isDefault := strings.TrimSpace(r.Value(part.kind)), r.Value(part.kind+"-default") != ""
		named := name != ""
		for _, of := range r.Form["of"] {
			if kind, rest, hasName := strings.Cut(of, "="); kind == part.kind {
				name, named, isDefault = rest, hasName, !hasName
			}
		}
		switch err := checkLengths(name); {
		case err != nil:
			return q, err
		case named && isDefault:
			return q, web.Invalid("%s: enter a name or choose the default, not both.", part.label)
		case named:
			q.entity[part.kind] = &name
		case isDefault:
			q.entity[part.kind] = nil
		}
	}
	return q, nil
}

func findNamedQuota(r *web.Request) (*quota, error) {
	q, err := parseQuota(r)
	if err != nil {
		return nil, err
	}
	limits, err := admin.ReadLimits(r.Ctx, r.Client, q.entity)
	if err != nil {
		return nil, web.Needs(err, "DESCRIBE_CONFIGS on the cluster")
	}
	limit, exists := limits[q.key]
	if !exists {
		return nil, web.NotFound("The quota no longer exists.")
	}
	q.value = limit
	return &q, nil
}

func (q quota) facts(more ...ui.Fact) g.Node {
	var facts []ui.Fact
	for _, part := range entityParts {
		if name, ok := q.entity[part.kind]; ok {
			facts = append(facts, ui.Fact{Label: part.label, Value: entityName(name)})
		}
	}
	return ui.Facts(slices.Concat(facts, []ui.Fact{{Label: "Quota", Value: ui.Code(q.key)}}, more)...)
}

func (q quota) plainValue() string { return strconv.FormatFloat(q.value, 'f', -1, 64) }

func quotaForm(r *web.Request) (web.Page, error) {
	limit := ui.Field{
		Label: "Limit", Name: "value", Value: r.Value("value"), Required: true,
		Hint: "For each broker, per second. A byte rate may have a unit, such as 10MiB. request_percentage is in percent of one thread.",
	}
	if r.Form.Has("of") {
		q, err := findNamedQuota(r)
		if err != nil {
			return web.Page{}, err
		}
		limit.Value = cmp.Or(limit.Value, q.plainValue())
		return formPage("Edit quota", q.url(setQuotaPath), quotasPath, q.facts(), ui.Input(limit, h.AutoFocus())), nil
	}
	var entity g.Group
	for _, part := range entityParts {
		entity = append(entity, h.Div(ui.Input(ui.Field{Label: part.label, Name: part.kind, Value: r.Value(part.kind)}),
			ui.Checkbox("Default for all", part.kind+"-default", "1", r.Value(part.kind+"-default") != "")))
	}
	var keys []ui.Option
	for _, key := range quotaKeys {
		keys = append(keys, ui.Option{Value: key, Label: key})
	}
	return formPage("Add quota", setQuotaPath, quotasPath,
		h.P(ui.Muted("A quota applies to a user, a client id, both together, or an IP address.")), ui.Fields(entity),
		ui.Select(ui.Field{Label: "Quota", Name: "key", Value: r.Value("key")}, keys...), ui.Input(limit),
	), nil
}

func (q quota) plan(r *web.Request, edit admin.QuotaEdit) (*admin.QuotaPlan, error) {
	plan, err := admin.PlanQuotas(r.Ctx, r.Client, q.entity, []admin.QuotaEdit{edit})
	return plan, web.Needs(err, "DESCRIBE_CONFIGS and ALTER_CONFIGS on the cluster")
}

func runQuotaPlan(plan *admin.QuotaPlan, result string) func(*web.Request) (web.Result, error) {
	return func(r *web.Request) (web.Result, error) {
		return web.Result{Text: result}, web.Needs(plan.Apply(r.Ctx, r.Client), "ALTER_CONFIGS on the cluster")
	}
}

func planSetQuota(r *web.Request) (*web.Change, error) {
	q, err := parseQuota(r)
	if err != nil {
		return nil, err
	}
	edit, err := admin.ParseLimit(q.key, r.Value("value"))
	if err != nil {
		return nil, err
	}
	plan, err := q.plan(r, edit)
	if err != nil {
		return nil, err
	}
	q.value = edit.Value
	now := ui.None()
	if old, exists := plan.Old[q.key]; exists {
		now = limitCell(quota{key: q.key, value: old})
	}
	_, isIP := q.entity["ip"]
	change := &web.Change{
		Title: "Set quota " + q.text() + " to " + q.plainValue(), Action: "Set quota", Back: quotasPath,
		Command: q.command(r, "--add-config", q.key+"="+q.plainValue()),
		Preview: g.Group{
			q.facts(ui.Fact{Label: "Now", Value: now}, ui.Fact{Label: "Afterwards", Value: limitCell(q)}),
			g.If(isIP || q.key == "request_percentage", h.P(ui.Muted("If the limit applies to the console too, a low one can lock you out."))),
		},
		Run: runQuotaPlan(plan, "The quota was set."),
	}
	change.ShowRisks(plan.Risks, q.key)
	return change, nil
}

func planDeleteQuota(r *web.Request) (*web.Change, error) {
	q, err := findNamedQuota(r)
	if err != nil {
		return nil, err
	}
	plan, err := q.plan(r, admin.QuotaEdit{Key: q.key, Remove: true})
	if err != nil {
		return nil, err
	}
	return &web.Change{
		Title: "Delete quota " + q.text(), Action: "Delete quota", Back: quotasPath, Command: q.command(r, "--delete-config", q.key),
		Preview: g.Group{
			q.facts(ui.Fact{Label: "Limit", Value: limitCell(*q)}),
			h.P(ui.Muted("Afterwards a more general quota applies, if there is one.")),
		},
		Run: runQuotaPlan(plan, "The quota was deleted."),
	}, nil
}

func (q quota) command(r *web.Request, more ...string) string {
	args := []string{"--alter"}
	for _, part := range entityParts {
		switch name, ok := q.entity[part.kind]; {
		case !ok:
		case name == nil:
			args = append(args, part.defaultFlag)
		case *name == "":
			return "# No command can do this: the name is empty."
		default:
			args = append(args, web.Flag(part.flag, *name)...)
		}
	}
	return r.Command("configs", append(args, more...)...)
}
