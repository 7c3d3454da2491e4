package liverestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/internal/common/security/acl"
	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

func (s *session) previewSettings(ctx context.Context) error {
	p := s.point
	s.Printf("Afterwards the cluster gets %s, %s and %s. The values that it has stay.\n",
		cli.Count(len(p.Settings), "setting"), cli.Count(len(p.Quotas), "quota"), cli.Count(len(p.ACLs), "ACL"))
	var users []string
	for _, u := range p.Users {
		users = append(users, strconv.Quote(u.Name))
	}
	if len(users) > 0 {
		s.Warnf("a running cluster cannot take stored passwords. Create these users again, "+
			"or restore offline with -c: %s.", strings.Join(short.Unique(users), ", "))
	}
	if len(p.ACLs) == 0 {
		return nil
	}
	_, err := admin.AllACLs(ctx, s.client)
	if errors.Is(err, kerr.SecurityDisabled) {
		s.Warnf("this cluster has no authorizer, so the ACLs are left out, and every client has all rights.")
		p.ACLs = nil
		return nil
	}
	return err
}

// changeEach makes changes that do not rely on each other, many at once. It keeps an error for the end if repeating
// the command would not help, and begins no change after any other.
func changeEach[T any](s *session, items []T, describe func(T) string, change func(T) error) (made []T, _ error) {
	refusals, err := admin.CallEach(items, func(item T) (error, error) {
		err := change(item)
		if err != nil && (!isRefusal(err) || client.IsUnauthorized(err)) {
			return nil, fmt.Errorf("%s: %w", describe(item), err)
		}
		return err, nil
	})
	for i, refusal := range refusals {
		if refusal == nil {
			made = append(made, items[i])
		} else {
			s.refused = append(s.refused, fmt.Errorf("%s: %w", describe(items[i]), refusal))
		}
	}
	return made, err
}

// restoreSettings adds last what could refuse the rest: protections after other settings, and ACLs after everything.
func (s *session) restoreSettings(ctx context.Context) error {
	var settings, protections []backup.Setting
	for _, setting := range s.point.Settings {
		if policy.IsKey(setting.Key) {
			protections = append(protections, setting)
		} else {
			settings = append(settings, setting)
		}
	}
	for _, some := range [][]backup.Setting{settings, protections} {
		if err := s.addSettings(ctx, some); err != nil {
			return err
		}
	}
	describe := func(quota backup.Quota) string { return "the quota of " + formatEntity(quota) }
	_, err := changeEach(s, s.point.Quotas, describe, func(quota backup.Quota) error { return s.addQuota(ctx, quota) })
	if err != nil {
		return err
	}
	return s.addACLs(ctx)
}

