// Package group is weir group, which works on classic, consumer, share and streams groups alike.
package group

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// brokerTimeout bounds the wait for one silent broker, so that the groups of the others are shown.
const brokerTimeout = 15 * time.Second

type statuses = map[string]*group.Status

func listAvailable(ctx context.Context, c *client.Client) ([]group.Listed, error) {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	return group.ListAvailable(ctx, c)
}

// find returns groups by their exact ids. It fails unless all exist.
func find(ctx context.Context, c *client.Client, ids ...string) ([]group.Listed, error) {
	all, incomplete := listAvailable(ctx, c)
	known := group.ListIDs(all)
	var found []group.Listed
	for _, id := range short.Unique(ids) {
		i, ok := slices.BinarySearch(known, id)
		if ok {
			found = append(found, all[i])
			continue
		}
		incomplete = cli.Wrap("group "+id+" was not found, but may exist: ", incomplete)
		const hint = "weir group list shows the groups that you may describe"
		return nil, cmp.Or(incomplete, short.NotFound("group", id, known, hint))
	}
	return found, nil
}

// unknownPart returns why a part of the group's description is missing, or nil.
func unknownPart(g *group.Status) error {
	if err := cmp.Or(g.MembersErr, g.OffsetsErr, g.LagErr); err != nil {
		return fmt.Errorf("group %s is described only in part: %w", g.ID, err)
	}
	return nil
}

// lagText marks a sum that leaves out partitions.
func lagText(g *group.Status) string {
	switch lag := g.Lag(); {
	case lag < 0 && g.LagComplete():
		return "-"
	case lag < 0:
		return "unknown"
	case !g.LagComplete():
		return fmt.Sprintf("≥%d", lag)
	default:
		return fmt.Sprint(lag)
	}
}

func topicsOf(g *group.Status) []string {
	names := []string{}
	for _, p := range group.Sorted(g.Positions) {
		names = append(names, p.Topic)
	}
	return slices.Compact(names)
}

// List prints every group with its lag.
func (o Options) List(ctx context.Context, s *short.Session) error {
	listed, incomplete := listAvailable(ctx, s.Client)
	if len(listed) == 0 && incomplete != nil {
		return incomplete
	}
	table := cli.Table{Columns: []string{"group", "type", "state", "members", "topics", "lag"}}
	if s.IsData() {
		table.Columns = append(table.Columns, "lagComplete", "lost")
	}
	table.Columns = append(table.Columns, o.timeColumns(s)...)
	ordinary, omitted := group.OmitCrowds(listed)
	groups := statuses{}
	for part := range slices.Chunk(ordinary, group.MaxWithCrowds) {
		maps.Copy(groups, group.Survey(ctx, s.Client, part, brokerTimeout))
	}
	o.measure(ctx, s, ordinary, groups)
	if omitted != nil && o.showsTimes(s) {
		s.Hint("some times are not measured: %v", omitted)
	}
	var partial error
	// The crowds are read part by part, since only their rows fit into memory.
	for part := range slices.Chunk(listed, group.MaxWithCrowds) {
		unread := slices.DeleteFunc(slices.Clone(part), func(l group.Listed) bool { return groups[l.ID] != nil })
		crowd := group.Survey(ctx, s.Client, unread, brokerTimeout)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		for _, l := range part {
			g := cmp.Or(groups[l.ID], crowd[l.ID])
			partial = cmp.Or(partial, unknownPart(g))
			table.Add(o.listRow(s, g)...)
		}
	}
	return short.Failures(s.Print(table), cli.Wrap("the list may lack groups: ", incomplete), partial)
}

func (o Options) listRow(s *short.Session, g *group.Status) []any {
	row := []any{g.ID, g.Kind(), g.State, len(g.Members), topicsOf(g), lagCell(lagText(g), g.Lost())}
	if g.MembersErr != nil {
		row[3] = nil
	}
	if s.IsData() {
		row = append(row[:5], short.Number(g.Lag()), g.LagComplete(), lostCell(g.Lag(), g.Lost()))
	}
	return append(row, o.groupTimeCells(s, g)...)
}

