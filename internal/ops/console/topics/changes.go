package topics

import (
	"context"
	"errors"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/setting"
	"weir/internal/ops/admin/topic"
	"weir/internal/ops/console/settings"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// command returns a weir topics command for this topic alone: --topic takes a regular expression.
func (t *Topic) command(r *web.Request, action string, more ...string) string {
	return r.Command("topics", slices.Concat([]string{action}, web.Flag("--topic", regexp.QuoteMeta(t.Name)), more)...)
}

func createForm(r *web.Request) (web.Page, error) {
	number := func(label, name string) g.Node {
		return ui.Input(ui.Field{Label: label, Name: name, Value: r.Value(name), Type: "number", Placeholder: "Broker default"}, h.Min("1"))
	}
	name := ui.Field{Label: "Name", Name: "name", Value: r.Value("name"), Required: true, Hint: "Letters, digits, dots, dashes, underscores."}
	return web.Page{Title: "Create topic", Body: g.Group{
		ui.PageHeader(ui.Header{Crumbs: []ui.Link{{Label: "Topics", URL: "/topics"}}, Title: "Create topic"}),
		ui.Card("", ui.Form("post", "/topics/create",
			ui.Input(name, h.AutoFocus()),
			ui.Fields(number("Partitions", "partitions"), number("Replication factor", "replicas")),
			ui.TextArea(ui.Field{
				Label: "Configuration", Name: "config", Value: r.Value("config"), Placeholder: "retention.ms=7d",
				Hint: "Optional. One key=value per line. Times and sizes may have units, such as 7d and 10GiB.",
			}, 4),
			ui.FormButtons("/topics"))),
	}}, nil
}

// parseNewTopic returns the topic that the form describes, and the same as flags of weir topics.
func parseNewTopic(r *web.Request) (request kmsg.CreateTopicsRequestTopic, args []string, err error) {
	if request.Topic = strings.TrimSpace(r.Value("name")); request.Topic == "" || len(request.Topic) > maxNameLength {
		return request, nil, web.Invalid("A topic's name has 1 to %d characters.", maxNameLength)
	}
	partitions, err := r.Int("partitions", -1, 1, math.MaxInt32)
	if err != nil {
		return request, nil, err
	}
	replicas, err := r.Int("replicas", -1, 1, math.MaxInt16)
	if err != nil {
		return request, nil, err
	}
	request.NumPartitions, request.ReplicationFactor = int32(partitions), int16(replicas)
	args = append([]string{"--create"}, web.Flag("--topic", request.Topic)...)
	if partitions > 0 {
		args = append(args, "--partitions", ui.ID(partitions))
	}
	if replicas > 0 {
		args = append(args, "--replication-factor", ui.ID(replicas))
	}
	var lines []string
	for line := range strings.Lines(r.Value("config")) {
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, line)
		}
	}
	edits, err := setting.ParseEdits(lines)
	for _, edit := range edits {
		value := strings.TrimSpace(*edit.Value)
		request.Configs = append(request.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: edit.Key, Value: &value})
		args = append(args, "--config", edit.Key+"="+value)
	}
	return request, args, err
}

func planCreate(r *web.Request) (*web.Change, error) {
	request, args, err := parseNewTopic(r)
	if err != nil {
		return nil, err
	}
	name := request.Topic
	plan, err := topic.PlanCreation(r.Ctx, r.Client, request)
	if err != nil {
		return nil, web.Needs(err, "CREATE on topic %s", name)
	}
	number := func(n int64) g.Node {
		if n <= 0 {
			return ui.Muted("Broker default")
		}
		return ui.Text(ui.Number(n))
	}
	facts := []ui.Fact{
		{Label: "Name", Value: ui.Name(name)},
		{Label: "Partitions", Value: number(int64(plan.Partitions))},
		{Label: "Replication factor", Value: number(int64(plan.Replicas))},
	}
	for _, c := range request.Configs {
		facts = append(facts, ui.Fact{Label: c.Name, Value: settings.Render(c.Name, c.Value)})
	}
	change := &web.Change{
		Title: "Create topic " + name, Action: "Create topic", Back: "/topics",
		Preview: ui.Facts(facts...), Command: r.Command("topics", args...),
		Run: func(r *web.Request) (web.Result, error) {
			if err := plan.Recheck(r.Ctx, r.Client); err != nil {
				return web.Result{}, web.Needs(err, "CREATE on topic %s", name)
			}
			text := "Topic " + name + " was created."
			result := web.Result{Text: text, Next: web.TopicURL(name), NextLabel: "Open the topic"}
			return result, web.Needs(plan.Run(r.Ctx, r.Client), "CREATE on topic %s", name)
		},
	}
	change.ShowPreview(plan.Preview, name)
	return change, nil
}