// addSettings takes the first setting of every resource at once, then the second, and so on. The settings of one
// resource keep their order, because one may limit the next. Protections do not.
func (s *session) addSettings(ctx context.Context, settings []backup.Setting) error {
	type task struct {
		backup.Setting
		kept *string // another value that the cluster has
	}
	var rounds [][]*task
	earlier := map[client.Resource]int{}
	for _, setting := range settings {
		round := earlier[locateSetting(setting)]
		if !policy.IsKey(setting.Key) {
			earlier[locateSetting(setting)]++
		}
		if round == len(rounds) {
			rounds = append(rounds, nil)
		}
		rounds[round] = append(rounds[round], &task{Setting: setting})
	}
	describe := func(t *task) string {
		return fmt.Sprintf("the setting %q of %q", t.Key, cmp.Or(t.Resource, "the cluster"))
	}
	for _, round := range rounds {
		_, err := changeEach(s, round, describe, func(t *task) (err error) {
			t.kept, err = s.addSetting(ctx, t.Setting)
			return err
		})
		for _, t := range round {
			if t.kept != nil {
				s.Printf("The setting %q of %q stays %q; the point has %q.\n",
					t.Key, cmp.Or(t.Resource, "the cluster"), *t.kept, t.Value)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func locateSetting(setting backup.Setting) client.Resource {
	return client.Resource{Type: kmsg.ConfigResourceType(setting.ResourceType), Name: setting.Resource}
}

// addSetting leaves a setting alone that the cluster has, and returns its value if that is another.
func (s *session) addSetting(ctx context.Context, setting backup.Setting) (kept *string, _ error) {
	resource := locateSetting(setting)
	described, err := s.client.Configs(ctx, false, resource)
	if err != nil {
		return nil, err
	}
	ownSource := map[kmsg.ConfigResourceType]kmsg.ConfigSource{
		kmsg.ConfigResourceTypeBroker:        kmsg.ConfigSourceDynamicDefaultBrokerConfig,
		kmsg.ConfigResourceTypeClientMetrics: kmsg.ConfigSourceClientMetricsConfig,
		kmsg.ConfigResourceTypeGroupConfig:   kmsg.ConfigSourceGroupConfig,
	}[resource.Type]
	for _, existing := range described[0].Configs {
		if existing.Name != setting.Key || existing.Source != ownSource {
			continue
		}
		if existing.Value != nil && *existing.Value != setting.Value {
			return existing.Value, nil
		}
		return nil, nil
	}
	return nil, s.client.Alter(ctx, resource, client.Set(setting.Key, setting.Value))
}

func formatEntity(quota backup.Quota) string {
	var parts []string
	for kind, name := range quota.Entity {
		parts = append(parts, strconv.Quote(kind+"="+*cmp.Or(name, new(admin.DefaultEntity))))
	}
	slices.Sort(parts)
	return cli.Some(parts)
}

func (s *session) addQuota(ctx context.Context, quota backup.Quota) error {
	filter := &kmsg.DescribeClientQuotasRequest{Strict: true}
	entry := admin.NewQuotaEntry(quota.Entity)
	for kind, name := range quota.Entity {
		component := kmsg.DescribeClientQuotasRequestComponent{EntityType: kind, Match: name}
		if name == nil {
			component.MatchType = kmsg.QuotasMatchTypeDefault
		}
		filter.Components = append(filter.Components, component)
	}
	found, err := admin.Quotas(ctx, s.client, filter)
	if err != nil {
		return err
	}
	existing := map[string]bool{}
	for _, e := range found {
		for _, value := range e.Values {
			existing[value.Key] = true
		}
	}
	for key, value := range quota.Values {
		if !existing[key] {
			entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: key, Value: value})
		}
	}
	if len(entry.Ops) == 0 {
		return nil
	}
	return admin.AlterQuotas(ctx, s.client, entry, false)
}

// addACLs grants nothing until all denials are stored. An ACL that exists already stays as it is.
func (s *session) addACLs(ctx context.Context) error {
	var denials, grants []acl.Entry
	for _, entry := range s.listOldACLs() {
		if entry.Permission == kmsg.ACLPermissionTypeDeny {
			denials = append(denials, entry)
		} else {
			grants = append(grants, entry)
		}
	}
	if err := s.createACLs(ctx, denials); err != nil {
		return err
	}
	return s.createACLs(ctx, grants)
}

func (s *session) createACLs(ctx context.Context, entries []acl.Entry) error {
	const perRequest = 5000
	for some := range slices.Chunk(entries, perRequest) {
		refusals, err := admin.CreateACLs(ctx, s.client, some)
		if err != nil {
			return err
		}
		for i, refusal := range refusals {
			if refusal != nil {
				return fmt.Errorf("the ACL of %q on %q: %w", some[i].Principal, some[i].ResourceName, refusal)
			}
		}
	}
	return nil
}

// restoreProtections protects the topics that were protected in the point.
func (s *session) restoreProtections(ctx context.Context) error {
	names := s.plan.ListProtected()
	if len(names) == 0 {
		return nil
	}
	current, err := admin.ReadPolicy(ctx, s.client)
	if err != nil {
		return err
	}
	names = slices.DeleteFunc(names, current.Protects)
	if len(names) == 0 {
		return nil
	}
	var protections []policy.Protection
	for _, name := range names {
		protections = append(protections, policy.Protection{Name: name})
	}
	err = admin.AddProtections(ctx, s.client, protections, nil)
	if isRefusal(err) { // nothing else in the restore of a topic needs ALTER on the cluster
		s.refused = append(s.refused, fmt.Errorf("the protection of %s: %w", cli.Some(names), err))
		return nil
	}
	if err == nil {
		s.Printf("These topics are protected, as they were in the point: %s.\n", cli.Some(names))
	}
	return err
}
