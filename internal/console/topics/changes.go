package topics

import (
	"context"
	"errors"
	"math"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/admin"
	"weir/internal/admin/group"
	"weir/internal/admin/usage"
	"weir/internal/base/lazy"
	"weir/internal/console/settings"
	"weir/internal/console/ui"
	"weir/internal/console/web"
)

const maxConfigLines = 100

var configKey = lazy.Regexp(`^[\w.-]+$`)

// refusal returns the error in a response: as the right that is missing, or as a problem with the input.
func refusal(err error, right string) error {
	for _, input := range []error{
		kerr.InvalidConfig, kerr.InvalidPartitions, kerr.InvalidReplicationFactor, kerr.InvalidTopicException, kerr.TopicAlreadyExists,
	} {
		if errors.Is(err, input) {
			return web.Invalid("%v", err)
		}
	}
	return web.Needs(err, "%s", right)
}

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
			ui.Input(name, h.AutoFocus(), h.AutoComplete("off")),
			ui.Fields(number("Partitions", "partitions"), number("Replication factor", "replicas")),
			ui.TextArea(ui.Field{
				Label: "Configuration", Name: "config", Value: r.Value("config"), Placeholder: "retention.ms=7d",
				Hint: "Optional. One key=value per line. Times and sizes may have units, such as 7d and 10GiB.",
			}, 4),
			ui.FormButtons("/topics"))),
	}}, nil
}

// parseNewTopic returns the topic that the form describes, and the same as flags of weir topics.
func parseNewTopic(r *web.Request) (topic kmsg.CreateTopicsRequestTopic, args []string, err error) {
	if topic.Topic = strings.TrimSpace(r.Value("name")); topic.Topic == "" || len(topic.Topic) > maxNameLength {
		return topic, nil, web.Invalid("A topic's name has 1 to %d characters.", maxNameLength)
	}
	partitions, err := r.Int("partitions", -1, 1, math.MaxInt32)
	if err != nil {
		return topic, nil, err
	}
	replicas, err := r.Int("replicas", -1, 1, math.MaxInt16)
	if err != nil {
		return topic, nil, err
	}
	topic.NumPartitions, topic.ReplicationFactor = int32(partitions), int16(replicas)
	args = append([]string{"--create"}, web.Flag("--topic", topic.Topic)...)
	if partitions > 0 {
		args = append(args, "--partitions", ui.ID(partitions))
	}
	if replicas > 0 {
		args = append(args, "--replication-factor", ui.ID(replicas))
	}
	for line := range strings.Lines(r.Value("config")) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		key, value, _ := strings.Cut(line, "=")
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		value, err := settings.Parse(key, value)
		switch {
		case err != nil:
			return topic, nil, err
		case !configKey().MatchString(key) || value == "" || len(line) > math.MaxInt16:
			return topic, nil, web.Invalid("Write the configuration as one key=value per line, not as %.100q.", line)
		case len(topic.Configs) == maxConfigLines:
			return topic, nil, web.Invalid("The configuration has more than %d lines.", maxConfigLines)
		case slices.ContainsFunc(topic.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == key }):
			return topic, nil, web.Invalid("The configuration sets %s twice.", key)
		}
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
		args = append(args, "--config", key+"="+value)
	}
	return topic, args, nil
}

func createTopic(r *web.Request, topic kmsg.CreateTopicsRequestTopic, validateOnly bool) (kmsg.CreateTopicsResponseTopic, error) {
	result, err := admin.CreateTopic(r.Ctx, r.Client, topic, validateOnly)
	return result, refusal(err, "CREATE on topic "+topic.Topic)
}

