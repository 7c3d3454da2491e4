package liverestore

import (
	"context"
	"maps"
	"slices"

	"weir/internal/addon/backup"
	"weir/internal/addon/mirror/survey"
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
)

// finish does the work that restores have left. It needs no link, and so works with Apache Kafka.
func (s *session) finish(ctx context.Context) (err error) {
	s.view, err = s.reader.ReadSource(ctx)
	if err != nil {
		return err
	}
	for _, name := range slices.Concat(s.o.Topics, s.o.Exclude) {
		if !slices.ContainsFunc(s.view.Topics, func(t survey.Topic) bool { return isNamed(&t, name) }) {
			return cli.Failf("the cluster has no topic %.300q; restore it first, without --finish", name)
		}
	}
	held, err := s.readHolds(ctx)
	if err != nil {
		return err
	}
	isStarting, err := s.startShareGroups(ctx, listShareGroups(held))
	if err != nil {
		return err
	}
	if isStarting {
		s.Println("The retention stays off, because these groups have not read the restored records yet. " +
			"Run this command with --execute before you start their consumers, and again once they have caught up.")
		return nil
	}
	return s.restoreRetentions(ctx, slices.DeleteFunc(held, func(t heldTopic) bool { return !t.KeepsRecords() }))
}

func isNamed(t *survey.Topic, names ...string) bool {
	return slices.Contains(names, t.Name) || slices.Contains(names, t.ID.String())
}

func (s *session) isChosen(t *survey.Topic) bool {
	return !isNamed(t, s.o.Exclude...) && (s.o.isWhole() || isNamed(t, s.o.Topics...))
}

func listShareGroups(held []heldTopic) []backup.Group {
	offsets := map[string][]backup.Offset{}
	for _, t := range held {
		for _, start := range t.Starts {
			o := backup.Offset{Topic: t.name, Partition: start.Partition, Offset: start.Offset}
			offsets[start.Group] = append(offsets[start.Group], o)
		}
	}
	var groups []backup.Group
	for _, id := range slices.Sorted(maps.Keys(offsets)) {
		groups = append(groups, backup.Group{ID: id, Share: true, Offsets: offsets[id]})
	}
	return groups
}

// startShareGroups sets the start offsets that a rebuild by Weir 0.8 or earlier has left in the cluster's metadata, and
// reports whether any were due.
func (s *session) startShareGroups(ctx context.Context, groups []backup.Group) (bool, error) {
	states, err := s.compareGroups(ctx, groups)
	if err != nil {
		return false, err
	}
	s.printGroups(states)
	// A group that has members gets its positions in a later run, and needs the records until then.
	isStarting := slices.ContainsFunc(states, func(g groupState) bool { return len(g.missing) > 0 })
	if !s.o.Execute {
		return isStarting, nil
	}
	states, err = s.setPositions(ctx, groups)
	var started []backup.Group
	for _, g := range states {
		if g.err != nil || len(g.missing) > 0 {
			s.reportGroups([]groupState{g})
		} else {
			started = append(started, g.Group)
		}
	}
	if err := admin.RunEach(started, func(g backup.Group) error { return s.releaseStarts(ctx, g) }); err != nil {
		return false, err
	}
	return isStarting, err
}
