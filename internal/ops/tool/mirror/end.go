package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/internal/addon/mirror/cutover"
	"weir/internal/addon/mirror/survey"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/escape"
	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// recentContact is how lately the source must have responded to count as reachable.
const recentContact = 5 * time.Second

// end is --promote and --failover.
func (s *session) end(ctx context.Context) error {
	link, topics, selects, err := s.selectTopics()
	if err != nil {
		return err
	}
	o := cutover.Options{Goal: cutover.Goal(s.o.Action), Selects: selects, Quiet: s.o.Quiet}
	switch {
	case s.o.Cancel:
		return s.cancel(ctx, o)
	case len(topics) == 0:
		s.warnOfFirst(s.view.Problems(link))
		return withHint(fmt.Errorf("link %s has mirrored no topic, so there is nothing to take over", link.Name),
			"--describe shows the link, and --delete removes it")
	case !s.o.Execute:
		s.noteUnprotected(ctx, topics)
		return short.Failures(s.previewEnd(link, topics), s.checkPromotion(link), s.checkSchemasCopied(link, topics))
	}
	if err := s.checkPromotion(link); err != nil {
		return err
	}
	if err := s.checkSchemasCopied(link, topics); err != nil {
		return err
	}
	s.printNotes(s.missingNotes(link))
	if err := s.confirmFailover(ctx, link, topics); err != nil {
		return err
	}
	// A link stops reporting the topics that it leaves out once it is closed, which a cutover does before it ends.
	status := s.view.Links[link.Name]
	o.Progress = func(r cutover.Report) {
		if slices.ContainsFunc(r.Topics, func(t cutover.TopicReport) bool { return t.State == mirror.Draining }) && r.Link.Topics.AgeMs >= 0 {
			status = r.Link
		}
	}
	report, err := s.drive(ctx, o)
	shown := s.showEnd(link, report, s.leftOut(status))
	s.noteUnprotected(ctx, topics)
	switch {
	case err != nil:
	case countActive(topics) == 0:
		s.Hint("these topics had ended before this command; what the source has got since then is neither copied nor counted")
	case s.o.Action == Failover && s.sourceResponds(link) && len(partitionProblems(topics)) < survey.Summarize(topics...).Partitions:
		s.Hint("the source responded a moment ago, and what its clients write is no longer copied; move them here, or end a rehearsal with --rejoin")
	}
	return short.Failures(shown, s.explain(report, err))
}

// checkPromotion refuses to promote records without their schemas, or a whole link that lacks topics of the source.
func (s *session) checkPromotion(link *mirror.Link) error {
	if s.o.Action != Promote || link.Closed {
		return nil
	}
	if cause := explainMissingSchemas(s.view.Links[link.Name]); cause != "" {
		return withHint(errors.New(cause), schemasAdvice)
	}
	if s.o.Topics != nil {
		return nil
	}
	if link.Paused {
		return withHint(errors.New("the link is paused, so it may lack new topics of the source"), "--resume it first, or choose the topics with --topics")
	}
	missed := s.leftOut(s.view.Links[link.Name])
	if s.warnOfFirst(missed); missed == nil {
		return nil
	}
	return withHint(errors.New("the link lacks topics that it selects, so a promotion would leave their records behind"),
		"remove the cause, leave them out with --alter --exclude-topics, or choose the topics to promote with --topics")
}

// leftOut describes the selected topics that have no mirror. They do not matter to a command with --topics.
func (s *session) leftOut(status mirror.LinkStatus) (lines []string) {
	if s.o.Topics != nil {
		return nil
	}
	for _, name := range status.Conflicts {
		lines = append(lines, name+": the link selects it, but has not mirrored it, because this cluster has another topic with that name")
	}
	for _, name := range status.Denied {
		if t := s.view.Topic(name); t == nil || t.Mirror == nil {
			lines = append(lines, name+": the link selects it, but has not mirrored it, because it lacks rights on the source")
		}
	}
	if problem := status.Topics.Problem; lines == nil && problem.Cause != "" && status.Matched > len(s.view.Mirrors(s.o.Name)) {
		lines = append(lines, "some selected topics are not mirrored: "+problem.Message)
	}
	return lines
}

