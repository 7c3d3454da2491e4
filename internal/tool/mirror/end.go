package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/internal/base/clock"
	"weir/internal/base/escape"
	"weir/internal/cli"
	"weir/internal/metadata/mirror"
	"weir/internal/mirror/cutover"
	"weir/internal/mirror/survey"
	"weir/internal/tool/internal/short"
)

// recentContact is how lately the source must have responded to count as reachable.
const recentContact = 5 * time.Second

// end is --promote and --failover.
func (s *session) end(ctx context.Context) error {
	link, topics, selects, err := s.chosen()
	if err != nil {
		return err
	}
	o := cutover.Options{Goal: cutover.Goal(s.o.Action), Selects: selects, Quiet: s.o.Quiet}
	switch {
	case s.o.Cancel:
		o.Goal = cutover.Cancel
		report, err := s.drive(ctx, o)
		if err == nil {
			s.Reportf("Cancelled. Link %s goes on mirroring.", link.Name)
		}
		return s.explain(report, err)
	case !s.o.Execute:
		return s.previewEnd(link, topics)
	case o.Goal == cutover.Promote && link.Paused && selects == nil && !link.Closed:
		return withHint(errors.New("the link is paused, so it may lack new topics of the source"), "--resume it first, or choose the topics with --topics")
	}
	report, err := s.drive(ctx, o)
	return short.Failures(s.showEnd(link, report), s.explain(report, err))
}

func (s *session) previewEnd(link *mirror.Link, topics []survey.Topic) error {
	report, n := cutover.Preview(topics, s.view.Links[link.Name]), countActive(topics)
	if err := s.Print(s.cutTable(report)); err != nil {
		return err
	}
	s.printOmissions(report.Link)
	s.warnOfFirst(slices.Concat(s.view.Problems(link), troubles(topics)))
	if s.o.Action == Promote {
		s.Reportf("\nStop the producers and consumers on the source. Once it has had no new records for %s and all are copied, %s will take writes here.",
			s.o.Quiet, short.Count(n, "topic"))
		s.isPreview("promote")
		return nil
	}
	s.Reportf("\n%s will stop copying and take writes here.", short.Count(n, "topic"))
	s.reportLosses(report, "will be")
	if age := s.view.Links[link.Name].ContactAgeMs; age >= 0 && age < recentContact.Milliseconds() && len(s.view.Problems(link)) == 0 {
		s.Hint("the source responded a moment ago; if it is still there, --promote loses nothing")
	}
	s.isPreview("fail over")
	return nil
}

// drive runs a cutover, and says what it is waiting for.
func (s *session) drive(ctx context.Context, o cutover.Options) (cutover.Report, error) {
	const logInterval = 5 * time.Second
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	defer s.Status("")
	nextLine := time.Now().Add(logInterval / 2)
	o.Link, o.Clock, o.Interval = s.o.Name, clock.System{}, pollInterval
	o.Progress = func(r cutover.Report) {
		if len(r.Waits) == 0 {
			return
		}
		line := "waiting for " + r.Waits[0].String()
		if len(r.Waits) > 1 {
			line += fmt.Sprintf(" (and %d more)", len(r.Waits)-1)
		}
		if s.o.Action == Promote && r.Link.Problem.Cause != "" {
			line += "; --failover ends without the source"
		}
		if n := countEnded(r); n > 0 {
			line = fmt.Sprintf("%d of %d topics take writes; %s", n, len(r.Topics), line)
		}
		if s.Status(fmt.Sprintf("%.120s", escape.Text(line))); !s.Live && time.Now().After(nextLine) {
			s.Errorf("%s", line)
			nextLine = time.Now().Add(logInterval)
		}
	}
	return cutover.Run(ctx, s.reader, o)
}

func countEnded(r cutover.Report) (n int) {
	for _, t := range r.Topics {
		if t.State == mirror.Ended {
			n++
		}
	}
	return n
}

