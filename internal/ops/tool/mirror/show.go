package mirror

import (
	"cmp"
	"context"
	"slices"
	"time"

	"weir/internal/addon/mirror/survey"
	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

func (s *session) list(context.Context) error {
	t := cli.Table{Columns: []string{"name", "source", "state", "topics", "partitions", "stopped", "lag", s.durationColumn("lagTime"), "problems"}}
	for link := range s.view.State.Links() {
		topics := s.view.Mirrors(link.Name)
		sum := survey.Summarize(topics...)
		lag, lagMs := s.view.KnownLag(topics...)
		active := countActive(topics) > 0
		t.Add(link.Name, link.Bootstrap, s.view.LinkPhase(link), countActive(topics), sum.Partitions, sum.Stopped,
			s.markUnknown(short.Number(lag), active && lag < 0),
			s.markUnknown(s.durationCell(lagMs), active && lagMs < 0),
			len(s.view.Problems(link))+len(partitionProblems(topics)))
	}
	if len(t.Rows) == 0 {
		s.Hint("this cluster has no links; weir mirror --create makes one")
	}
	return s.Print(t)
}

func (s *session) describe(context.Context) error {
	link, topics, _, err := s.selectTopics()
	if err != nil {
		return err
	}
	status, reported := s.view.Links[link.Name]
	if !reported {
		status.Groups.AgeMs = -1
	}
	partitions, problems := s.partitionTable(topics), s.view.Problems(link)
	notes := slices.Concat(survey.Omissions(status), selectionNotes(link, topics), s.missingNotes(link))
	if s.IsData() {
		t := cli.Table{Columns: []string{
			"name", "source", "sourceClusterId", "state", "topics", "excludeTopics", "groups", "excludeGroups", "acls", "throttle",
			"groupsCopied", "groupsAgeMs", "notes", "problems", "partitions",
		}}
		t.Add(link.Name, link.Bootstrap, optional(link.SourceClusterID), s.view.LinkPhase(link), link.Topics, optional(link.ExcludeTopics),
			optional(link.Groups), optional(link.ExcludeGroups), optional(link.ACLs), link.BytesPerSecond,
			status.Groups.Count, short.Number(status.Groups.AgeMs), short.List(notes), short.List(problems), short.Objects(partitions))
		return s.Print(t)
	}
	s.Printf("Link %s from %s (cluster %s): %s\n", link.Name, link.Bootstrap, cmp.Or(link.SourceClusterID, "unknown"), s.view.LinkPhase(link))
	s.printSelection(link)
	s.reportGroups(link, status)
	s.printNotes(notes)
	for _, problem := range problems {
		s.Printf("Problem: %s\n", problem)
	}
	s.Println()
	return s.Print(partitions)
}

// reportGroups names the right that is needed, because a source hides the other groups without an error.
func (s *session) reportGroups(link *mirror.Link, status mirror.LinkStatus) {
	if _, reported := s.view.Links[link.Name]; !reported || status.Groups.AgeMs < 0 || link.Paused {
		return
	}
	if status.GroupsPending && link.Groups != "" {
		s.Reportf("The link is not copying the offsets of groups yet.")
		return
	}
	age := (time.Duration(status.Groups.AgeMs) * time.Millisecond).Round(100 * time.Millisecond)
	s.Reportf("The offsets of %s were copied %s ago.", cli.Count(status.Groups.Count, "group"), age)
	if status.Groups.Count == 0 && len(status.ActiveGroups) == 0 && link.Groups != "" {
		s.Hint("the link sees only the groups on which it has DESCRIBE")
	}
}

func (s *session) printNotes(notes ...[]string) {
	for _, note := range slices.Concat(notes...) {
		s.Reportf("Note: %s", note)
	}
}

func selection(include, exclude string) string {
	if include != "" && exclude != "" {
		return include + " except " + exclude
	}
	return cmp.Or(include, "none")
}

func (s *session) printSelection(link *mirror.Link) {
	throttle := "none"
	if link.BytesPerSecond > 0 {
		throttle = cli.Size(link.BytesPerSecond) + "/s per broker"
	}
	s.Reportf("Topics: %s; groups: %s; ACLs: %s; throttle: %s", selection(link.Topics, link.ExcludeTopics),
		selection(link.Groups, link.ExcludeGroups), selection(link.ACLs, ""), throttle)
}

// partitionTable shows, as the end of a mirror that has ended, its cut.
func (s *session) partitionTable(topics []survey.Topic) cli.Table {
	table := cli.Table{Columns: []string{"topic", "partition", "state", "end", "sourceEnd", "lag", s.durationColumn("lagTime"), "problem"}}
	for _, t := range topics {
		if t.Name == "" {
			table.Add(t.String(), nil, s.view.State.Summarize(t.Mirror).Phase(), nil, nil, nil, nil, "this client may not describe the topic")
		}
		for i, p := range t.Partitions {
			status := *cmp.Or(p.Status, &mirror.Status{End: -1, SourceEnd: -1, LagMs: -1})
			if i < len(t.Mirror.Cuts) {
				status.End = t.Mirror.Cuts[i].Offset
			}
			state, trouble := s.view.State.Summarize(t.Mirror).Phase(), cmp.Or(p.Trouble(), p.DescribeMissingHead())
			if _, stopped := p.Problem(); stopped && slices.Contains([]mirror.State{mirror.Mirroring, mirror.Paused}, t.Mirror.State) {
				state = "stopped"
			} else if t.Mirror.Err != nil {
				trouble = t.Mirror.Err.Error()
			}
			lag, lagMs, active := s.view.CurrentLag(t, p), status.LagMs, !t.Mirror.Writable()
			alone := survey.Topic{Mirror: t.Mirror, Partitions: []survey.Partition{p}}
			if _, ms := s.view.KnownLag(alone); active && ms < 0 {
				lagMs = -1
			}
			table.Add(t.Name, p.ID, state, short.Number(status.End), short.Number(status.SourceEnd),
				s.markUnknown(short.Number(lag), active && lag < 0),
				s.markUnknown(s.durationCell(lagMs), active && lagMs < 0), optional(trouble))
		}
	}
	return table
}
