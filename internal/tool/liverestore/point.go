package liverestore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/backup"
	"weir/internal/base/meaning"
	"weir/internal/cli"
	"weir/internal/cli/amount"
	"weir/internal/mirror/survey"
	"weir/internal/tool/internal/backupcli"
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
func nameSource(p backup.Summary) string {
	sum := sha256.Sum256(fmt.Append(nil, p.ClusterID, p.Time.UnixNano()))
	return fmt.Sprintf("%s%d-%x", meaning.BackupSourcePrefix, p.Number, sum[:6])
}

// parseSource returns the number of the point in a result of nameSource, or else 0.
func parseSource(clusterID string) int64 {
	rest, isPoint := strings.CutPrefix(clusterID, meaning.BackupSourcePrefix)
	digits, _, _ := strings.Cut(rest, "-")
	number, err := strconv.ParseInt(digits, 10, 64)
	if !isPoint || err != nil {
		return 0
	}
	return number
}

// isRestored reports whether a restore has created a topic.
func isRestored(t survey.Topic) bool {
	return t.Mirror != nil && parseSource(t.Mirror.SourceClusterID) > 0
}

// choosePoint prefers the flags, then the point of an earlier run, and then the newest that has the topics.
func (s *session) choosePoint(ctx context.Context) (err error) {
	choice := backupcli.Choice{At: s.o.At, Number: s.o.Point}
	link := s.view.State.Link(s.link)
	if link != nil {
		return s.resumePoint(ctx, link.SourceClusterID)
	}
	if choice == (backupcli.Choice{}) {
		s.point, err = s.findRestoredPoint(ctx)
		if s.point != nil || err != nil {
			return err
		}
	}
	s.point, err = backupcli.ReadPoint(ctx, s.repository, choice, time.Now())
	if err != nil {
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
		s.point = last
	}
	if isChosen {
		return nil
	}
	s.warnOfEmptied()
	return s.checkRecreated(ctx)
}

// warnOfEmptied notices a newest point that was taken after the records were deleted.
func (s *session) warnOfEmptied() {
	for _, name := range s.o.Topics {
		t := findTopic(s.point, name)
		if t.CountBytes() == 0 && slices.ContainsFunc(t.Logs, func(l backup.Log) bool { return l.Start > 0 }) {
			s.Printf("Warning: all records of %s were deleted before point %d; --at chooses an earlier one.\n",
				t.Name, s.point.Number)
		}
	}
}

// resumePoint reads the point of an unfinished restore. An age in --at may mean a later point by now.
func (s *session) resumePoint(ctx context.Context, source string) (err error) {
	number := parseSource(source)
	if number == 0 {
		return cli.Failf("the restore needs the name %s, which a mirror link has", s.link)
	}
	choice := backupcli.Choice{At: s.o.At, Number: s.o.Point}
	if choice.Number == 0 && !isFixedTime(choice.At) {
		choice = backupcli.Choice{Number: number}
	}
	s.point, err = backupcli.ReadPoint(ctx, s.repository, choice, time.Now())
	if err == nil && nameSource(s.point.Summary) != source {
		err = errors.New("this command names another point or backup")
	}
	if err != nil {
		return withHint(fmt.Errorf("a restore of point %d is unfinished, but %w", number, err), s.explainAbandoning())
	}
	s.Printf("This continues the unfinished restore of point %d.\n", number)
	return nil
}

func isFixedTime(text string) bool {
	now := time.Now()
	first, firstErr := amount.Time(text, now)
	second, secondErr := amount.Time(text, now.Add(time.Second))
	return firstErr == nil && secondErr == nil && first.Equal(second)
}

// findRestoredPoint returns the newest point from which the command's topics were restored. It returns nil if one of
// them was not, or if this backup does not have that point.
func (s *session) findRestoredPoint(ctx context.Context) (*backup.Point, error) {
	var sources []string
	for _, t := range s.view.Topics {
		if !isRestored(t) {
			continue
		}
		isNamed := slices.ContainsFunc(s.o.Topics, func(name string) bool { return t.Name == cmp.Or(s.o.As, name) })
		if isNamed || (s.o.isWhole() && t.Mirror.Link == s.link) {
			sources = append(sources, t.Mirror.SourceClusterID)
		}
	}
	if len(sources) == 0 || len(sources) < len(s.o.Topics) {
		return nil, nil
	}
	newest := slices.MaxFunc(sources, func(a, b string) int { return cmp.Compare(parseSource(a), parseSource(b)) })
	number := parseSource(newest)
	p, err := s.repository.ReadPoint(ctx, number)
	damage := backup.AsDamage(err)
	switch {
	case damage != nil && damage.Missing:
		return nil, nil
	case err != nil:
		return nil, withHint(fmt.Errorf("an earlier restore used point %d, which cannot be read: %w", number, err),
			"choose another with --point, or "+anotherCopyHint)
	case nameSource(p.Summary) != newest || !hasTopics(p, s.o.Topics):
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
	listed, err := s.repository.List(ctx)
	if err != nil {
		return err
	}
	for _, l := range slices.Backward(listed) {
		if l.Number >= below {
			continue
		}
		s.Status(fmt.Sprintf("searching point %d …", l.Number))
		p, err := s.repository.ReadPoint(ctx, l.Number)
		switch {
		case backup.AsDamage(err) != nil:
			s.Errorf("Point %d cannot be searched: %v", l.Number, err)
		case err != nil:
			return err
		default:
			below = visit(p)
		}
	}
	return nil
}

func (s *session) findLastWithTopics(ctx context.Context) (last *backup.Point, err error) {
	err = s.searchBack(ctx, s.point.Number, func(p *backup.Point) int64 {
		if !hasTopics(p, s.o.Topics) {
			return p.Number
		}
		last = p
		return 0
	})
	if err == nil && last == nil {
		err = cli.Failf("no point up to %d has %s; weir backup list --point %d shows the topics",
			s.point.Number, strings.Join(s.o.Topics, " together with "), s.point.Number)
	}
	return last, err
}

// checkRecreated refuses to guess between two topics of one name. Often a producer has created the second.
func (s *session) checkRecreated(ctx context.Context) error {
	// A name that was free for this many points belongs to an unrelated topic.
	const maxAbsence = 100
	for _, name := range s.o.Topics {
		newest := findTopic(s.point, name)
		if newest.Name != name { // an id is unambiguous
			continue
		}
		var older *backup.Point
		absence := 0
		err := s.searchBack(ctx, findFirstRun(newest), func(p *backup.Point) int64 {
			switch t := findTopic(p, name); {
			case t == nil && absence < maxAbsence:
				absence++
				return p.Number
			case t != nil && t.ID == newest.ID:
				return findFirstRun(t)
			case t != nil:
				older = p
			}
			return 0
		})
		if err != nil {
			return err
		}
		if older != nil {
			return cli.Failf("topic %s was deleted and created again after %s; "+
				"add --point %d for the old one (%s), or --point %d for the new one (%s)",
				name, backupcli.FormatTime(older.Time), older.Number, cli.Size(findTopic(older, name).CountBytes()),
				s.point.Number, cli.Size(newest.CountBytes()))
		}
	}
	return nil
}

// findFirstRun returns a point since which the backup has had the topic.
func findFirstRun(t *backup.Topic) int64 {
	return slices.MinFunc(t.Logs, func(a, b backup.Log) int { return cmp.Compare(a.Run, b.Run) }).Run
}
