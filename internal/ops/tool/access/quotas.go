package access

import (
	"cmp"
	"context"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"

	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// Entity says to whom a quota applies.
type Entity = admin.QuotaEntity

func listCells(e Entity) []any {
	cells := make([]any, 3)
	for i, kind := range []string{"user", "client-id", "ip"} {
		if name, ok := e[kind]; ok {
			cells[i] = *cmp.Or(name, new(admin.DefaultEntity))
		}
	}
	return cells
}

// readQuotas returns the quotas whose entities have the given parts.
func readQuotas(ctx context.Context, s *short.Session, parts Entity) ([]admin.Quota, error) {
	all, err := admin.ReadQuotas(ctx, s.Client)
	all = slices.DeleteFunc(all, func(q admin.Quota) bool { return !Entity(q.Entity).Contains(parts) })
	if err == nil && len(all) == 0 {
		return nil, parts.CheckNames() // an odd name is fine where another tool has stored it
	}
	return all, explainRefusal(err, "DESCRIBE_CONFIGS")
}

func formatLimit(limit float64) any {
	text := strconv.FormatFloat(limit, 'f', -1, 64)
	if math.IsInf(limit, 0) || math.IsNaN(limit) { // JSON has no such numbers
		return text
	}
	return json.Number(text)
}

// ListQuotas prints the quotas whose entities have the given parts.
func ListQuotas(ctx context.Context, s *short.Session, parts Entity) error {
	all, err := readQuotas(ctx, s, parts)
	if err != nil {
		return err
	}
	table := cli.Table{Columns: []string{"user", "clientId", "ip", "quota", "limit"}}
	for _, q := range all {
		for key, limit := range q.Limits {
			table.Add(append(listCells(q.Entity), key, formatLimit(limit))...)
		}
	}
	slices.SortFunc(table.Rows, func(a, b []any) int { return cmp.Compare(cli.Join(a, " "), cli.Join(b, " ")) })
	return s.Print(table)
}

// SetQuotas sets limits, given as KEY=VALUE. It asks before it limits everyone.
func SetQuotas(ctx context.Context, s *short.Session, entity Entity, args []string) error {
	var changes []admin.QuotaEdit
	for _, arg := range args {
		key, text, ok := strings.Cut(arg, "=")
		if !ok {
			return cli.Misusef("%.40q is not a limit such as producer_byte_rate=1MB; a user needs --user", arg)
		}
		edit, err := admin.ParseLimit(strings.TrimSpace(key), text)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(changes, func(e admin.QuotaEdit) bool { return e.Key == edit.Key }) {
			return cli.Misusef("%s is set twice", edit.Key)
		}
		changes = append(changes, edit)
	}
	return alterQuotas(ctx, s, entity, changes)
}

// UnsetQuotas removes limits.
func UnsetQuotas(ctx context.Context, s *short.Session, entity Entity, keys []string) error {
	var changes []admin.QuotaEdit
	for _, key := range short.Unique(keys) {
		changes = append(changes, admin.QuotaEdit{Key: key, Remove: true})
	}
	return alterQuotas(ctx, s, entity, changes)
}

func alterQuotas(ctx context.Context, s *short.Session, entity Entity, changes []admin.QuotaEdit) error {
	plan, err := admin.PlanQuotas(ctx, s.Client, entity, changes)
	if err != nil {
		return explainRefusal(err, "DESCRIBE_CONFIGS and ALTER_CONFIGS")
	}
	table := cli.Table{Columns: []string{"user", "clientId", "ip", "quota", "old", "new"}}
	changed := 0
	for _, c := range changes {
		var before, after any
		if limit, ok := plan.Old[c.Key]; ok {
			before = formatLimit(limit)
		} else if c.Remove {
			s.Hint("%s is not set there; weir quota list shows the quotas", c.Key)
		}
		if !c.Remove {
			after = formatLimit(c.Value)
		}
		if before != after {
			changed++
		}
		table.Add(append(listCells(entity), c.Key, before, after)...)
	}
	if err := s.Print(table); err != nil {
		return err
	}
	if err := s.ConfirmRisks(ctx, plan.Risks, "change the quotas"); err != nil {
		return err
	}
	if err := plan.Apply(ctx, s.Client); err != nil {
		return explainRefusal(err, "ALTER_CONFIGS")
	}
	admin.Await(ctx, func() bool {
		now, err := admin.ReadLimits(ctx, s.Client, entity)
		isPending := func(c admin.QuotaEdit) bool { return now[c.Key] != c.Value }
		return err != nil || !slices.ContainsFunc(changes, isPending)
	})
	s.Reportf("Changed %s.", cli.Count(changed, "quota"))
	return nil
}
