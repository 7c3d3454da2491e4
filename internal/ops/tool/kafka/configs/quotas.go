package configs

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
)

// parts are how the protocol calls who is limited.
var parts = map[string]string{"users": "user", "clients": "client-id", "ips": "ip"}

// checkQuotas refuses settings that users, clients and addresses do not have.
func (t *tool) checkQuotas() error {
	if !t.Has("alter") || !t.who[0].quota() {
		return nil
	}
	kind, known, can := "users", slices.Concat(admin.ClientQuotaKeys, admin.SCRAMMechanisms), "quota and SCRAM credential configs"
	both := len(t.who) == 2
	switch {
	case both || t.who[0].kind == "clients":
		kind, known, can = "clients", admin.ClientQuotaKeys, "quota configs"
	case t.who[0].kind == "ips":
		kind, known, can = "ips", admin.IPQuotaKeys, "connection quota configs"
	}
	var add []string
	scram := 0
	for _, s := range t.add {
		add = append(add, s.name)
	}
	for _, name := range slices.Concat(add, t.del) {
		if slices.Contains(admin.SCRAMMechanisms, name) {
			scram++
		}
	}
	unknown := func(name string) bool { return !slices.Contains(known, name) }
	addUnknown, delUnknown := filter(add, unknown), filter(t.del, unknown)
	switch {
	case kind == "ips" && addUnknown != nil, kind == "ips" && delUnknown != nil:
		return cli.Misusef("Only %s can be added for 'ips' using --bootstrap-server. Unexpected config names: %s", can, strings.Join(append(addUnknown, delUnknown...), ","))
	case addUnknown != nil:
		return cli.Misusef("Only %s can be added for '%s' using --bootstrap-server. Unexpected config names: %s", can, kind, strings.Join(addUnknown, ", "))
	case delUnknown != nil:
		return cli.Misusef("Only %s can be deleted for '%s' using --bootstrap-server. Unexpected config names: %s", can, kind, strings.Join(delUnknown, ", "))
	case scram > 0 && scram < len(add)+len(t.del):
		return cli.Misuse("Cannot alter both quota and SCRAM credential configs simultaneously for 'users' using --bootstrap-server.")
	case scram > 0 && t.who[0].name == "":
		return cli.Misuse("The use of --entity-default or --user-defaults is not allowed with User SCRAM Credentials using --bootstrap-server.")
	}
	return nil
}

// filter is nil when nothing is kept.
func filter(names []string, keep func(string) bool) []string {
	var out []string
	for _, n := range names {
		if keep(n) {
			out = append(out, n)
		}
	}
	return out
}

// limited is one user, client, both, or address, and its quotas.
type limited struct {
	entity []kmsg.DescribeClientQuotasResponseEntryEntity
	values []kmsg.DescribeClientQuotasResponseEntryValue
}

// quotas asks for the quotas of those who are meant, sorted by entity and key.
func (t *tool) quotas(ctx context.Context) ([]limited, error) {
	if err := t.notByController(); err != nil {
		return nil, err
	}
	req := kmsg.NewPtrDescribeClientQuotasRequest()
	req.Strict = true
	for _, e := range t.who {
		c := kmsg.NewDescribeClientQuotasRequestComponent()
		c.EntityType = parts[e.kind]
		switch {
		case !e.named:
			c.MatchType = kmsg.QuotasMatchTypeAny
		case e.name == "":
			c.MatchType = kmsg.QuotasMatchTypeDefault
		default:
			c.MatchType, c.Match = kmsg.QuotasMatchTypeExact, &e.name
		}
		req.Components = append(req.Components, c)
	}
	entries, err := admin.Quotas(ctx, t.Client, req)
	if err != nil {
		return nil, err
	}
	var out []limited
	for _, r := range entries {
		slices.SortFunc(r.Values, func(a, b kmsg.DescribeClientQuotasResponseEntryValue) int { return strings.Compare(a.Key, b.Key) })
		out = append(out, limited{r.Entity, r.Values})
	}
	slices.SortFunc(out, func(a, b limited) int { return slices.Compare(a.sortKey(), b.sortKey()) })
	return out, nil
}

// sortKey lists the user, client id and address of the entity. A missing part comes first, and then the default.
func (l limited) sortKey() []string {
	key := make([]string, 3)
	for _, e := range l.entity {
		i := max(slices.Index([]string{"user", "client-id", "ip"}, e.Type), 0)
		if key[i] = "="; e.Name != nil {
			key[i] += *e.Name
		}
	}
	return key
}

func (t *tool) describeQuotas(ctx context.Context) error {
	all, err := t.quotas(ctx)
	if err != nil {
		return err
	}
	for _, l := range all {
		var values []string
		for _, v := range l.values {
			values = append(values, v.Key+"="+cli.Decimal(v.Value, 64))
			t.table.Add(l.String(), v.Key, v.Value, "QUOTA", false)
		}
		if t.Output == "" {
			t.Printf("Quota configs for %s are %s\n", l, strings.Join(values, ", "))
		}
	}
	if len(t.who) == 1 && t.who[0].kind == "users" && (!t.who[0].named || t.who[0].name != "") {
		return t.describeSCRAM(ctx)
	}
	return nil
}

// String names the user first.
func (l limited) String() string {
	called := map[string]string{"user": "user-principal", "client-id": "client-id", "ip": "ip"}
	var out []string
	for _, part := range []string{"user", "client-id", "ip"} {
		for _, e := range l.entity {
			switch {
			case e.Type != part:
			case e.Name == nil:
				out = append(out, "the default "+called[part])
			default:
				out = append(out, called[part]+" '"+*e.Name+"'")
			}
		}
	}
	return strings.Join(out, ", ")
}

func (t *tool) alterQuota(ctx context.Context) error {
	if slices.ContainsFunc(admin.SCRAMMechanisms, func(m string) bool {
		return slices.Contains(t.del, m) || slices.ContainsFunc(t.add, func(s setting) bool { return s.name == m })
	}) {
		return t.alterSCRAM(ctx)
	}
	now, err := t.quotas(ctx)
	if err != nil {
		return err
	}
	entry := kmsg.NewAlterClientQuotasRequestEntry()
	for _, e := range t.who {
		part := kmsg.NewAlterClientQuotasRequestEntryEntity()
		if part.Type = parts[e.kind]; e.name != "" {
			part.Name = &e.name
		}
		entry.Entity = append(entry.Entity, part)
	}
	for _, s := range t.add {
		op := kmsg.NewAlterClientQuotasRequestEntryOp()
		op.Key = s.name
		if op.Value, err = strconv.ParseFloat(s.value, 64); err != nil {
			return cli.Misusef("Cannot parse quota configuration value for %s: %s", s.name, s.value)
		}
		entry.Ops = append(entry.Ops, op)
	}
	missing := filter(t.del, func(name string) bool {
		return len(now) == 0 || !slices.ContainsFunc(now[0].values, func(v kmsg.DescribeClientQuotasResponseEntryValue) bool { return v.Key == name })
	})
	if missing != nil {
		return cli.Misuse("Invalid config(s): " + strings.Join(missing, ","))
	}
	for _, name := range t.del {
		op := kmsg.NewAlterClientQuotasRequestEntryOp()
		op.Key, op.Remove = name, true
		entry.Ops = append(entry.Ops, op)
	}
	if err := admin.AlterQuotas(ctx, t.Client, entry, false); err != nil {
		return err
	}
	t.completed(t.who[0])
	return nil
}
