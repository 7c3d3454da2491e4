package security

import (
	"cmp"
	"errors"
	"maps"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/admin"
	"weir/internal/cli/amount"
	"weir/internal/console/ui"
	"weir/internal/console/web"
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
	switch _, isIP := q.entity["ip"]; {
	case len(q.entity) == 0, isIP && len(q.entity) > 1:
		return q, web.Invalid("A quota applies to a user, a client id, both together, or an IP address.")
	case isIP && !slices.Contains(admin.IPQuotaKeys, q.key):
		return q, web.Invalid("An IP address has only the quota %s.", strings.Join(admin.IPQuotaKeys, ", "))
	case !isIP && !slices.Contains(admin.ClientQuotaKeys, q.key):
		return q, web.Invalid("Users and client ids have the quotas %s.", strings.Join(admin.ClientQuotaKeys, ", "))
	}
	return q, nil
}

// find returns the quota with q's entity and key, or nil.
func (q quota) find(r *web.Request) (*quota, error) {
	all, err := loadQuotas(r)
	if i := slices.IndexFunc(all, func(other quota) bool { return other.url("") == q.url("") }); i >= 0 {
		return &all[i], nil
	}
	return nil, web.Needs(err, "DESCRIBE_CONFIGS on the cluster")
}

func findNamedQuota(r *web.Request) (*quota, error) {
	q, err := parseQuota(r)
	if err != nil {
		return nil, err
	}
	found, err := q.find(r)
	if found == nil {
		return nil, cmp.Or(err, web.NotFound("The quota no longer exists."))
	}
	return found, nil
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
		entity = append(entity, h.Div(ui.Input(ui.Field{Label: part.label, Name: part.kind, Value: r.Value(part.kind)}, h.AutoComplete("off")),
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

func parseLimit(key, text string) (float64, error) {
	text, err := amount.Setting(key, strings.TrimSpace(text))
	if err != nil {
		return 0, web.Invalid("%v", err)
	}
	value, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(value) || math.IsInf(value, 0) || value <= 0 {
		return 0, web.Invalid("The limit must be a number above 0, not %.40q.", text)
	}
	return value, nil
}

func planSetQuota(r *web.Request) (*web.Change, error) {
	q, err := parseQuota(r)
	if err != nil {
		return nil, err
	}
	if q.value, err = parseLimit(q.key, r.Value("value")); err != nil {
		return nil, err
	}
	old, err := q.find(r)
	if err := cmp.Or(err, q.alter(r, false, true)); err != nil {
		return nil, err
	}
	now := ui.None()
	if old != nil {
		now = limitCell(*old)
	}
	_, isIP := q.entity["ip"]
	change := &web.Change{
		Title: "Set quota " + q.text() + " to " + q.plainValue(), Action: "Set quota", Back: quotasPath,
		Command: q.command(r, "--add-config", q.key+"="+q.plainValue()),
		Preview: g.Group{
			q.facts(ui.Fact{Label: "Now", Value: now}, ui.Fact{Label: "Afterwards", Value: limitCell(q)}),
			g.If(isIP || q.key == "request_percentage", h.P(ui.Muted("If the limit applies to the console too, a low one can lock you out."))),
		},
		Run: func(r *web.Request) (web.Result, error) {
			return web.Result{Text: "The quota was set."}, q.alter(r, false, false)
		},
	}
	change.ShowRisks(admin.JudgeQuota(q.entity), q.key)
	return change, nil
}

func planDeleteQuota(r *web.Request) (*web.Change, error) {
	q, err := findNamedQuota(r)
	if err != nil {
		return nil, err
	}
	return &web.Change{
		Title: "Delete quota " + q.text(), Action: "Delete quota", Back: quotasPath, Command: q.command(r, "--delete-config", q.key),
		Preview: g.Group{
			q.facts(ui.Fact{Label: "Limit", Value: limitCell(*q)}),
			h.P(ui.Muted("Afterwards a more general quota applies, if there is one.")),
		},
		Run: func(r *web.Request) (web.Result, error) {
			return web.Result{Text: "The quota was deleted."}, q.alter(r, true, false)
		},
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

func (q quota) alter(r *web.Request, remove, validateOnly bool) error {
	entry := kmsg.AlterClientQuotasRequestEntry{Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: q.key, Value: q.value, Remove: remove}}}
	for kind, name := range q.entity {
		entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind, Name: name})
	}
	err := admin.AlterQuotas(r.Ctx, r.Client, entry, validateOnly)
	if errors.Is(err, kerr.InvalidRequest) {
		return web.Invalid("%v", err)
	}
	return web.Needs(err, "ALTER_CONFIGS on the cluster")
}
