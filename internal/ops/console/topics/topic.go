package topics

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const maxNameLength = 249

// Partition is a partition's metadata.
type Partition = admin.Partition

// Topic is a topic's metadata.
type Topic struct {
	admin.Topic
	Live []int32 // the cluster's brokers that are not fenced
}

// Load describes one topic.
func Load(ctx context.Context, c *client.Client, name string) (*Topic, error) {
	if name == "" || len(name) > maxNameLength {
		return nil, web.NotFound("The address does not name a topic.")
	}
	resp, err := c.Metadata(ctx, "listTopics", name)
	if err != nil {
		return nil, err
	}
	t, err := admin.TopicFrom(resp, name)
	switch {
	case errors.Is(err, admin.ErrNoTopic):
		return nil, web.NotFound("There is no topic %s.", name)
	case err != nil:
		return nil, web.Needs(err, "DESCRIBE on topic %s", name)
	}
	return &Topic{Topic: t, Live: liveBrokers(resp)}, nil
}

func newTopic(name string, t kmsg.MetadataResponseTopic, live []int32) *Topic {
	return &Topic{Topic: admin.NewTopic(name, t), Live: live}
}

func liveBrokers(resp *kmsg.MetadataResponse) (ids []int32) {
	for _, b := range resp.Brokers {
		ids = append(ids, b.NodeID)
	}
	return ids
}

// Reload describes the topic again. It fails if the name now belongs to another topic.
func (t *Topic) Reload(ctx context.Context, c *client.Client) (*Topic, error) {
	now, err := Load(ctx, c, t.Name)
	if err == nil && now.ID != t.ID {
		return nil, admin.ErrRecreated
	}
	return now, err
}

// Partition returns the partition with the number in text.
func (t *Topic) Partition(text string) (Partition, error) {
	if i := slices.IndexFunc(t.Partitions, func(p Partition) bool { return ui.ID(p.ID) == text }); i >= 0 {
		return t.Partitions[i], nil
	}
	return Partition{}, web.NotFound("Topic %s has no partition %q: it has 0 to %d.", t.Name, text, len(t.Partitions)-1)
}

// URL returns the address of the topic's page.
func (t *Topic) URL() string { return web.TopicURL(t.Name) }

func (t *Topic) link(path string, pairs ...string) string {
	return ui.URL(path, append(pairs, "name", t.Name)...)
}

// Crumbs returns the breadcrumbs of a page below the topic's.
func (t *Topic) Crumbs() []ui.Link {
	return []ui.Link{{Label: "Topics", URL: "/topics"}, {Label: t.Name, URL: t.URL()}}
}

func (t *Topic) right(operation kmsg.ACLOperation) web.Right { return web.OnTopic(operation, t.Name) }

// listMoveRights returns what a move and its throttle take.
func (t *Topic) listMoveRights() []web.Right {
	return []web.Right{
		web.OnCluster(kmsg.ACLOperationAlter), web.OnCluster(kmsg.ACLOperationAlterConfigs),
		t.right(kmsg.ACLOperationAlterConfigs),
	}
}

func (t *Topic) actions(r *web.Request) []g.Node {
	const destructive = ui.Plain + " topic-delete"
	produce := ui.ButtonLink(ui.Plain, "Produce", ui.URL("/records/produce", "topic", t.Name))
	grow := ui.ButtonLink(ui.Plain, "Add partitions", t.link("/topics/add-partitions"))
	replicate := ui.ButtonLink(ui.Plain, "Change replication", t.link("/topics/replication"))
	empty := ui.PostButton(destructive, "Empty", t.link("/topics/empty"))
	remove := ui.Form("post", "/topics/delete", ui.Hidden("name", t.Name), ui.Button(destructive, "Delete"))
	mayDelete := r.May(t.right(kmsg.ACLOperationDelete)) || r.May(web.OnCluster(kmsg.ACLOperationDelete))
	refusesDeletion, refusesTrim := findRefusals(r, t)
	return []g.Node{
		r.Offer(g.If(!t.IsSystem(), produce), t.right(kmsg.ACLOperationWrite)),
		r.Offer(g.If(!t.IsSystem(), grow), t.right(kmsg.ACLOperationAlter)),
		r.Offer(replicate, web.OnCluster(kmsg.ACLOperationAlter)),
		r.Offer(ui.ButtonLink(ui.Plain, "Move", t.link(web.MovePath)), t.listMoveRights()...),
		r.Offer(g.If(!t.Internal && !refusesTrim, empty), t.right(kmsg.ACLOperationDelete)),
		r.Offer(g.If(mayDelete && !t.Internal && !refusesDeletion, remove)),
	}
}

