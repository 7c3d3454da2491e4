package liverestore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/restoreplan"
	"weir/internal/addon/mirror/survey"
	"weir/internal/common/base/meaning"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/tool/internal/backupcli"
)

// nameLink returns the same name for a repeated command, and lets restores of other topics run at the same time.
func nameLink(o Options) string {
	if o.isWhole() {
		return "restore-all"
	}
	sum := sha256.Sum256(fmt.Append(nil, slices.Sorted(slices.Values(o.Topics)), o.As))
	return fmt.Sprintf("restore-%x", sum[:6])
}

// nameSource returns the cluster id under which a point is served. The link stores it, and each topic keeps it.
func nameSource(p backup.Summary, until restoreplan.Until) string {
	sum := sha256.Sum256(fmt.Append(nil, p.ClusterID, p.Time.UnixNano()))
	name := fmt.Sprintf("%s%d-%x", meaning.BackupSourcePrefix, p.Number, sum[:6])
	if until.Time.IsZero() {
		return name
	}
	first := until.ListPoints(p.Number)[0]
	return fmt.Sprintf("%s-until-%d%s%d", name, until.Time.UnixMilli(), backup.SourceFirst, first)
}

// isRestored reports whether a restore has created a topic.
func isRestored(t survey.Topic) bool {
	return t.Mirror != nil && backup.ParseSource(t.Mirror.SourceClusterID) > 0
}

// choosePoint prefers the flags, then the point of an earlier run, and then the newest that has the topics.
func (s *session) choosePoint(ctx context.Context) (err error) {
	s.history, err = s.repository.ReadHistory(ctx)
	if err != nil {
		return err
	}
	s.until, err = restoreplan.LocateUntil(ctx, s.history, s.o.Until, time.Now())
	if err != nil {
		return err
	}
	choice := backupcli.Choice{At: s.o.At, Number: s.o.Point}
	link := s.view.State.Link(s.link)
	if link != nil {
		return s.resumePoint(ctx, link.SourceClusterID)
	}
	if choice == (backupcli.Choice{}) {
		restored, err := s.findRestoredPoint(ctx)
		if err != nil {
			return err
		}
		if restored != nil {
			return s.usePoint(ctx, restored)
		}
	}
	chosen, err := choice.Or(s.until.After).Read(ctx, s.repository, s.history, time.Now())
	if err != nil {
		return err
	}
	if err := s.usePoint(ctx, chosen); err != nil {
		return err
	}
	if s.o.isWhole() {
		return backupcli.CheckEmptied(s.point, choice)
	}
	isChosen := choice != backupcli.Choice{}
	if !hasTopics(s.point, s.o.Topics) {
		last, err := s.findLastWithTopics(ctx)
		if err != nil {
			return err
		}
		names := cli.Some(s.o.Topics)
		if isChosen {
			return cli.Failf("point %d lacks %s; the last one before it that does not is --point %d, taken at %s",
				s.point.Number, names, last.Number, backupcli.FormatTime(last.Time))
		}
		s.Printf("Point %d is the last one that has %s.\n", last.Number, names)
		if err := s.usePoint(ctx, last); err != nil {
			return err
		}
	}
	if isChosen {
		return nil
	}
	if s.until.After > 0 { // the time says which topic is meant
		return nil
	}
	s.warnOfEmptied()
	return s.checkRecreated(ctx)
}

// usePoint restores a point, or with --until the state that the points up to it show.
func (s *session) usePoint(ctx context.Context, p *backup.Point) (err error) {
	chosen := restoreplan.Choice{Topics: s.o.Topics, Exclude: s.o.Exclude, AllowGaps: s.o.AllowGaps}
	s.source = nameSource(p.Summary, s.until)
	s.past, err = s.until.Rewind(ctx, s.repository, p, chosen)
	if err != nil {
		return err
	}
	s.point = s.past.Point
	return nil
}

// warnOfEmptied notices a newest point that was taken after the records were deleted.
func (s *session) warnOfEmptied() {
	for _, name := range s.o.Topics {
		t := findTopic(s.point, name)
		if t.CountBytes() == 0 && slices.ContainsFunc(t.Logs, func(l backup.Log) bool { return l.Start > 0 }) {
			s.Warnf("all records of %s were deleted before point %d; --at chooses an earlier one.",
				t.Name, s.point.Number)
		}
	}
}

// resumePoint reads the point of an unfinished restore. An age in --at may mean a later point by now.
func (s *session) resumePoint(ctx context.Context, source string) error {
	number := backup.ParseSource(source)
	if number == 0 {
		return cli.Failf("the restore needs the name %s, which a mirror link has", s.link)
	}
	choice := backupcli.Choice{At: s.o.At, Number: s.o.Point}
	if choice.Number == 0 && !IsFixedTime(choice.At) {
		choice = backupcli.Choice{Number: number}
	}
	p, err := choice.Read(ctx, s.repository, s.history, time.Now())
	if err == nil && nameSource(p.Summary, s.until) != source {
		err = errors.New("this command names another point or backup, or another --until, or cuts elsewhere")
	}
	if err != nil {
		return withHint(fmt.Errorf("a restore of point %d is unfinished, but %w", number, err), s.explainAbandoning())
	}
	s.Printf("This continues the unfinished restore of point %d.\n", number)
	return s.usePoint(ctx, p)
}

// IsFixedTime reports whether a text means the same time when a command is repeated.
func IsFixedTime(text string) bool {
	now := time.Now()
	first, firstErr := amount.Time(text, now)
	second, secondErr := amount.Time(text, now.Add(time.Second))
	return firstErr == nil && secondErr == nil && first.Equal(second)
}

