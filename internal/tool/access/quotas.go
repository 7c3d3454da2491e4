package access

import (
	"cmp"
	"context"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin"
	"weir/internal/admin/setting"
	"weir/internal/cli"
	"weir/internal/tool/internal/short"
)

// Entity says to whom a quota applies. Its keys are user, client-id and ip, and a nil name stands for the default.
type Entity map[string]*string

// contains reports whether e has all the parts of another entity.
func (e Entity) contains(other Entity) bool {
	for kind, want := range other {
		name, ok := e[kind]
		if !ok || (name == nil) != (want == nil) || name != nil && *name != *want {
			return false
		}
	}
	return true
}

func (e Entity) cells() []any {
	cells := make([]any, 3)
	for i, kind := range []string{"user", "client-id", "ip"} {
		if name, ok := e[kind]; ok {
			cells[i] = *cmp.Or(name, new(admin.DefaultEntity))
		}
	}
	return cells
}

func (e Entity) checkKey(key string) error {
	_, isIP := e["ip"]
	switch {
	case len(e) == 0, isIP && len(e) > 1:
		return cli.Misusef("a quota applies to a --user, a --client-id, both together, or an --ip")
	case isIP && !slices.Contains(admin.IPQuotaKeys, key):
		return cli.Misusef("an IP address has the quota %s, not %.40q", cli.Join(admin.IPQuotaKeys, ", "), key)
	case !isIP && !slices.Contains(admin.ClientQuotaKeys, key):
		return cli.Misusef("users and client ids have the quotas %s, not %.40q",
			cli.Join(admin.ClientQuotaKeys, ", "), key)
	}
	return nil
}

// checkNames refuses names that brokers would store although they limit nobody.
func (e Entity) checkNames() error {
	for kind, name := range e {
		if name != nil && (*name == "*" || *name == admin.DefaultEntity) {
			return cli.Misusef("--%s takes one exact name; for all, use --default-%[1]s", kind)
		}
	}
	if name := e["user"]; name != nil {
		return checkUserName(*name)
	}
	return nil
}

// readQuotas returns the quotas whose entities have the given parts.
func readQuotas(ctx context.Context, s *short.Session, parts Entity) ([]admin.Quota, error) {
	all, err := admin.ReadQuotas(ctx, s.Client)
	all = slices.DeleteFunc(all, func(q admin.Quota) bool { return !Entity(q.Entity).contains(parts) })
	if err == nil && len(all) == 0 {
		return nil, parts.checkNames() // an odd name is fine where another tool has stored it
	}
	return all, explainRefusal(err, "DESCRIBE_CONFIGS")
}

// readLimits returns the limits of exactly one entity, by key.
func readLimits(ctx context.Context, s *short.Session, entity Entity) (map[string]float64, error) {
	all, err := readQuotas(ctx, s, entity)
	for _, q := range all {
		if len(q.Entity) == len(entity) {
			return q.Limits, nil
		}
	}
	return nil, err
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
			table.Add(append(Entity(q.Entity).cells(), key, formatLimit(limit))...)
		}
	}
	slices.SortFunc(table.Rows, func(a, b []any) int { return cmp.Compare(cli.Join(a, " "), cli.Join(b, " ")) })
	return s.Print(table)
}

type quotaChange = kmsg.AlterClientQuotasRequestEntryOp

// SetQuotas sets limits, given as KEY=VALUE. It asks before it limits everyone.
func SetQuotas(ctx context.Context, s *short.Session, entity Entity, args []string) error {
	if err := entity.checkNames(); err != nil {
		return err
	}
	var settings []string
	for _, arg := range args {
		if !strings.Contains(arg, "=") {
			return cli.Misusef("%.40q is not a limit such as producer_byte_rate=1MB; a user needs --user", arg)
		}
		settings = append(settings, strings.TrimSuffix(arg, "/s"))
	}
	edits, err := setting.ParseEdits(settings)
	if err != nil {
		return err
	}
	var changes []quotaChange
	for _, edit := range edits {
		if err := entity.checkKey(edit.Key); err != nil {
			return err
		}
		limit, err := strconv.ParseFloat(*edit.Value, 64)
		if err != nil || math.IsNaN(limit) || math.IsInf(limit, 0) || limit <= 0 {
			return cli.Misusef("%s takes a number above 0, not %.40q; weir quota unset lifts it", edit.Key, *edit.Value)
		}
		changes = append(changes, quotaChange{Key: edit.Key, Value: limit})
	}
	return alterQuotas(ctx, s, entity, changes, admin.JudgeQuota(entity))
}

// UnsetQuotas removes limits.
func UnsetQuotas(ctx context.Context, s *short.Session, entity Entity, keys []string) error {
	var changes []quotaChange
	for _, key := range short.Unique(keys) {
		if err := entity.checkKey(key); err != nil {
			return err
		}
		changes = append(changes, quotaChange{Key: key, Remove: true})
	}
	return alterQuotas(ctx, s, entity, changes, nil)
}

func alterQuotas(
	ctx context.Context, s *short.Session, entity Entity, changes []quotaChange, risks []admin.Risk,
) error {
	request := admin.NewQuotaEntry(entity)
	request.Ops = changes
	if err := admin.AlterQuotas(ctx, s.Client, request, true); err != nil {
		return explainRefusal(err, "ALTER_CONFIGS")
	}
	old, err := readLimits(ctx, s, entity)
	if err != nil {
		return err
	}
	table := cli.Table{Columns: []string{"user", "clientId", "ip", "quota", "old", "new"}}
	changed := 0
	for _, c := range changes {
		var before, after any
		if limit, ok := old[c.Key]; ok {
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
		table.Add(append(entity.cells(), c.Key, before, after)...)
	}
	if err := s.Print(table); err != nil {
		return err
	}
	if err := s.ConfirmRisks(ctx, risks, "change the quotas"); err != nil {
		return err
	}
	if err := admin.AlterQuotas(ctx, s.Client, request, false); err != nil {
		return explainRefusal(err, "ALTER_CONFIGS")
	}
	short.Await(ctx, func() bool {
		now, err := readLimits(ctx, s, entity)
		return err != nil || !slices.ContainsFunc(changes, func(c quotaChange) bool { return now[c.Key] != c.Value })
	})
	s.Reportf("Changed %s.", short.Count(changed, "quota"))
	return nil
}
