package sharegroups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/groupcli"
)

// remove deletes groups, each on its own: those without members go.
func remove(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given, ids []string) error {
	all, incomplete := group.List(ctx, c, group.Filter{Types: []string{"share"}})
	kept := map[string]error{}
	for _, id := range ids {
		i := slices.IndexFunc(all, func(l group.Listed) bool { return l.ID == id })
		switch {
		case i < 0 && incomplete != nil:
			return incomplete
		case i < 0:
			kept[id] = fmt.Errorf("Group '%s' is not a share group.", id) //nolint:staticcheck // Apache Kafka's words
		case all[i].State != "Empty":
			kept[id] = fmt.Errorf("Share group '%s' is not EMPTY.", id) //nolint:staticcheck // Apache Kafka's words
		}
	}
	_, err := groupcli.Delete(ctx, e, c, g.Output, "share", ids, kept)
	return err
}

// removeOffsets forgets from where a group reads topics.
func removeOffsets(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given) error {
	id, err := g.One("group")
	if err != nil {
		return err
	}
	req := kmsg.NewPtrDeleteShareGroupOffsetsRequest()
	req.GroupID = id
	for _, name := range g.Values("topic") {
		t := kmsg.NewDeleteShareGroupOffsetsRequestTopic()
		t.Topic = name
		req.Topics = append(req.Topics, t)
	}
	before, _ := group.ShareOffsets(ctx, c, req.GroupID) // the deletion reports any failure
	hadOffsets := map[string]bool{}
	for p := range before {
		hadOffsets[p.Topic] = true
	}
	resp, delivery, err := client.Exchange[*kmsg.DeleteShareGroupOffsetsResponse](ctx, c, "deleteShareGroupOffsets", client.Routed, req)
	if err != nil {
		return err
	}
	refused := client.Refused(resp.ErrorCode, resp.ErrorMessage)
	v := groupcli.View{Columns: []groupcli.Column{{Title: "TOPIC", Width: 15}, {Title: "STATUS"}}, Data: cli.Table{Columns: []string{"topic", "error"}}}
	answers := map[string]error{}
	for _, t := range resp.Topics {
		answers[t.Topic] = delivery.Refused(t.ErrorCode, t.ErrorMessage, hadOffsets[t.Topic])
	}
	for _, name := range g.Values("topic") {
		err := errors.Join(refused, answers[name])
		if err == nil {
			v.Rows = append(v.Rows, []string{name, "Successful"})
			v.Data.Add(name, nil)
			continue
		}
		e.MarkFailed()
		v.Rows = append(v.Rows, []string{name, "Error: " + err.Error()})
		v.Data.Add(name, err.Error())
	}
	if g.Output != "" {
		return e.Show(g.Output, v.Data)
	}
	if refused != nil {
		e.Problemf("\nError: %v\n", refused)
	}
	e.Println()
	groupcli.Print(e, v.Columns, v.Rows)
	return nil
}

// reset moves the start offsets of a group without members, or shows where they would go.
func reset(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given) error {
	id, err := g.One("group")
	if err != nil {
		return err
	}
	target, err := groupcli.ParseTarget(e, g, []string{id}, time.Now())
	if err != nil {
		return err
	}
	target.Shared = true
	topics, err := group.ParseTopics(g.Values("topic"))
	if err != nil {
		return err
	}
	groups, err := group.DescribeShared(ctx, c, []string{id})
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return err
	}
	if err == nil && groups[0].GroupState != "Empty" && groups[0].GroupState != "Dead" {
		return cli.Misusef("Share group '%s' is not empty.", id)
	}
	ps, err := scope(ctx, c, g, id, topics)
	if err != nil {
		return err
	}
	offsets, err := target.Resolve(ctx, c, id, ps)
	if err != nil {
		return err
	}
	if target.FromFile() && len(offsets) == 0 {
		e.Problemf("\nError: No reset plan for group %s found.\n", id)
		return nil
	}
	for _, text := range target.Moved {
		e.Noticef("\n%s\n", text)
	}
	if g.Has("execute") {
		if err := group.StoreShared(ctx, c, id, offsets); err != nil {
			return err
		}
	}
	return groupcli.PrintPlan(e, g, []string{id}, group.Plan{id: offsets}, groupcli.PlanColumns())
}

func scope(ctx context.Context, c *client.Client, g *cli.Given, id string, topics []group.Topic) ([]client.Partition, error) {
	if g.Has("from-file") {
		return nil, nil
	}
	if !g.Has("all-topics") {
		return group.Scope(ctx, c, topics)
	}
	starts, err := group.ShareOffsets(ctx, c, id)
	return group.Sorted(starts), err
}