// listRestoredSources returns the cluster ids from which the command's topics were restored.
func (s *session) listRestoredSources() (sources []string) {
	for _, t := range s.view.Topics {
		if !isRestored(t) {
			continue
		}
		isNamed := slices.ContainsFunc(s.o.Topics, func(name string) bool { return t.Name == cmp.Or(s.o.As, name) })
		if isNamed || (s.o.isWhole() && t.Mirror.Link == s.link) {
			sources = append(sources, t.Mirror.SourceClusterID)
		}
	}
	return sources
}

// findRestoredPoint returns the newest point from which the command's topics were restored. It returns nil if one of
// them was not, or if this backup does not have that point.
func (s *session) findRestoredPoint(ctx context.Context) (*backup.Point, error) {
	sources := s.listRestoredSources()
	if len(sources) == 0 || len(sources) < len(s.o.Topics) {
		return nil, nil
	}
	newest := slices.MaxFunc(sources, func(a, b string) int {
		return cmp.Compare(backup.ParseSource(a), backup.ParseSource(b))
	})
	number := backup.ParseSource(newest)
	p, err := s.repository.ReadPoint(ctx, number)
	damage := backup.AsDamage(err)
	switch {
	case damage != nil && damage.Missing:
		return nil, nil
	case err != nil:
		return nil, withHint(fmt.Errorf("an earlier restore used point %d, which cannot be read: %w", number, err),
			"choose another with --point, or "+anotherCopyHint)
	case nameSource(p.Summary, s.until) != newest || !hasTopics(p, s.o.Topics):
		return nil, nil
	}
	return p, nil
}

func findTopic(p *backup.Point, nameOrID string) *backup.Topic {
	for i, t := range p.Topics {
		if t.Name == nameOrID || t.ID.String() == nameOrID {
			return &p.Topics[i]
		}
	}
	return nil
}

func hasTopics(p *backup.Point, names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return findTopic(p, name) == nil })
}

// searchBack visits the readable points below a number, the newest first. visit returns the next such limit.
func (s *session) searchBack(ctx context.Context, below int64, visit func(*backup.Point) int64) error {
	if below <= 1 {
		return nil
	}
	defer s.Status("")
	onDamage := func(number int64, err error) { s.Errorf("Point %d cannot be searched: %v", number, err) }
	return s.history.SearchBack(ctx, below, func(p *backup.Point) int64 {
		s.Status(fmt.Sprintf("searching point %d …", p.Number))
		return visit(p)
	}, onDamage)
}

func (s *session) findLastWithTopics(ctx context.Context) (last *backup.Point, err error) {
	err = s.searchBack(ctx, s.point.SkipBack(s.o.Topics...), func(p *backup.Point) int64 {
		if !hasTopics(p, s.o.Topics) {
			return p.SkipBack(s.o.Topics...)
		}
		last = p
		return 0
	})
	if err == nil && last == nil {
		lacking := slices.IndexFunc(s.o.Topics, func(name string) bool { return findTopic(s.point, name) == nil })
		err = fmt.Errorf("no point up to %d has %s%s", s.point.Number,
			strings.Join(s.o.Topics, " together with "), backupcli.SuggestTopic(s.point, s.o.Topics[lacking]))
		return nil, withHint(err, backupcli.AdviseListing(s.point))
	}
	return last, err
}

// checkRecreated refuses to guess between two topics of one name. Often a producer has created the second.
func (s *session) checkRecreated(ctx context.Context) error {
	for _, name := range s.o.Topics {
		newest := findTopic(s.point, name)
		if newest.Name != name { // an id is unambiguous
			continue
		}
		older, err := s.findPredecessor(ctx, newest)
		if err != nil {
			return err
		}
		if older != nil {
			err := fmt.Errorf("topic %s was deleted and created again after %s; "+
				"add --point %d for the old one (%s), or --point %d for the new one (%s)",
				name, backupcli.FormatTime(older.Time), older.Number, cli.Size(findTopic(older, name).CountBytes()),
				s.point.Number, cli.Size(newest.CountBytes()))
			return withHint(err, "an earlier restore also counts as a new topic; "+
				"weir backup list --from URL shows the other points, and which are incomplete")
		}
	}
	return nil
}

// findPredecessor returns the last point with an earlier topic of the same name, or nil.
func (s *session) findPredecessor(ctx context.Context, newest *backup.Topic) (older *backup.Point, err error) {
	// A name that was free for this many points belongs to an unrelated topic.
	const maxAbsence = 100
	name := newest.Name
	absence := 0
	err = s.searchBack(ctx, min(findFirstRun(newest), s.point.SkipBack(name)), func(p *backup.Point) int64 {
		switch t := findTopic(p, name); {
		case t == nil && absence < maxAbsence:
			absence++
			return p.SkipBack(name)
		case t != nil && t.ID == newest.ID:
			return min(findFirstRun(t), p.SkipBack(name))
		case t != nil:
			older = p
		}
		return 0
	})
	if err != nil || older == nil || s.point.Number <= older.Number+maxAbsence {
		return older, err
	}
	// The search may have skipped the points without the name.
	later, err := s.repository.ReadPoint(ctx, older.Number+maxAbsence+1)
	if backup.AsDamage(err) != nil {
		return older, nil
	}
	if err != nil || findTopic(later, name) == nil {
		return nil, err
	}
	return older, nil
}

// findFirstRun returns a point since which the backup has had the topic.
func findFirstRun(t *backup.Topic) int64 {
	return slices.MinFunc(t.Logs, func(a, b backup.Log) int { return cmp.Compare(a.Run, b.Run) }).Run
}
