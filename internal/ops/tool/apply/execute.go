package apply

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/acl"
	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/manifest"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/admin/topic"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// changer makes each kind of change.
type changer interface {
	changeSchemas(context.Context, manifest.SchemaWork) error
	configure(context.Context, manifest.Topic) error
	unprotect(context.Context, manifest.Unprotection) error
	grow(context.Context, []manifest.Growth) error
	protect(context.Context, []policy.Protection) error
	setQuota(context.Context, manifest.Quota) error
	setPassword(context.Context, manifest.Password) error
	addACLs(context.Context, []acl.Entry) error
	create(context.Context, []manifest.Topic) error
	removeACLs(context.Context, []acl.Entry) error
}

// execute stops at the first failure, because later steps rely on earlier ones.
func execute(ctx context.Context, e changer, plan *manifest.Plan) error {
	if err := e.changeSchemas(ctx, plan.Schemas); err != nil {
		return err
	}
	// The last user may be the caller, who cannot log in again after the change of its password.
	own := max(0, slices.IndexFunc(plan.Passwords, func(p manifest.Password) bool {
		return p.User.Name == plan.Passwords[len(plan.Passwords)-1].User.Name
	}))
	steps := slices.Concat(
		overlapSteps(plan.Configure, e.configure),
		overlapSteps(plan.Unprotect, e.unprotect),
		overlapSteps(plan.ConfigureUnlocked, e.configure),
		listSteps(slices.Collect(slices.Chunk(plan.Grow, topicsPerRequest)), e.grow),
		listSteps(slices.Collect(slices.Chunk(plan.Protect, topicsPerRequest)), e.protect),
		overlapSteps(plan.Quotas, e.setQuota),
		overlapSteps(plan.Rotations, e.setPassword),
		listSteps(plan.AddACLs, e.addACLs),
		listSteps(batchTopics(plan.Create), e.create),
		listSteps(slices.Collect(slices.Chunk(plan.ProtectNew, topicsPerRequest)), e.protect),
		overlapSteps(plan.Exempt, e.unprotect),
		listSteps(plan.FirstClusterACLs, e.addACLs),
		listSteps(plan.RemoveACLs, e.removeACLs),
		overlapSteps(plan.Passwords[:own], e.setPassword),
		listSteps(plan.Passwords[own:], e.setPassword),
	)
	for _, run := range steps {
		if err := run(ctx); err != nil {
			return err
		}
	}
	return nil
}

type step func(context.Context) error

func listSteps[T any](items []T, run func(context.Context, T) error) (steps []step) {
	for _, item := range items {
		steps = append(steps, func(ctx context.Context) error { return run(ctx, item) })
	}
	return steps
}

// overlapSteps is listSteps for items that do not rely on each other.
func overlapSteps[T any](items []T, run func(context.Context, T) error) []step {
	return []step{func(ctx context.Context) error {
		return admin.RunEach(items, func(item T) error { return run(ctx, item) })
	}}
}

// createTopics accepts a topic that exists by now, as after a lost response. The run's last step compares it.
func createTopics(
	ctx context.Context, c *client.Client, topics []manifest.Topic, validateOnly bool,
) (refusals []error, _ error) {
	for _, batch := range batchTopics(topics) {
		req := &kmsg.CreateTopicsRequest{TimeoutMillis: c.TimeoutMs(), ValidateOnly: validateOnly}
		declared := map[string]manifest.Topic{}
		for _, t := range batch {
			declared[t.Name] = t
			req.Topics = append(req.Topics, newCreation(t))
		}
		resp, err := client.Send[*kmsg.CreateTopicsResponse](ctx, c, "createTopics", req)
		if err != nil {
			return refusals, err
		}
		for _, result := range resp.Topics {
			err := client.Refused(result.ErrorCode, result.ErrorMessage)
			if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
				refusals = append(refusals, locateError(declared[result.Topic], err))
			}
		}
	}
	return refusals, nil
}

// batchTopics keeps each request well below the 10,000 records that a controller writes at once.
func batchTopics(topics []manifest.Topic) (batches [][]manifest.Topic) {
	const maxRecords, assumedPartitions = 2000, 50
	records := maxRecords
	for _, t := range topics {
		needed := 1 + int(cmp.Or(t.Partitions, assumedPartitions)) + len(t.Config)
		if records+needed > maxRecords {
			batches, records = append(batches, nil), 0
		}
		records += needed
		last := len(batches) - 1
		batches[last] = append(batches[last], t)
	}
	return batches
}

func newCreation(t manifest.Topic) kmsg.CreateTopicsRequestTopic {
	topic := kmsg.CreateTopicsRequestTopic{
		Topic: t.Name, NumPartitions: cmp.Or(t.Partitions, -1), ReplicationFactor: cmp.Or(t.Replicas, -1),
	}
	for _, edit := range listEdits(t) {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: edit.Name, Value: edit.Value})
	}
	return topic
}

