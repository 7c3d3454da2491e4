// Package groups is the console's pages about groups of every type.
//
//	list.go     all groups
//	group.go    one group: members, offsets and lag
//	readers.go  the groups of one topic
//	times.go    lag as an age, and the time that retention leaves
//	history.go  lag over time;  commits.go  commits without members
//	summary.go  a group on another area's page
//	reset.go    the offset reset;  resetform.go  its form
//	delete.go   the deletion
package groups

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	g "maragu.dev/gomponents"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const (
	listPath    = "/groups"
	tablePath   = "/groups/table"
	groupPath   = web.GroupPath
	readersPath = "/groups/readers"
	resetPath   = "/groups/reset"
	deletePath  = "/groups/delete"

	refresh       = 2 * time.Second
	maxAge        = refresh * 3 / 4
	brokerTimeout = 3 * time.Second // then a page shows what the other brokers have returned
	probeTimeout  = time.Second
	changeTimeout = 2 * brokerTimeout

	// A list of more than longList groups is costly for the brokers, so it is kept for longListAge.
	longList    = 50_000
	longListAge = time.Minute
)

// Register adds the pages.
func Register(r *web.Router) {
	r.Asset("/assets/groups.css", stylesheet)
	r.Page(listPath, listPage)
	r.Region(tablePath, listRegion)
	r.Page(groupPath, groupPage)
	r.Page(web.ReadersPath, readersPage)
	r.Region(readersPath, readersRegion)
	r.Change(resetPath, resetForm, planReset)
	r.Change(deletePath, nil, planDelete)
}

// link puts the id into the query, also for posts: a browser would alter line breaks and invalid bytes in a form's field.
func link(path, id string) string { return ui.URL(path, "id", id) }

type listing struct {
	groups     []group.Listed // by id
	incomplete error
	// ordinary are the groups that lists show, and omitted says which others they leave out.
	ordinary []group.Listed
	omitted  error
}

func listGroups(r *web.Request) (listing, error) {
	isLong, err := web.Cached(r, "groups.long", time.Hour, func(context.Context, *client.Client) (*atomic.Bool, error) {
		return new(atomic.Bool), nil
	})
	if err != nil {
		return listing{}, err
	}
	age := maxAge
	if isLong.Load() {
		age = longListAge
	}
	return web.Cached(r, "groups.list", age, func(ctx context.Context, c *client.Client) (listing, error) {
		groups, err := readList(ctx, c)
		isLong.Store(len(groups) > longList)
		if len(groups) == 0 {
			return listing{}, err
		}
		ordinary, omitted := group.OmitCrowds(groups)
		return listing{groups, err, ordinary, omitted}, nil
	})
}

// readList waits beyond brokerTimeout if the brokers respond, so that only the length of the list can be the cause.
func readList(ctx context.Context, c *client.Client) ([]group.Listed, error) {
	brief, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	groups, err := group.ListAvailable(brief, c)
	if err == nil || brief.Err() == nil {
		return groups, err
	}
	probe, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if _, silent := group.ListRunning(probe, c); silent != nil {
		return groups, err
	}
	return group.ListAvailable(ctx, c)
}

// findGroup returns the type of a group, which decides how it is described.
func findGroup(r *web.Request, id string) (group.Listed, error) {
	l, err := listGroups(r)
	if found, ok := group.Find(l.groups, id); ok {
		return found, nil
	}
	return group.Listed{}, cmp.Or(err, l.incomplete, web.NotFound("The group %s does not exist, or you lack DESCRIBE on it.", escape.Name(id)))
}

// tool returns the command for a group's type.
func tool(l group.Listed) string {
	if kind := l.Kind(); kind == group.ShareKind || kind == group.StreamsKind {
		return string(kind) + "-groups"
	}
	return "consumer-groups"
}

// confirmation returns what must be typed for a group, whose id may be empty.
func confirmation(id string) string { return cmp.Or(id, "(empty)") }

func typeLabel(l group.Listed) string {
	if !l.Consumes() {
		return group.Title(l.Type) + " (" + l.Protocol + ")"
	}
	return group.Title(l.Type)
}

func stateBadge(state string) g.Node {
	switch state {
	case "":
		return ui.None()
	case "Stable":
		return ui.Badge(ui.Good, state)
	case "Empty", "Dead":
		return ui.Badge(ui.Neutral, state)
	case "NotReady":
		return ui.Badge(ui.Warn, state)
	}
	return ui.Badge(ui.Info, state)
}

func lagText(s *group.Status) string {
	switch lag := s.Lag(); {
	case s.OffsetsErr != nil || lag < 0 && !s.LagComplete():
		return "unknown"
	case lag < 0:
		return "–"
	case !s.LagComplete():
		return "≥ " + ui.Number(lag)
	default:
		return ui.Number(lag)
	}
}

// uncommittedText says what the lag leaves out for lack of offsets, or returns "".
func uncommittedText(s *group.Status) string {
	partitions, records := s.Uncommitted()
	if partitions == 0 {
		return ""
	}
	return "The lag leaves out " + ui.Count(records, "record") + " in " + ui.Count(partitions, "partition") + " without an offset"
}

// number shows an offset or a lag, which is negative if it is unknown.
func number(n int64) g.Node {
	if n < 0 {
		return ui.None()
	}
	return ui.Text(ui.Number(n))
}

func topicLink(name string) g.Node { return ui.NameLink(web.TopicURL(name), name) }

// firstFew shows the beginning of a list that may be long.
func firstFew[T any](all []T, limit int, show func(T) g.Node) g.Node {
	var out g.Group
	for i, item := range all[:min(len(all), limit)] {
		out = append(out, g.If(i > 0, g.Text(", ")), show(item))
	}
	if more := len(all) - limit; more > 0 {
		out = append(out, ui.Muted(" and "+ui.Number(more)+" more"))
	}
	if len(all) == 0 {
		return ui.None()
	}
	return out
}
