package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/manifest"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/cli"
)

// topicsPerRequest keeps responses small, because each topic comes with all its defaults.
const topicsPerRequest = 250

var errNoAuthorizer = errors.New("the cluster has no authorizer, so it takes no ACLs; set authorizer.class.name")

// reader fills a State.
type reader struct {
	client   *client.Client
	state    manifest.State
	registry *schemas.Pool // nil unless the files have subjects

	// For an export.
	omitted                              []string // what it lacks
	hasSchemaTopic, hasCheckedVisibility bool
}

// readDeclared reads only what the files name, so that a client needs no other rights.
func (r *reader) readDeclared(ctx context.Context, spec *manifest.Spec, o Options) error {
	namesProtection := len(spec.Prefixes) > 0
	for _, t := range spec.Topics {
		namesProtection = namesProtection || t.Protected != nil
	}
	for _, part := range []struct {
		isNeeded bool
		read     func(context.Context) error
	}{
		{len(spec.Topics) > 0, func(ctx context.Context) error { return r.readDeclaredTopics(ctx, spec.Topics) }},
		{namesProtection, r.readPolicy},
		{len(spec.Users) > 0, r.readUsers},
		{len(spec.ACLs) > 0 || o.PruneACLs && len(spec.Principals) > 0, r.readACLs},
		{len(spec.Quotas) > 0, r.readQuotas},
		{len(spec.Subjects) > 0, func(ctx context.Context) error { return r.readDeclaredSubjects(ctx, spec) }},
	} {
		if !part.isNeeded {
			continue
		}
		if err := part.read(ctx); err != nil {
			return err
		}
	}
	return nil
}

// readLeftovers adds the settings and quotas that readDeclared did not need. The run does not depend on them, so a
// failure, such as a missing right, gives only a warning.
func (r *reader) readLeftovers(ctx context.Context, spec *manifest.Spec) (warnings []string) {
	hasSettings := func(name string) bool { return len(spec.Topics[name].Config) > 0 }
	unconfigured := slices.DeleteFunc(slices.Sorted(maps.Keys(r.state.Topics)), hasSettings)
	if err := r.readSettings(ctx, unconfigured, nil); err != nil {
		warnings = append(warnings, fmt.Sprintf("some topics may have settings that the files lack: %v", err))
	}
	if len(spec.Accounts) == 0 || len(spec.Quotas) > 0 {
		return warnings
	}
	if err := r.readQuotas(ctx); err != nil {
		warnings = append(warnings, fmt.Sprintf("the users may have quotas that the files lack: %v", err))
	}
	return warnings
}

// readDeclaredTopics asks by name, because a listing would make a hidden topic look missing.
func (r *reader) readDeclaredTopics(ctx context.Context, declared map[string]manifest.Topic) error {
	var topics []admin.Topic
	var configured []string
	namesReplicas := false
	for names := range slices.Chunk(slices.Sorted(maps.Keys(declared)), topicsPerRequest) {
		resp, err := r.client.Metadata(ctx, "listTopics", names...)
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			if t.Topic == nil || t.ErrorCode == kerr.UnknownTopicOrPartition.Code {
				continue
			}
			want := declared[*t.Topic]
			if err := client.Refused(t.ErrorCode, nil); err != nil {
				return locateError(want, err)
			}
			topics = append(topics, admin.NewTopic(want.Name, t))
			namesReplicas = namesReplicas || want.Replicas > 0
			if len(want.Config) > 0 {
				configured = append(configured, want.Name)
			}
		}
	}
	if err := r.readSizes(ctx, topics, namesReplicas); err != nil {
		return err
	}
	if err := r.readSettings(ctx, configured, declared); err != nil {
		return err
	}
	return r.readOtherDefaults(ctx, topics)
}

// readOtherDefaults asks the running brokers that hold a topic for the defaults that the files replace. Each may have
// its own, and the one that keeps records longest decides whether the change needs consent.
func (r *reader) readOtherDefaults(ctx context.Context, topics []admin.Topic) error {
	held := map[int32][]string{}
	for _, t := range topics {
		if len(r.state.Topics[t.Name].Inherited) == 0 {
			continue
		}
		for _, p := range t.Partitions {
			for _, broker := range p.Replicas {
				if !slices.Contains(p.Offline, broker) {
					held[broker] = append(held[broker], t.Name)
				}
			}
		}
	}
	for broker, all := range held {
		for names := range slices.Chunk(slices.Compact(all), topicsPerRequest) {
			values, err := r.client.TopicConfigs(ctx, broker, names)
			if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) { // it has no records of such a topic
				return cli.Wrap(fmt.Sprintf("reading the defaults of broker %d: ", broker), err)
			}
			for _, name := range names {
				keepSaferDefaults(r.state.Topics[name].Inherited, values[name])
			}
		}
	}
	return nil
}