func listEdits(t manifest.Topic) (edits []kmsg.IncrementalAlterConfigsRequestResourceConfig) {
	for _, key := range slices.Sorted(maps.Keys(t.Config)) {
		if t.Config[key].Reset {
			edits = append(edits, client.Unset(key))
		} else {
			edits = append(edits, client.Set(key, t.Config[key].Value))
		}
	}
	return edits
}

type executor struct {
	*short.Session
	spec     *manifest.Spec
	registry *schemas.Pool
}

func (e executor) create(ctx context.Context, topics []manifest.Topic) error {
	refusals, err := createTopics(ctx, e.Client, topics, false)
	return short.Failures(append(refusals, err)...)
}

func (e executor) configure(ctx context.Context, t manifest.Topic) error {
	return locateError(t, e.Client.Alter(ctx, client.TopicResource(t.Name), listEdits(t)...))
}

func (e executor) grow(ctx context.Context, growths []manifest.Growth) error {
	type planned struct {
		declared manifest.Growth
		added    *topic.Growth
	}
	plans, _ := admin.TryEach(growths, func(g manifest.Growth) (planned, error) {
		added := &topic.Growth{Topic: g.Name, From: g.From, To: g.Partitions}
		added.FindGroups(ctx, e.Client, false)
		return planned{g, added}, nil
	})
	for _, p := range plans {
		e.ShowPreview(p.added.Preview)
		// A later run cannot tell an interruption from a group that leaves partitions out on purpose.
		for _, idle := range p.added.Idle {
			e.Hint("if this run is interrupted after adding the partitions, run: %s", p.added.FormatSeek(idle.ID))
		}
	}
	warnings, errs := admin.TryEach(plans, func(p planned) ([]string, error) {
		if err := admin.AddPartitions(ctx, e.Client, p.declared.Name, p.declared.Partitions, false); err != nil {
			return nil, locateError(p.declared.Topic, err)
		}
		return p.added.StartGroups(ctx, e.Client), nil
	})
	for _, warning := range slices.Concat(warnings...) {
		e.Errorf("Warning: %s", warning)
	}
	return cmp.Or(errs...)
}

func (e executor) protect(ctx context.Context, protections []policy.Protection) error {
	return cli.Wrap("protecting topics: ", admin.AddProtections(ctx, e.Client, protections, nil))
}

func (e executor) unprotect(ctx context.Context, u manifest.Unprotection) (err error) {
	var exempt []admin.Topic
	if u.NeedsExemption {
		exempt = make([]admin.Topic, 1)
		admin.Await(ctx, func() bool { // the broker may not know a new topic yet
			exempt[0], err = admin.DescribeTopic(ctx, e.Client, u.Topic)
			return !errors.Is(err, admin.ErrNoTopic)
		})
	}
	if err == nil {
		err = admin.LiftProtections(ctx, e.Client, []policy.Protection{{Name: u.Topic}}, exempt)
	}
	return locateError(e.spec.Topics[u.Topic], err)
}

func (e executor) setQuota(ctx context.Context, q manifest.Quota) error {
	return setQuota(ctx, e.Client, q, false)
}

func setQuota(ctx context.Context, c *client.Client, q manifest.Quota, validateOnly bool) error {
	entry := admin.NewQuotaEntry(q.Entity.ListNames())
	for _, key := range q.Resets {
		entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: key, Remove: true})
	}
	for key, limit := range q.Limits {
		entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: key, Value: limit})
	}
	return cli.Wrap(q.At.Sprintf("the quota of %s: ", q.Entity), admin.AlterQuotas(ctx, c, entry, validateOnly))
}

func (e executor) addACLs(ctx context.Context, entries []acl.Entry) error {
	refusals, err := admin.CreateACLs(ctx, e.Client, entries)
	if err != nil {
		return cli.Wrap("adding ACLs: ", err)
	}
	for i, refusal := range refusals {
		if refusal != nil {
			return cli.Wrap(e.spec.ACLs[entries[i]].Sprintf("adding the ACL: "), refusal)
		}
	}
	return nil
}

func (e executor) removeACLs(ctx context.Context, entries []acl.Entry) error {
	var filters []acl.Filter
	for _, entry := range entries {
		filters = append(filters, admin.ExactACL(entry))
	}
	return cli.Wrap("removing ACLs: ", admin.DeleteACLs(ctx, e.Client, filters...))
}

func (e executor) setPassword(ctx context.Context, p manifest.Password) error {
	hashed, err := admin.HashPassword(p.Mechanism, string(p.User.Password), int(p.Iterations))
	if err != nil {
		return err
	}
	err = admin.AlterSCRAM(ctx, e.Client, p.User.Name, []admin.SCRAMPassword{hashed}, nil)
	return cli.Wrap(p.User.At.Sprintf("setting the password of user %q: ", p.User.Name), err)
}
