package streamsgroups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/groupcli"
)

func describeEach(ctx context.Context, c *client.Client, ids []string, processors bool) ([]*application, []error) {
	return admin.TryEach(ids, func(id string) (*application, error) {
		return group.DescribeStreams(ctx, c, id, processors)
	})
}

// resetScope is what a reset of one group covers.
type resetScope struct {
	app        *application
	partitions []client.Partition
	refusal    string
}

func readResetScope(ctx context.Context, c *client.Client, g *cli.Given, id string) (s resetScope, err error) {
	s.app, err = group.DescribeStreams(ctx, c, id, false)
	if s.app == nil || err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return s, err
	}
	s.partitions, s.refusal, err = scope(ctx, c, g, s.app)
	if err != nil || s.refusal != "" {
		return s, err
	}
	return s, checkProtection(ctx, c, g, s.app)
}

// remove deletes groups, each on its own: those without members go. Internal topics go only after their group has.
func remove(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given, ids []string) error {
	apps, kept := map[string]*application{}, map[string]error{}
	described, errs := describeEach(ctx, c, ids, false)
	var empty []*application
	for i, id := range ids {
		switch app, err := described[i], errs[i]; {
		case errors.Is(err, kerr.GroupIDNotFound):
			kept[id] = fmt.Errorf("Group '%s' does not exist or is not a streams group.", id)
		case err != nil:
			return err
		case app.State != "Empty":
			kept[id] = fmt.Errorf("Streams group '%s' is not EMPTY.", id)
		default:
			apps[id] = app
			empty = append(empty, app)
		}
	}
	check := func(app *application) error { return checkProtection(ctx, c, g, app) }
	if err := admin.RunEach(empty, check); err != nil {
		return err
	}
	gone, err := groupcli.Delete(ctx, e, c, g.Output, "streams", ids, kept)
	if err != nil || !g.Has("delete-all-internal-topics") {
		return err
	}
	var cleared, failures []string
	var doomed [][]string
	for _, id := range gone {
		doomed = append(doomed, internalTopics(e, apps[id]))
	}
	_, errs = admin.TryEach(doomed, func(topics []string) (struct{}, error) {
		return struct{}{}, admin.DeleteAllOf(ctx, c, topics)
	})
	for i, id := range gone {
		if err := errs[i]; err != nil {
			failures = append(failures, fmt.Sprintf("* Internal topics of the streams group '%s' could not be deleted due to: %v", id, err))
		} else if doomed[i] != nil {
			cleared = append(cleared, id)
		}
	}
	if cleared != nil {
		e.Noticef("Deletion of associated internal topics of the streams groups (%s) was successful.\n", groupcli.Quoted(cleared))
	}
	if failures != nil {
		e.Problemf("\nError: Deletion of some associated internal topics failed:\n%s\n", escape.Join(failures))
	}
	return nil
}

// internalTopics are the changelog and repartition topics that the application has made. A source topic that serves as a
// changelog is the user's.
func internalTopics(e *cli.Env, app *application) []string {
	var out []string
	for _, s := range app.Topology.Subtopologies {
		for _, topic := range names(slices.Concat(s.StateChangelogTopics, s.RepartitionSourceTopics)) {
			switch {
			case isSource(app, topic):
			case group.IsInternalTopic(app.Group, topic):
				out = append(out, topic)
			default:
				e.Problemf("\nError: The internal topic '%s' is not inferred as internal and thus will not be deleted with the group '%s'.\n", topic, app.Group)
			}
		}
	}
	return out
}

// checkProtection keeps an application from losing its offsets while a protected topic keeps its state.
func checkProtection(ctx context.Context, c *client.Client, g *cli.Given, app *application) error {
	if app.Topology == nil {
		return nil
	}
	var doomed []string
	for _, s := range app.Topology.Subtopologies {
		for _, topic := range names(slices.Concat(s.StateChangelogTopics, s.RepartitionSourceTopics)) {
			isChosen := g.Has("delete-all-internal-topics") || slices.Contains(g.Values("delete-internal-topic"), topic)
			if isChosen && ownsTopic(app, topic) {
				doomed = append(doomed, topic)
			}
		}
	}
	if err := admin.CheckDeletion(ctx, c, doomed...); err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	return nil
}

func isSource(app *application, topic string) bool {
	return slices.ContainsFunc(app.Topology.Subtopologies, func(s kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology) bool {
		return slices.Contains(s.SourceTopics, topic)
	})
}

// inputs are the partitions of source topics for which the application has committed offsets.
func inputs(ctx context.Context, c *client.Client, app *application) ([]client.Partition, error) {
	committed, err := group.Committed(ctx, c, app.Group)
	return slices.DeleteFunc(group.Sorted(committed), func(p client.Partition) bool { return !isSource(app, p.Topic) }), err
}

