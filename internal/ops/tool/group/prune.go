package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/family"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/tool/internal/short"
)

// deletionsAtOnce keeps each request short, and with it the time in which a group's return could go unnoticed.
const deletionsAtOnce = 1000

// Abandoned selects the groups whose whole id matches a regular expression, and that have not been used for a time.
type Abandoned struct {
	Match  string
	Unused time.Duration

	batchSize int // replaces deletionsAtOnce in tests
}

// pruning is one run of Abandoned.Delete.
type pruning struct {
	*short.Session
	activity *group.Activity
	unused   map[string]bool // the groups that may still be deleted
}

// Delete previews the groups, asks, and deletes those of them that are still unused.
func (a Abandoned) Delete(ctx context.Context, s *short.Session) error {
	return a.deleteAt(ctx, s, time.Now())
}

// deleteAt is Delete for a client whose clock shows now.
func (a Abandoned) deleteAt(ctx context.Context, s *short.Session, now time.Time) error {
	if _, err := regexp.Compile(a.Match); err != nil {
		return cli.Misusef("--match needs a regular expression: %v", err)
	}
	all, err := listAvailable(ctx, s.Client)
	if err != nil {
		return cli.Wrap("nothing was deleted, because not all groups could be listed: ", err)
	}
	chosen := a.selectEmpty(s, all)
	if len(chosen) == 0 {
		return reportNone(s)
	}
	p := pruning{Session: s, unused: make(map[string]bool, len(chosen))}
	for _, l := range chosen {
		p.unused[l.ID] = true
	}
	since, err := p.dropRecent(ctx, now, a.Unused)
	if err != nil {
		return cli.Wrap("nothing was deleted, because __consumer_offsets, which shows the groups in use, "+
			"could not be read: ", err)
	}
	when := amount.DescribeTime(since, time.Now())
	if used := len(chosen) - len(p.unused); used > 0 {
		s.Errorf("Keeping %s with a commit or a member since %s.", cli.Count(used, "group"), when)
	}
	chosen = p.keepUnused(chosen)
	if len(chosen) == 0 {
		return reportNone(s)
	}
	if err := s.Print(previewDeletion(s, chosen)); err != nil {
		return err
	}
	s.Errorf("These groups have had no member and no commit since %s.", when)
	if err := s.Confirm(ctx, "delete %s and all offsets", cli.Count(len(chosen), "group")); err != nil {
		return err
	}
	return p.deleteInBatches(ctx, chosen, cmp.Or(a.batchSize, deletionsAtOnce))
}

func reportNone(s *short.Session) error {
	s.Errorf("No unused group matches, so nothing was deleted.")
	return s.PrintData(previewDeletion(s, nil))
}

// selectEmpty returns the matching groups without members. Brokers before 2.6 list no states, but they too refuse to
// delete a group with members.
func (a Abandoned) selectEmpty(s *short.Session, all []group.Listed) []group.Listed {
	pattern := regexp.MustCompile(client.QuoteNames(a.Match))
	pattern.Longest()
	running := 0
	chosen := slices.DeleteFunc(all, func(l group.Listed) bool {
		if !slices.Equal(pattern.FindStringIndex(l.ID), []int{0, len(l.ID)}) {
			return true
		}
		if l.State != "" && !l.IsEmpty() {
			running++
			return true
		}
		return false
	})
	if running > 0 {
		s.Errorf("Keeping %s with members.", cli.Count(running, "group"))
	} else if len(chosen) == 0 {
		s.Hint("--match is a regular expression for the whole id, in which .* stands for any text")
	}
	return chosen
}

// dropRecent drops the groups that have been used within a span, and returns when that began. It ends at the earlier
// of the client's and the cluster's time, so that one wrong clock cannot make a group seem unused.
func (p *pruning) dropRecent(ctx context.Context, now time.Time, span time.Duration) (since time.Time, _ error) {
	p.Status("reading the recent commits …")
	defer p.Status("")
	reached, err := group.ReadClusterTime(ctx, p.Client)
	if err != nil {
		return since, err
	}
	if reached.Before(now) {
		now = reached
	}
	since = now.Add(-span)
	if p.activity, err = group.WatchActivitySince(ctx, p.Client, since); err != nil {
		return since, err
	}
	return since, p.dropUsed(ctx)
}

func (p *pruning) dropUsed(ctx context.Context) error {
	return p.activity.Read(ctx, func(id string) { delete(p.unused, id) })
}

func (p *pruning) keepUnused(groups []group.Listed) []group.Listed {
	return slices.DeleteFunc(slices.Clone(groups), func(l group.Listed) bool { return !p.unused[l.ID] })
}

// previewDeletion has a row for each group as data. For people it has one for each family of ids, so that a group that
// the pattern matches by mistake stands out among a million.
func previewDeletion(s *short.Session, chosen []group.Listed) cli.Table {
	if s.IsData() {
		table := cli.Table{Columns: []string{"group", "type"}}
		for _, l := range chosen {
			table.Add(l.ID, l.Kind())
		}
		return table
	}
	table := cli.Table{Columns: []string{"named", "groups", "example"}}
	for _, f := range family.Split(group.ListIDs(chosen)) {
		table.Add(f.Shape, len(f.Names), f.Names[0])
	}
	return table
}

// outcome counts what has become of the previewed groups.
type outcome struct {
	deleted, kept, refused int
	firstRefusal           error
}

func (p *pruning) deleteInBatches(ctx context.Context, chosen []group.Listed, size int) error {
	var o outcome
	var err error
	for batch := range slices.Chunk(chosen, size) {
		p.Status(fmt.Sprintf("deleted %d of %d groups …", o.deleted, len(chosen)))
		if err = p.deleteBatch(ctx, batch, &o); err != nil {
			break
		}
	}
	p.Status("")
	p.Reportf("Deleted %s.", cli.Count(o.deleted, "group"))
	if o.kept > 0 {
		p.Errorf("Kept %s that came into use after the preview.", cli.Count(o.kept, "group"))
	}
	if err != nil {
		p.Hint("the same command deletes the rest")
		return err
	}
	if o.refused > 0 {
		return cli.Wrap(cli.Count(o.refused, "group")+" could not be deleted; ", o.firstRefusal)
	}
	return nil
}

func (p *pruning) deleteBatch(ctx context.Context, batch []group.Listed, o *outcome) error {
	if err := p.dropUsed(ctx); err != nil {
		return err
	}
	unused := p.keepUnused(batch)
	o.kept += len(batch) - len(unused)
	if len(unused) == 0 {
		return nil
	}
	results, err := group.DeleteEach(ctx, p.Client, group.ListIDs(unused), unused)
	if err != nil {
		return err
	}
	for _, l := range unused {
		switch err := results[l.ID]; {
		case err == nil, errors.Is(err, kerr.GroupIDNotFound): // it may have expired meanwhile
			o.deleted++
		case errors.Is(err, kerr.NonEmptyGroup):
			o.kept++
		default:
			o.refused++
			o.firstRefusal = cmp.Or(o.firstRefusal, fmt.Errorf("%s: %w", l.ID, err))
		}
	}
	return nil
}