func planCreate(r *web.Request) (*web.Change, error) {
	topic, args, err := parseNewTopic(r)
	if err != nil {
		return nil, err
	}
	if admin.InternalContent(topic.Topic) != "" {
		return nil, web.Invalid("The brokers create %s themselves, with the partitions and configuration that it needs.", topic.Topic)
	}
	checked, err := createTopic(r, topic, true)
	if err != nil {
		return nil, err
	}
	number := func(n int64) g.Node {
		if n <= 0 { // brokers report their defaults only to those who may describe the configuration
			return ui.Muted("Broker default")
		}
		return ui.Text(ui.Number(n))
	}
	facts := []ui.Fact{
		{Label: "Name", Value: ui.Name(topic.Topic)},
		{Label: "Partitions", Value: number(int64(max(topic.NumPartitions, checked.NumPartitions)))},
		{Label: "Replication factor", Value: number(int64(max(topic.ReplicationFactor, checked.ReplicationFactor)))},
	}
	values := map[string]string{}
	for _, c := range topic.Configs {
		values[c.Name] = *c.Value
		facts = append(facts, ui.Fact{Label: c.Name, Value: settings.Render(c.Name, c.Value)})
	}
	var preview g.Group
	for _, text := range admin.ExplainTinyLimits(values) {
		preview = append(preview, ui.Notice(ui.Warn, "This keeps next to nothing", h.P(ui.Text(text+"."))))
	}
	return &web.Change{
		Title: "Create topic " + topic.Topic, Action: "Create topic", Back: "/topics",
		Preview: append(preview, ui.Facts(facts...)), Command: r.Command("topics", args...),
		Run: func(r *web.Request) (web.Result, error) {
			_, err := createTopic(r, topic, false)
			next := web.TopicURL(topic.Topic)
			return web.Result{Text: "Topic " + topic.Topic + " was created.", Next: next, NextLabel: "Open the topic"}, err
		},
	}, nil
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

func (t *Topic) addPartitions(r *web.Request, total int32, validateOnly bool) error {
	return refusal(admin.AddPartitions(r.Ctx, r.Client, t.Name, total, validateOnly), "ALTER on topic "+t.Name)
}

func planAddPartitions(r *web.Request) (*web.Change, error) {
	t, err := Load(r.Ctx, r.Client, r.Value("name"))
	if err != nil {
		return nil, err
	}
	if t.Internal {
		return nil, web.Invalid("Coordinators find their state by the number of partitions of %s, so it must not change.", t.Name)
	}
	total, err := r.Int("partitions", 0, 1, math.MaxInt32)
	if err != nil {
		return nil, err
	}
	if total <= int64(len(t.Partitions)) {
		return nil, web.Invalid("The total must be more than %d: partitions cannot be removed.", len(t.Partitions))
	}
	if err := t.addPartitions(r, int32(total), true); err != nil {
		if errors.Is(err, kerr.PolicyViolation) {
			return nil, web.Invalid("The cluster refuses to add %s at once: %v", ui.Count(total-int64(len(t.Partitions)), "partition"), err)
		}
		return nil, err
	}
	change := &web.Change{
		Title: "Add partitions to " + t.Name, Action: "Add partitions", Back: t.URL(),
		Command: t.command(r, "--alter", "--partitions", ui.ID(total)),
		Preview: g.Group{
			ui.Facts(ui.Fact{Label: "Partitions", Value: ui.Text(ui.Number(len(t.Partitions)) + " → " + ui.Number(total))}),
			renderGroupStarts(r, t.Name),
		},
		Run: func(r *web.Request) (web.Result, error) {
			if _, err := t.Reload(r.Ctx, r.Client); err != nil {
				return web.Result{}, err
			}
			return web.Result{Text: "Topic " + t.Name + " has " + ui.Count(total, "partition") + " now."}, t.addPartitions(r, int32(total), false)
		},
	}
	change.ShowRisks(admin.JudgeGrowth(), t.Name)
	return change, nil
}

func renderGroupStarts(r *web.Request, topic string) (notices g.Group) {
	readers, err := group.Readers(r.Ctx, r.Client, topic)
	if len(readers) > 0 {
		notices = append(notices, h.P(g.Text("Note that "+group.StartNote(readers)+".")))
	}
	if err != nil {
		notices = append(notices, ui.Notice(ui.Warn, "Not all groups could be checked", h.P(g.Text(err.Error()))))
	}
	return notices
}

func planDelete(r *web.Request) (*web.Change, error) {
	t, err := Load(r.Ctx, r.Client, r.Value("name"))
	if err != nil {
		return nil, err
	}
	if err := admin.CheckDeletion(r.Ctx, r.Client, t.Name); err != nil {
		return nil, web.Invalid("%v", err)
	}
	if t.ID.IsZero() {
		return nil, errors.New("this cluster has no topic ids, without which the console does not delete topics")
	}
	ctx, cancel := context.WithTimeout(r.Ctx, refreshWait)
	defer cancel()
	var use *usage.Topic
	var wg sync.WaitGroup
	wg.Go(func() { use = t.readUsage(ctx, r.Client) })
	starts := admin.LeaderOffsets(ctx, r.Client, t.Partitions, admin.LogStart)
	records := offsetSpan(starts, admin.LeaderOffsets(ctx, r.Client, t.Partitions, admin.HighWatermark))
	wg.Wait()
	internal := admin.InternalContent(t.Name)
	return &web.Change{
		Title: "Delete topic " + t.Name, Action: "Delete topic", Back: t.URL(), Confirm: t.Name, Command: t.command(r, "--delete"),
		Preview: g.Group{
			ui.Notice(ui.Bad, "The topic and all its records will be deleted for good",
				g.If(internal != "", h.P(ui.Text("This is an internal topic. Afterwards, "+internal+".")))),
			ui.Facts(ui.Fact{Label: "Topic id", Value: ui.Code(t.ID.String())},
				ui.Fact{Label: "Partitions", Value: ui.Text(ui.Number(len(t.Partitions)))},
				ui.Fact{Label: "Records, at most", Value: ui.Text(ui.NumberOrDash(records))}),
			h.H2(g.Text("Who uses it")), ui.Facts(listLastUses(use)...), renderGaps(use), renderUsers(use),
		},
		Run: func(r *web.Request) (web.Result, error) {
			return web.Result{Text: "Topic " + t.Name + " was deleted.", Next: "/topics", NextLabel: "Go to topics"}, t.deleteByID(r)
		},
	}, nil
}

func (t *Topic) deleteByID(r *web.Request) error {
	err := admin.DeleteTopic(r.Ctx, r.Client, t.ID)
	if errors.Is(err, kerr.UnknownTopicID) {
		return web.NotFound("The topic with id %s no longer exists. If another topic has the name %s now, it was left alone.", t.ID, t.Name)
	}
	return refusal(err, "DELETE on topic "+t.Name)
}