func (s *session) sourceResponds(link *mirror.Link) bool {
	status, reported := s.view.Links[link.Name]
	return reported && status.Problem.Cause == "" && status.ContactAgeMs >= 0 && status.ContactAgeMs < recentContact.Milliseconds()
}

// cancel also opens the link again, because a failover closes it at its start, and a closed link mirrors no new topics.
func (s *session) cancel(ctx context.Context, o cutover.Options) error {
	o.Goal = cutover.Cancel
	report, err := s.drive(ctx, o)
	if err != nil {
		return s.explain(report, err)
	}
	ended := countEnded(report)
	if ended > 0 && ended == len(report.Topics) {
		return withHint(errors.New("it is too late to cancel: the topics have ended, and take writes here"), endedAdvice)
	}
	if err := s.read(ctx); err != nil {
		return err
	}
	link, err := s.link()
	if err != nil {
		return err
	}
	if link.Closed && o.Selects == nil {
		if err := s.changeLink(ctx, link, func(next *mirror.Link) { next.Closed = false }); err != nil {
			return err
		}
	}
	s.Reportf("Cancelled. Link %s goes on mirroring %s.", link.Name, cli.Count(len(report.Topics)-ended, "topic"))
	if ended > 0 {
		s.Reportf("It was too late for %s, which can be written here.", cli.Count(ended, "topic"))
	}
	return nil
}

func (s *session) previewEnd(link *mirror.Link, topics []survey.Topic) error {
	report, n := cutover.Preview(s.view, link.Name, topics), countActive(topics)
	if err := s.Print(s.cutTable(report)); err != nil {
		return err
	}
	s.printNotes(survey.Omissions(report.Link), s.missingNotes(link))
	s.warnOfFirst(slices.Concat(s.view.Problems(link), partitionProblems(topics), report.ListMissingHeads()))
	if n == 0 {
		s.Reportf("\nThese topics have ended, and take writes here.")
		if s.o.Action == Failover {
			s.reportLosses(report, "are")
		}
		return nil
	}
	if s.o.Action == Promote {
		s.Reportf("\nStop the producers and consumers on the source. Once it has had no new records for %s and all are copied, %s will take writes here.",
			s.o.Quiet, cli.Count(n, "topic"))
		s.reportGroups(link, report.Link)
		s.announcePreview("promote")
		return nil
	}
	s.Reportf("\n%s will stop copying and take writes here.", cli.Count(n, "topic"))
	s.reportLosses(report, "will be")
	s.reportGroups(link, report.Link)
	if backlog, age := measureBacklog(s.view, link.Name, topics); backlog > 0 && age < recentContact {
		s.warnOfBacklog(backlog)
	} else if s.sourceResponds(link) {
		s.Hint("the source responded a moment ago; if it is still there, --promote loses nothing")
	}
	s.announcePreview("fail over")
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
	observe := o.Progress
	o.Progress = func(r cutover.Report) {
		if observe != nil {
			observe(r)
		}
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
	case (s.o.Action == Reverse || s.o.Action == Rejoin) && errors.Is(err, cutover.ErrBlocked):
		hint += "; --drop-without-copy gives up records that cannot be kept"
	case s.o.Action == Promote && errors.Is(err, cutover.ErrBlocked):
		hint = "remove the cause, or end those topics as they are with --failover --topics, and run the command again; --promote --cancel goes back to mirroring"
	case s.o.Action == Promote:
		hint += "; --promote --cancel goes back to mirroring, and --failover ends without the source"
	}
	return withHint(fmt.Errorf("--%s is unfinished: %w", s.o.Action, err), hint)
}