// Describe prints the members of groups, and their lag in every partition of their topics.
func (o Options) Describe(ctx context.Context, s *short.Session, ids []string) error {
	listed, err := find(ctx, s.Client, ids...)
	if err != nil {
		return err
	}
	groups := group.Survey(ctx, s.Client, listed, brokerTimeout)
	o.measure(ctx, s, listed, groups)
	data := cli.Table{Columns: append([]string{
		"group", "type", "state", "lag", "lagComplete", "lost", "partitions", "members", "unused",
	}, o.timeColumns(s)...)}
	var blockages map[string][]group.Blockage
	if !s.IsData() {
		blockages = findBlockages(ctx, s, groups)
	}
	var failures []error
	for i, l := range listed {
		g := groups[l.ID]
		partitions, members := o.tables(s, g)
		failures = append(failures, unknownPart(g))
		if s.IsData() {
			row := []any{
				g.ID, g.Kind(), g.State, short.Number(g.Lag()), g.LagComplete(), lostCell(g.Lag(), g.Lost()),
				short.Objects(partitions), short.Objects(members), append([]string{}, g.Unused...),
			}
			data.Add(append(row, o.groupTimeCells(s, g)...)...)
			continue
		}
		if i > 0 {
			s.Println()
		}
		count := cli.Count(len(g.Members), "member")
		if g.MembersErr != nil {
			count = "members unknown"
		}
		s.Printf("Group %s (%s): %s, %s, lag %s\n", g.ID, g.Kind(), g.State, count, lagText(g))
		explainLag(s, g)
		hintAtTransactions(s, blockages[g.ID])
		for _, table := range []cli.Table{partitions, members} {
			if len(table.Rows) > 0 {
				s.Println()
				failures = append(failures, s.Print(table))
			}
		}
	}
	if s.IsData() {
		failures = append(failures, s.Print(data))
	}
	return short.Failures(failures...)
}

// explainLag says what the lag includes and leaves out.
func explainLag(s *short.Session, g *group.Status) {
	if lost := g.Lost(); lost > 0 {
		s.Printf("The group has lost %s to deletion; weir doctor says how to go on.\n",
			cli.Count(lost, "unread record"))
	}
	if n, records := g.Uncommitted(); n > 0 {
		s.Printf("The lag leaves out %s in %s without an offset.\n",
			cli.Count(records, "record"), cli.Count(n, "partition"))
	}
	var skipped int64
	for _, at := range g.Positions {
		skipped += at.Skipped
	}
	if skipped > 0 {
		s.Printf("The lag leaves out %s of transaction markers, aborted records or compacted records.\n",
			cli.Count(skipped, "offset"))
	}
	if len(g.Unused) > 0 {
		s.Printf("The lag includes restored copies that the group has not used: %s.\n", cli.Some(g.Unused))
	}
}

func findBlockages(ctx context.Context, s *short.Session, groups statuses) map[string][]group.Blockage {
	const timeout = 3 * time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	isPartial := func(g *group.Status) bool { return g.LagErr != nil } // a leader may be silent, which is reported
	whole := slices.DeleteFunc(slices.Collect(maps.Values(groups)), isPartial)
	blockages, err := group.FindBlockages(ctx, s.Client, whole...)
	if err != nil {
		s.Hint("it is unknown whether the group waits for a transaction: %v", err)
	}
	return blockages
}

func hintAtTransactions(s *short.Session, blockages []group.Blockage) {
	for _, b := range blockages {
		s.Errorf("%s", b.Explain())
		if b.Link == "" {
			s.Hint("weir transactions list shows the transactions, and weir doctor those that hang")
		}
	}
}

// lostCell is empty where the lag is unknown, because the loss is then unknown too.
func lostCell(lag, lost int64) any {
	if lag < 0 && lost == 0 {
		return nil
	}
	return lost
}

// lagCell shows the lost records beside a lag.
func lagCell(lag string, lost int64) string {
	if lost == 0 {
		return lag
	}
	return fmt.Sprintf("%s (%d lost)", lag, lost)
}

func (o Options) tables(s *short.Session, g *group.Status) (partitions, members cli.Table) {
	showsLost := s.IsData() || g.Lost() > 0
	partitions.Columns = []string{"topic", "partition", "offset", "end", "lag"}
	if showsLost {
		partitions.Columns = append(partitions.Columns, "lost")
	}
	partitions.Columns = slices.Concat(partitions.Columns, o.timeColumns(s), []string{"members"})
	members.Columns = []string{"member", "client", "host", "instance", "partitions"}
	owners := map[client.Partition][]string{} // a share group's partition has several
	for _, m := range g.Members {
		var instance any
		if m.Instance != nil {
			instance = *m.Instance
		}
		members.Add(m.ID, m.Client, m.Host, instance, len(m.Assigned))
		for _, p := range m.Assigned {
			owners[p] = append(owners[p], m.ID)
		}
	}
	for _, p := range group.Sorted(g.Positions) {
		at := g.Positions[p]
		row := []any{p.Topic, p.Partition, short.Number(at.Offset), short.Number(at.End), short.Number(at.Lag)}
		if showsLost {
			row = append(row, lostCell(at.Lag, at.Lost))
		}
		partitions.Add(slices.Concat(row, o.timeCells(s, g.Times[p]), []any{short.List(owners[p])})...)
	}
	return partitions, members
}