func removeOffsets(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given, id string) error {
	topics, err := group.ParseTopics(g.Values("input-topic"))
	if err != nil {
		return err
	}
	if g.Has("all-input-topics") {
		app, err := group.DescribeStreams(ctx, c, id, false)
		if err != nil {
			return err
		}
		ps, err := inputs(ctx, c, app)
		if err != nil {
			return err
		}
		topics = client.ByTopic(ps)
	}
	return groupcli.DeleteOffsets(ctx, e, c, g.Output, id, topics)
}

// reset moves offsets, or shows where they would go. Everything is read, checked and asked for before the first change.
func reset(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given, ids []string) error {
	target, err := groupcli.ParseTarget(e, g, ids, time.Now())
	if err != nil {
		return err
	}
	var planned []*application
	scopes, err := admin.CallEach(ids, func(id string) (resetScope, error) { return readResetScope(ctx, c, g, id) })
	if err != nil {
		return err
	}
	var idle []string
	partitions := map[string][]client.Partition{}
	for i, s := range scopes {
		if s.refusal != "" {
			e.Problemf("\nError: %s\n", s.refusal)
			continue
		}
		idle = append(idle, ids[i])
		partitions[ids[i]] = s.partitions
		planned = append(planned, s.app)
	}
	plan, err := target.ResolveEach(ctx, c, idle, func(id string) []client.Partition { return partitions[id] })
	if err != nil {
		return err
	}
	for _, text := range target.Moved {
		e.Noticef("\n%s\n", text)
	}
	if g.Has("execute") {
		_, errs := admin.TryEach(planned, func(app *application) (struct{}, error) {
			return struct{}{}, group.Store(ctx, c, app.Group, plan[app.Group])
		})
		for i, app := range planned {
			if errs[i] == nil {
				deleteInternalTopics(ctx, e, c, g, app)
			}
		}
		if err := cmp.Or(errs...); err != nil {
			return err
		}
	}
	return groupcli.PrintPlan(e, g, ids, plan, []groupcli.Column{
		{Title: "GROUP", Width: 30, Fixed: true}, {Title: "TOPIC", Width: 30, Fixed: true}, {Title: "PARTITION", Width: 10}, {Title: "NEW-OFFSET", Width: 15},
	})
}

// scope are the partitions whose offsets are to move, or why none of this group's can.
func scope(ctx context.Context, c *client.Client, g *cli.Given, app *application) (ps []client.Partition, refusal string, err error) {
	if len(app.Members) > 0 {
		return nil, fmt.Sprintf("Assignments can only be reset if the group '%s' is inactive, but the current state is %s.", app.Group, app.State), nil
	}
	read, err := inputs(ctx, c, app)
	if err != nil || g.Has("all-input-topics") {
		return read, "", err
	}
	topics, err := group.ParseTopics(g.Values("input-topic"))
	if err != nil {
		return nil, "", err
	}
	ps, err = group.Scope(ctx, c, topics)
	if slices.ContainsFunc(ps, func(p client.Partition) bool { return !slices.Contains(read, p) }) {
		refusal = fmt.Sprintf("One or more topics are not part of the group '%s'.", app.Group)
	}
	return ps, refusal, err
}

// deleteInternalTopics deletes what the flags of a reset name. A failure is told and the reset stands.
func deleteInternalTopics(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given, app *application) {
	var topics []string
	var err error
	if g.Has("delete-all-internal-topics") {
		topics = internalTopics(e, app)
	} else {
		topics, err = namedInternalTopics(ctx, e, c, app, g.Values("delete-internal-topic"))
	}
	switch err := cmp.Or(admin.DeleteAllOf(ctx, c, topics), err); {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		e.Problemf("\nError: Deleting internal topics for group '%s' failed because the topics do not exist.\n", app.Group)
	case err != nil:
		e.Problemf("\nError: Deleting internal topics for group '%s' failed due to %v\n", app.Group, err)
	}
}

// namedInternalTopics returns those of the named topics that may be deleted. The error is about the others.
func namedInternalTopics(ctx context.Context, e *cli.Env, c *client.Client, app *application, named []string) ([]string, error) {
	var own []string
	var foreign []group.Topic
	for _, topic := range named {
		if ownsTopic(app, topic) {
			own = append(own, topic)
		} else {
			foreign = append(foreign, group.Topic{Name: topic})
		}
	}
	existing, err := group.Counts(ctx, c, foreign)
	for _, t := range foreign {
		if _, ok := existing[t.Name]; ok {
			e.MarkFailed()
			e.Errorf("Error: The topic '%s' is not an internal topic of the group '%s' and was not deleted.", t.Name, app.Group)
			e.Hint("weir topics --delete deletes any topic")
		} else if err == nil {
			err = kerr.UnknownTopicOrPartition
		}
	}
	return own, err
}

// ownsTopic requires the topology, not only the name: application "a" must not delete "a-b-store-changelog" of application "a-b".
func ownsTopic(app *application, topic string) bool {
	if isSource(app, topic) || !group.IsInternalTopic(app.Group, topic) {
		return false
	}
	for _, s := range app.Topology.Subtopologies {
		if slices.Contains(names(slices.Concat(s.StateChangelogTopics, s.RepartitionSourceTopics)), topic) {
			return true
		}
	}
	return false
}