func keepSaferDefaults(inherited, others map[string]string) {
	for key, value := range inherited {
		if other, known := others[key]; known && admin.DataLossRisk(key, other, &value) != "" {
			inherited[key] = other
		}
	}
}

// readSizes counts the present replicas if the client may not list the reassignments.
func (r *reader) readSizes(ctx context.Context, topics []admin.Topic, needsReplicas bool) error {
	var moves []admin.Reassignment
	if needsReplicas {
		listed, err := admin.ReadReassignments(ctx, r.client, client.Routed)
		if err != nil && !client.IsUnauthorized(err) {
			return cli.Wrap("listing the reassignments: ", err)
		}
		moves = listed
	}
	r.state.Topics = map[string]manifest.TopicState{}
	for _, t := range topics {
		r.state.Topics[t.Name] = manifest.TopicState{
			Partitions: int32(len(t.Partitions)), Replicas: int16(t.ReplicationFactor(moves...)),
			Config: map[string]string{}, Inherited: map[string]string{},
		}
	}
	return nil
}

// readSettings reads on after a refusal, and returns the first.
func (r *reader) readSettings(ctx context.Context, topics []string, declared map[string]manifest.Topic) error {
	var refusal error
	for names := range slices.Chunk(topics, topicsPerRequest) {
		var resources []client.Resource
		for _, name := range names {
			resources = append(resources, client.TopicResource(name))
		}
		req := client.ConfigsRequest(nil, resources...)
		resp, err := client.SendTo[*kmsg.DescribeConfigsResponse](ctx, r.client, "describeConfigs", client.AnyNode, req)
		if err != nil {
			return err
		}
		for _, row := range resp.Resources {
			err := r.addSettings(row, declared[row.ResourceName])
			if err != nil && refusal == nil {
				refusal = fmt.Errorf("reading the settings of topic %s: %w", row.ResourceName, err)
			}
		}
	}
	return refusal
}

func (r *reader) addSettings(row kmsg.DescribeConfigsResponseResource, want manifest.Topic) error {
	t, exists := r.state.Topics[row.ResourceName]
	if !exists || row.ErrorCode == kerr.UnknownTopicOrPartition.Code { // it was deleted meanwhile
		delete(r.state.Topics, row.ResourceName)
		return nil
	}
	for _, setting := range row.Configs {
		declared, isDeclared := want.Config[setting.Name]
		switch {
		case setting.Value == nil, setting.IsSensitive:
		case setting.Source == kmsg.ConfigSourceDynamicTopicConfig:
			t.Config[setting.Name] = *setting.Value
		case isDeclared && !declared.Reset:
			t.Inherited[setting.Name] = *setting.Value
		}
	}
	return client.Refused(row.ErrorCode, row.ErrorMessage)
}

func (r *reader) readPolicy(ctx context.Context) (err error) {
	r.state.Policy, err = admin.ReadPolicy(ctx, r.client)
	return cli.Wrap("reading the protections: ", err)
}

func (r *reader) readUsers(ctx context.Context) error {
	users, err := admin.SCRAMUsers(ctx, r.client)
	if err != nil {
		return cli.Wrap("reading the users: ", err)
	}
	r.state.Users = map[string]manifest.Credentials{}
	for _, u := range users {
		credentials := manifest.Credentials{}
		for _, c := range u.Credentials {
			credentials[c.Mechanism] = manifest.Credential{Iterations: c.Iterations}
		}
		r.state.Users[u.Name] = credentials
	}
	return nil
}

func (r *reader) readACLs(ctx context.Context) error {
	bindings, err := admin.AllACLs(ctx, r.client)
	if errors.Is(err, kerr.SecurityDisabled) {
		return errNoAuthorizer
	}
	if err != nil {
		return cli.Wrap("reading the ACLs: ", err)
	}
	for _, b := range bindings {
		r.state.ACLs = append(r.state.ACLs, b.Entry())
	}
	return nil
}

func (r *reader) readQuotas(ctx context.Context) error {
	entries, err := admin.ReadQuotas(ctx, r.client)
	if err != nil {
		return cli.Wrap("reading the quotas: ", err)
	}
	r.state.Quotas = map[string]manifest.Quota{}
	for _, entry := range entries {
		q := manifest.Quota{Entity: manifest.Entity{}, Limits: entry.Limits}
		isExpressible := true
		for kind, name := range entry.Entity {
			q.Entity[kind] = admin.DefaultEntity
			if name != nil {
				q.Entity[kind] = *name
				isExpressible = isExpressible && *name != "" && *name != admin.DefaultEntity
			}
		}
		if !isExpressible {
			r.omitted = append(r.omitted, fmt.Sprintf("the quota of %s is left out: no file can name it", q.Entity))
			continue
		}
		r.state.Quotas[q.Entity.String()] = q
	}
	return nil
}