func addPartitionsForm(r *web.Request) (web.Page, error) {
	t, err := Load(r.Ctx, r.Client, r.Value("name"))
	if err != nil {
		return web.Page{}, err
	}
	field := ui.Field{
		Label: "Partitions in total", Name: "partitions", Value: r.Value("partitions"), Type: "number", Required: true,
		Hint: "The topic has " + ui.Count(len(t.Partitions), "partition") + " now.",
	}
	return t.SubPage("Add partitions", ui.Card("", ui.Form("post", "/topics/add-partitions", ui.Hidden("name", t.Name),
		ui.Input(field, h.Min(ui.ID(len(t.Partitions)+1)), h.AutoFocus()), ui.FormButtons(t.URL())))), nil
}

func planAddPartitions(r *web.Request) (*web.Change, error) {
	t, err := Load(r.Ctx, r.Client, r.Value("name"))
	if err != nil {
		return nil, err
	}
	total, err := r.Int("partitions", 0, 1, math.MaxInt32)
	if err != nil {
		return nil, err
	}
	plan, err := topic.PlanGrowth(r.Ctx, r.Client, t.Topic, int32(total), false)
	if err != nil {
		return nil, web.Needs(err, "ALTER on topic %s", t.Name)
	}
	counts := ui.Number(plan.From) + " → " + ui.Number(total)
	change := &web.Change{
		Title: "Add partitions to " + t.Name, Action: "Add partitions", Back: t.URL(),
		Command: t.command(r, "--alter", "--partitions", ui.ID(total)),
		Preview: ui.Facts(ui.Fact{Label: "Partitions", Value: ui.Text(counts)}),
		Run: func(r *web.Request) (web.Result, error) {
			if _, err := t.Reload(r.Ctx, r.Client); err != nil {
				return web.Result{}, err
			}
			if err := admin.AddPartitions(r.Ctx, r.Client, t.Name, plan.To, false); err != nil {
				return web.Result{}, web.Needs(err, "ALTER on topic %s", t.Name)
			}
			warnings := plan.StartGroups(r.Ctx, r.Client)
			text := "Topic " + t.Name + " has " + ui.Count(total, "partition") + " now."
			return web.Result{Text: text, Details: ui.Sentences(ui.Warn, warnings)}, nil
		},
	}
	change.ShowPreview(plan.Preview, t.Name)
	return change, nil
}

func planDelete(r *web.Request) (*web.Change, error) {
	t, err := Load(r.Ctx, r.Client, r.Value("name"))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Ctx, refreshWait)
	defer cancel()
	starts := admin.LeaderOffsets(ctx, r.Client, t.Partitions, admin.LogStart)
	records := offsetSpan(starts, admin.LeaderOffsets(ctx, r.Client, t.Partitions, admin.HighWatermark))
	plan, err := topic.PlanDeletion(r.Ctx, r.Client, t.Topic)
	if err != nil {
		return nil, err
	}
	change := &web.Change{
		Title: "Delete topic " + t.Name, Action: "Delete topic", Back: t.URL(), Confirm: t.Name, Command: t.command(r, "--delete"),
		Preview: g.Group{
			ui.Facts(ui.Fact{Label: "Topic id", Value: ui.Code(t.ID.String())},
				ui.Fact{Label: "Partitions", Value: ui.Text(ui.Number(len(t.Partitions)))},
				ui.Fact{Label: "Records, at most", Value: ui.Text(ui.NumberOrDash(records))}),
			h.H2(g.Text("Who uses it")), renderUsers(plan.Uses[0]),
		},
		Run: func(r *web.Request) (web.Result, error) {
			return web.Result{Text: "Topic " + t.Name + " was deleted.", Next: "/topics", NextLabel: "Go to topics"}, t.deleteByID(r)
		},
	}
	change.ShowPreview(plan.Preview, t.Name)
	change.Preview = g.Group{ui.Notice(ui.Bad, "The topic and all its records will be deleted for good"),
		change.Preview}
	return change, nil
}

func (t *Topic) deleteByID(r *web.Request) error {
	err := admin.DeleteTopic(r.Ctx, r.Client, t.ID)
	if errors.Is(err, kerr.UnknownTopicID) {
		return web.NotFound("The topic with id %s no longer exists. If another topic has the name %s now, it was left alone.", t.ID, t.Name)
	}
	return web.Needs(err, "DELETE on topic %s", t.Name)
}
