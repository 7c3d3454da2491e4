package topics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/console/ui"
	"weir/internal/console/web"
)

const maxPreviewRows = 100

// extent is the records of a partition from start to just before end.
type extent struct {
	client.Partition
	start, end int64
}

func planEmpty(r *web.Request) (*web.Change, error) {
	t, err := Load(r.Ctx, r.Client, r.Value("name"))
	if err != nil {
		return nil, err
	}
	if t.Internal {
		return nil, web.Invalid("%s holds the state of coordinators, so it cannot be emptied.", t.Name)
	}
	if err := admin.CheckTrim(r.Ctx, r.Client, t.Name); err != nil {
		return nil, web.Invalid("%v", err)
	}
	policy, err := t.Setting(r, "cleanup.policy")
	if err != nil && !web.IsDenied(err) { // without that right, the brokers check the policy
		return nil, err
	}
	if policy == "compact" {
		return nil, web.Invalid("Brokers do not delete the records of a topic with cleanup.policy=compact. Set it to compact,delete first.")
	}
	extents, err := t.extents(r)
	if err != nil {
		return nil, err
	}
	return &web.Change{
		Title: "Empty topic " + t.Name, Action: "Empty topic", Back: t.URL(), Confirm: t.Name,
		Command: emptyCommand(r, extents), Preview: emptyPreview(extents),
		Run: func(r *web.Request) (web.Result, error) {
			return web.Result{Text: "The previewed records of " + t.Name + " were deleted."}, t.deleteRecords(r, extents)
		},
	}, nil
}

// extents returns the partitions that hold records. It fails unless it knows of every partition.
func (t *Topic) extents(r *web.Request) (extents []extent, _ error) {
	ctx, cancel := context.WithTimeout(r.Ctx, 5*refreshWait)
	defer cancel()
	starts := admin.LeaderOffsets(ctx, r.Client, t.Partitions, admin.LogStart)
	ends := admin.LeaderOffsets(ctx, r.Client, t.Partitions, admin.HighWatermark)
	for _, p := range t.Partitions {
		start, end := starts[p.ID], ends[p.ID]
		if err := cmp.Or(start.Err, end.Err); err != nil {
			return nil, fmt.Errorf("the offsets of %s are unknown: %w", p.Name(), err)
		}
		if end.At > start.At {
			extents = append(extents, extent{p.Name(), start.At, end.At})
		}
	}
	if extents == nil {
		return nil, web.Invalid("Topic %s is empty already.", t.Name)
	}
	return extents, nil
}

func emptyCommand(r *web.Request, extents []extent) string {
	var lines []string
	for _, e := range extents { // a topic's name has no character that JSON escapes
		lines = append(lines, fmt.Sprintf(`  {"topic": %q, "partition": %d, "offset": %d}`, e.Topic, e.Partition.Partition, e.end))
	}
	return r.Command("delete-records", "--offset-json-file", "/dev/stdin") +
		" <<'EOF'\n" + `{"version": 1, "partitions": [` + "\n" + strings.Join(lines, ",\n") + "\n]}\nEOF"
}

func emptyPreview(extents []extent) g.Node {
	var records int64
	for _, e := range extents {
		records += e.end - e.start
	}
	column := func(title string, value func(extent) int64) ui.Column[extent] {
		return ui.Column[extent]{Title: title, Numeric: true, Cell: func(e extent) g.Node { return ui.Text(ui.Number(value(e))) }}
	}
	more := len(extents) - maxPreviewRows
	return g.Group{
		ui.Notice(ui.Bad, "Up to "+ui.Count(records, "record")+" in "+ui.Count(len(extents), "partition")+" will be deleted permanently",
			h.P(g.Text("Records that arrive after this preview stay, and so do the topic's settings and the groups' offsets. "+
				"A group that has not read all deleted records continues where its auto.offset.reset says."))),
		ui.Table[extent]{Noun: "partitions", Columns: []ui.Column[extent]{
			{Title: "Partition", Cell: func(e extent) g.Node { return ui.Text(ui.ID(e.Partition.Partition)) }},
			column("Log start", func(e extent) int64 { return e.start }),
			column("New log start", func(e extent) int64 { return e.end }),
			column("Records", func(e extent) int64 { return e.end - e.start }),
		}}.Render(extents[:min(len(extents), maxPreviewRows)]),
		g.If(more > 0, h.P(ui.Muted("The command lists "+ui.Count(more, "more partition")+"."))),
	}
}

// deleteRecords deletes up to the previewed offsets, however the logs have grown since.
func (t *Topic) deleteRecords(r *web.Request, extents []extent) error {
	if _, err := t.Reload(r.Ctx, r.Client); err != nil {
		return err
	}
	before := map[client.Partition]int64{}
	for _, e := range extents {
		before[e.Partition] = e.end
	}
	var failed []admin.Deletion
	for _, d := range admin.DeleteRecords(r.Ctx, r.Client, before) {
		if d.Err != nil {
			failed = append(failed, d)
		}
	}
	switch len(failed) {
	case 0:
		return nil
	case len(extents):
		if errors.Is(failed[0].Err, kerr.PolicyViolation) {
			return web.Invalid("Nothing was deleted: " + admin.DeletionPolicy + ".")
		}
		return web.Needs(failed[0].Err, "DELETE on topic %s", t.Name)
	}
	// Not wrapped, because a page would show only the cause.
	return errors.New(ui.Count(len(extents)-len(failed), "partition") + " of " + ui.Number(len(extents)) +
		" were emptied. The first failure is of " + failed[0].String() + ": " + failed[0].Err.Error())
}