// Page returns a page with the topic's header and tabs.
func (t *Topic) Page(r *web.Request, content ...g.Node) web.Page {
	header := ui.Header{Crumbs: t.Crumbs()[:1], Title: t.Name}
	if t.IsSystem() {
		header.Badges = []g.Node{ui.Badge(ui.Neutral, "Internal")}
	}
	header.Actions = t.actions(r)
	tab := func(label, path, param string) ui.Link {
		return ui.Link{Label: label, URL: ui.URL(path, param, t.Name), Current: r.URL.Path == path}
	}
	records := tab("Records", "/records", "topic")
	records.Current = strings.HasPrefix(r.URL.Path, "/records")
	tabs := r.Tabs(
		web.Tab{Link: tab("Partitions", web.TopicPath, "name")},
		web.Tab{Link: records, Needs: []web.Right{t.right(kmsg.ACLOperationRead)}},
		web.Tab{Link: tab("Consumers", web.ReadersPath, "name")},
		web.Tab{Link: tab("Usage", usagePath, "name")},
		web.Tab{
			Link:  tab("Configuration", "/topics/config", "name"),
			Needs: []web.Right{t.right(kmsg.ACLOperationDescribeConfigs)},
		},
	)
	modes := g.If(records.Current, ui.Row(ui.Segments("Ways to read records",
		tab("Browse", "/records", "topic"), tab("Live", "/records/follow", "topic"), tab("Search", "/records/search", "topic"))))
	return web.Page{Title: t.Name, Section: "/topics", Body: g.Group{ui.PageHeader(header), tabs, modes, g.Group(content)}}
}

// SubPage returns a page below the topic's, such as a form.
func (t *Topic) SubPage(title string, content ...g.Node) web.Page {
	header := ui.PageHeader(ui.Header{Crumbs: t.Crumbs(), Title: title})
	return web.Page{Title: title + " · " + t.Name, Section: "/topics", Body: g.Group{header, g.Group(content)}}
}

// healthLooks are the words and tones of the states that admin.Cluster.Health returns.
var healthLooks = [...]struct {
	word string
	tone ui.Tone
}{
	admin.Healthy:         {"Healthy", ui.Good},
	admin.Reassigning:     {"Reassigning", ui.Info},
	admin.UnderReplicated: {"Under-replicated", ui.Warn},
	admin.BelowMinISR:     {"Below min ISR", ui.Bad},
	admin.Leaderless:      {"Offline", ui.Bad},
}

func healthStat(s admin.Health) ui.Stat {
	return ui.Stat{Label: "Health", Value: healthLooks[s].word, Tone: healthLooks[s].tone}
}

func healthBadge(s admin.Health) g.Node { return ui.Badge(healthLooks[s].tone, healthLooks[s].word) }

// A page waits only briefly for what single brokers report, so that a frozen one cannot hold it up. Its refreshes wait longer.
const (
	refreshWait  = 2 * time.Second
	refreshParam = "refresh"
)

// withWait returns a copy of the request for the optional parts of a page.
func withWait(r *web.Request) (*web.Request, context.CancelFunc) {
	if r.Value(refreshParam) != "" {
		return r.WithTimeout(refreshWait)
	}
	return r.Briefly()
}

// live returns a region that refreshes from the page's own address: at once if the time of r, from withWait, ran out.
func live(r *web.Request, id string, every time.Duration, content ...g.Node) g.Node {
	return ui.Live(id, r.LinkWith(refreshParam, "1"), every, g.If(r.Ctx.Err() != nil, ui.Pending()), g.Group(content))
}

func pageURL(r *web.Request) *url.URL {
	query := r.URL.Query()
	query.Del(refreshParam)
	return &url.URL{Path: r.URL.Path, RawQuery: query.Encode()}
}