// explain says what an unfinished run was waiting for, and how to go on.
func (s *session) explain(report cutover.Report, err error) error {
	if err == nil || survey.IsFinal(err) {
		return err
	}
	var lines []string
	for _, w := range report.Waits {
		if w.Final || !errors.Is(err, cutover.ErrBlocked) {
			lines = append(lines, w.String())
		}
	}
	s.warnOfFirst(lines)
	hint := "the same command continues from here"
	switch {
	case s.o.Cancel:
		hint = "finish those topics with --promote or --failover"
	case s.o.Action == Reverse && errors.Is(err, cutover.ErrBlocked):
		hint += "; --drop-without-copy gives up records that cannot be kept"
	case s.o.Action == Promote:
		hint += "; --promote --cancel goes back to mirroring, and --failover ends without the source"
	}
	return withHint(fmt.Errorf("--%s is unfinished: %w", s.o.Action, err), hint)
}

func (s *session) showEnd(link *mirror.Link, report cutover.Report) error {
	if err := s.Print(s.cutTable(report)); err != nil {
		return err
	}
	if n := countEnded(report); n < len(report.Topics) {
		s.Reportf("\nTopics that take writes: %d of %d.", n, len(report.Topics))
	} else {
		s.Reportf("\nDone: %s of link %s can be written. Point the clients at this cluster.", short.Count(n, "topic"), link.Name)
	}
	s.printOmissions(report.Link)
	if s.o.Action == Failover {
		s.reportLosses(report, "are")
		return nil
	}
	var missed []string
	for _, t := range report.Topics {
		if t.Overrun > 0 {
			missed = append(missed, fmt.Sprintf("%s: the source got %s after the cut, from a producer that had not stopped", t.Name, short.Count(t.Overrun, "record")))
		}
	}
	if s.o.Topics == nil {
		for _, name := range slices.Concat(report.Link.Conflicts, report.Link.Denied) {
			missed = append(missed, name+": the link selects it, but has not mirrored it")
		}
	}
	if s.warnOfFirst(missed); missed != nil {
		return withHint(errors.New("this cluster lacks records of the source"), "they are still there; copy them before you give the source up")
	}
	return nil
}

func (s *session) cutTable(report cutover.Report) cli.Table {
	table := cli.Table{Columns: []string{"topic", "partition", "state", "cut", "sourceEnd", "missing", s.spanColumn("lastContact"), "openTransactions"}}
	for _, t := range report.Topics {
		state := survey.Phase(s.view.State, &mirror.Topic{Link: s.o.Name, State: t.State, How: t.How})
		for _, p := range t.Partitions {
			var open any = len(p.Open)
			if !p.OpenKnown {
				open = nil
			} else if s.IsData() {
				open = short.List(p.Open)
			}
			table.Add(t.Name, p.Partition, state, short.Number(p.Cut), short.Number(p.SourceEnd), short.Number(p.Missing()), s.span(p.ContactAgeMs), open)
		}
	}
	return table
}

func (s *session) reportLosses(report cutover.Report, tense string) {
	var missing, unknown, unlisted int64
	for _, t := range report.Topics {
		if t.State == mirror.Ended && t.How == mirror.Promote {
			continue
		}
		for _, p := range t.Partitions {
			if missing += max(0, p.Missing()); p.Missing() < 0 {
				unknown++
			}
			if !p.OpenKnown {
				unlisted++
			}
		}
	}
	s.Reportf("Missing here: %s that the source was seen to have, and all that it took after the last contact.", short.Count(missing, "record"))
	if unknown > 0 {
		s.Reportf("For %s the source's end is not known.", short.Count(unknown, "partition"))
	}
	if unlisted > 0 {
		s.Reportf("For %s it is not known which transactions were open.", short.Count(unlisted, "partition"))
	}
	splits := report.Splits()
	if len(splits) > 0 {
		s.Reportf("These open transactions %s aborted here. The source may have committed them, and other partitions may have the commit:", tense)
	}
	for _, split := range splits {
		s.Reportf("  producer %d on %s-%d from offset %d", split.ProducerID, split.Topic, split.Partition, split.From)
	}
	s.Reportf("A transaction can also be split if all its records on one partition are among the missing ones.")
}