func (s *session) showEnd(link *mirror.Link, report cutover.Report, missed []string) error {
	if err := s.Print(s.cutTable(report)); err != nil {
		return err
	}
	if n := countEnded(report); n < len(report.Topics) {
		s.Reportf("\nTopics that take writes: %d of %d.", n, len(report.Topics))
	} else {
		s.Reportf("\nDone: %s of link %s can be written. Point the clients at this cluster.",
			cli.Count(n, "topic"), link.Name)
	}
	s.printNotes(survey.Omissions(report.Link))
	missed = append(missed, report.ListMissingHeads()...)
	if s.o.Action == Failover {
		s.reportLosses(report, "are")
		s.warnOfFirst(missed)
		return nil
	}
	for _, t := range report.Topics {
		if t.Overrun > 0 {
			missed = append(missed,
				fmt.Sprintf("%s: the source got %s after the cut, from a producer that had not stopped",
					t.Name, cli.Count(t.Overrun, "record")))
		}
	}
	if s.warnOfFirst(missed); missed != nil {
		return withHint(errors.New("this cluster lacks records of the source"), "they are still there; copy them before you give the source up")
	}
	return nil
}

func (s *session) cutTable(report cutover.Report) cli.Table {
	table := cli.Table{Columns: []string{"topic", "partition", "state", "cut", "sourceEnd", "missing", s.durationColumn("lastContact"), "openTransactions"}}
	for _, t := range report.Topics {
		state := s.view.State.Summarize(&mirror.Topic{Link: s.o.Name, State: t.State, How: t.How}).Phase()
		for _, p := range t.Partitions {
			var open any = len(p.Open)
			if !p.OpenKnown {
				open = nil
			} else if s.IsData() {
				open = short.List(p.Open)
			}
			missing := s.markUnknown(short.Number(p.Missing()), p.Missing() < 0)
			table.Add(t.Name, p.Partition, state, short.Number(p.Cut), short.Number(p.SourceEnd), missing,
				s.durationCell(p.ContactAgeMs), open)
		}
	}
	return table
}

func (s *session) reportLosses(report cutover.Report, tense string) {
	report.Topics = slices.DeleteFunc(slices.Clone(report.Topics), func(t cutover.TopicReport) bool {
		return t.State == mirror.Ended && t.How == mirror.Promote
	})
	if len(report.Topics) == 0 {
		return
	}
	var missing, unknown, unlisted int64
	for _, t := range report.Topics {
		for _, p := range t.Partitions {
			missing += max(0, p.Missing())
			if p.Missing() < 0 {
				unknown++
			}
			if p.Stop.Cause != "" {
				s.Reportf("%s-%d had stopped (%s), so it may lack more records than are counted: %s", t.Name, p.Partition, p.Stop.Cause, p.Stop.Message)
			}
			if !p.OpenKnown {
				unlisted++
			}
		}
	}
	if missing == 0 && unknown > 0 {
		s.Reportf("Missing here: an unknown number of records.")
	} else {
		s.Reportf("Missing here: %s that the source was seen to have, and all that it took after the last contact.",
			cli.Count(missing, "record"))
	}
	if unknown > 0 {
		s.Reportf("For %s the source's end is not known.", cli.Count(unknown, "partition"))
	}
	if unlisted > 0 {
		s.Reportf("For %s it is not known which transactions were open.", cli.Count(unlisted, "partition"))
	}
	s.warnOfSkippedInputs(report)
	splits := report.Splits()
	if len(splits) > 0 {
		s.Reportf("These open transactions %s aborted here. The source may have committed them, and other partitions may have the commit:", tense)
	}
	for _, split := range splits {
		s.Reportf("  producer %d on %s-%d from offset %d", split.ProducerID, split.Topic, split.Partition, split.From)
	}
	s.Reportf("A transaction can also be split if all its records on one partition are among the missing ones.")
}
