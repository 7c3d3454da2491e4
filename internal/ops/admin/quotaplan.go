package admin

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
)

// QuotaEntity says to whom a quota applies. Its keys are user, client-id and ip, and a nil name stands for the default.
type QuotaEntity map[string]*string

func (e QuotaEntity) String() string {
	var parts []string
	for _, kind := range []string{"user", "client-id", "ip"} {
		if name, ok := e[kind]; ok {
			parts = append(parts, kind+" "+*cmp.Or(name, new(DefaultEntity)))
		}
	}
	return strings.Join(parts, " with ")
}

// Contains reports whether e has all the parts of another entity.
func (e QuotaEntity) Contains(other QuotaEntity) bool {
	for kind, want := range other {
		name, ok := e[kind]
		if !ok || (name == nil) != (want == nil) || name != nil && *name != *want {
			return false
		}
	}
	return true
}

func (e QuotaEntity) checkKey(key string) error {
	_, isIP := e["ip"]
	switch {
	case len(e) == 0, isIP && len(e) > 1:
		return cli.Misusef("a quota applies to a user, a client id, both together, or an IP address")
	case isIP && !slices.Contains(IPQuotaKeys, key):
		return cli.Misusef("an IP address has the quota %s, not %.40q", strings.Join(IPQuotaKeys, ", "), key)
	case !isIP && !slices.Contains(ClientQuotaKeys, key):
		return cli.Misusef("users and client ids have the quotas %s, not %.40q",
			strings.Join(ClientQuotaKeys, ", "), key)
	}
	return nil
}

// CheckNames refuses names that brokers would store although they limit nobody.
func (e QuotaEntity) CheckNames() error {
	for kind, name := range e {
		if name != nil && (*name == "*" || *name == DefaultEntity) {
			return cli.Misusef("a quota takes one exact name; for all, choose the default (--default-%s)", kind)
		}
	}
	if name := e["user"]; name != nil {
		return CheckUserName(*name)
	}
	return nil
}

// ReadLimits returns the limits of exactly one entity, by key.
func ReadLimits(ctx context.Context, c *client.Client, entity QuotaEntity) (map[string]float64, error) {
	all, err := ReadQuotas(ctx, c)
	for _, q := range all {
		if len(q.Entity) == len(entity) && entity.Contains(q.Entity) {
			return q.Limits, nil
		}
	}
	return nil, err
}

// FormatLimit writes a limit with its unit, and rounds a size.
func FormatLimit(key string, limit float64) string {
	exact := strconv.FormatFloat(limit, 'f', -1, 64)
	switch {
	case strings.HasSuffix(key, "_byte_rate") && limit < 1<<62:
		return cli.Size(int64(limit)) + "/s"
	case strings.HasSuffix(key, "_percentage"):
		return exact + "%"
	}
	return exact + "/s"
}

// QuotaEdit sets or removes one limit.
type QuotaEdit = kmsg.AlterClientQuotasRequestEntryOp

// ParseLimit reads a plain number, or one as FormatLimit writes it.
func ParseLimit(key, text string) (QuotaEdit, error) {
	unit := "/s"
	if strings.HasSuffix(key, "_percentage") {
		unit = "%"
	}
	number, err := amount.Setting(key, strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(text), unit)))
	if err != nil {
		return QuotaEdit{}, cli.Misuse(err.Error())
	}
	limit, err := strconv.ParseFloat(number, 64)
	if err != nil || !(limit > 0 && limit < math.MaxInt64) {
		return QuotaEdit{}, cli.Misusef("%s takes a number above 0, not %.40q; to lift a quota, remove it", key, text)
	}
	return QuotaEdit{Key: key, Value: limit}, nil
}

// QuotaPlan changes the limits of one entity.
type QuotaPlan struct {
	Old   map[string]float64
	Risks []Risk

	entry kmsg.AlterClientQuotasRequestEntry
}

// PlanQuotas checks a change, and lets the cluster check it too.
func PlanQuotas(ctx context.Context, c *client.Client, entity QuotaEntity, edits []QuotaEdit) (*QuotaPlan, error) {
	for _, edit := range edits {
		if err := entity.checkKey(edit.Key); err != nil {
			return nil, err
		}
	}
	old, err := ReadLimits(ctx, c, entity)
	if err != nil {
		return nil, err
	}
	p := &QuotaPlan{Old: old, entry: NewQuotaEntry(entity)}
	p.entry.Ops = edits
	sets := slices.ContainsFunc(edits, func(e QuotaEdit) bool { return !e.Remove })
	if sets {
		p.Risks = JudgeQuota(entity)
	}
	// What another tool has stored under an odd name can be removed.
	if err := entity.CheckNames(); err != nil && (sets || old == nil) {
		return nil, err
	}
	err = AlterQuotas(ctx, c, p.entry, true)
	if errors.Is(err, kerr.InvalidRequest) {
		return nil, cli.Misuse(err.Error())
	}
	return p, err
}

// Apply makes the change.
func (p *QuotaPlan) Apply(ctx context.Context, c *client.Client) error {
	return AlterQuotas(ctx, c, p.entry, false)
}
