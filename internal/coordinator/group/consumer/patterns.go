package consumer

import (
	"errors"
	"regexp/syntax"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/base/pattern"
	"weir/internal/coordinator/group/subscription"
	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
)

// lookupPause is the least time between a group's results and its next lookup.
const lookupPause = 10 * time.Second

func checkPattern(text string) *Error {
	var bad *syntax.Error
	switch err := pattern.Check(text); {
	case err == nil:
		return nil
	case errors.As(err, &bad):
		return refuse(kerr.InvalidRegularExpression, "SubscribedTopicRegex `%s` is not a valid regular expression: %s.", text, bad.Code)
	default:
		return refuse(kerr.InvalidRegularExpression, "SubscribedTopicRegex is not a valid regular expression: %v.", err)
	}
}

func (g *Group) usesPattern(text string) bool {
	_, ok := get(g.patterns, text)
	return ok
}

// topicsOf returns the lists of a member's subscription: the topics that it names, and those that its pattern matched.
func (g *Group) topicsOf(m *Member) (named, matched []string) {
	if m.regex() == "" {
		return m.Topics, nil
	}
	return m.Topics, g.matched(m.regex())
}

// lookupDue reports whether the update starts a lookup. newPattern is set if it brought a pattern that was not in use.
func (u *update) lookupDue(soft *Soft, newPattern bool) bool {
	expired := true
	for _, first := range all(u.before.regexes) {
		lifetime := max(lookupPause, u.s.Config.RegexRefresh)
		if newPattern || size(u.patterns) != size(u.before.regexes) || u.s.NewTopicsAt > first.Version {
			lifetime = lookupPause
		}
		age := u.s.Now.UnixMilli() - first.TimestampMs
		expired = age < 0 || age > lifetime.Milliseconds()
		break
	}
	return expired && size(u.patterns) > 0 && !soft.resolving
}

// ResolveIn matches patterns against all topics. It can take long, so it runs outside the core.
// An invalid pattern, which only another version can have stored, matches nothing.
func ResolveIn(img *image.Image, now time.Time, q *Resolve) map[string]*Resolved {
	found := make(map[string]*Resolved, len(q.Regexes))
	for _, text := range q.Regexes {
		r := &Resolved{Version: img.Offset, TimestampMs: now.UnixMilli()}
		if re, err := pattern.Compile(text); err == nil {
			for t := range img.Topics() {
				if re.MatchString(t.Name) && (q.Include == nil || q.Include(t.Name)) {
					r.Topics = append(r.Topics, t.Name)
				}
			}
		}
		found[text] = r
	}
	return found
}

// ResolveEnded allows the next lookup.
func (f *Soft) ResolveEnded() { f.resolving = false }

// RegexResolved stores the results of a lookup for the patterns that are still in use.
func (g *Group) RegexResolved(s *Step, soft *Soft, found map[string]*Resolved) {
	// A member that changed to an unresolved pattern started no epoch, and still has the target of its old subscription.
	stale := map[string]bool{}
	for id, m := range all(g.members) {
		if g.resolved(m.regex()) == nil && len(g.Target(id)) > 0 {
			stale[m.regex()] = true
		}
	}
	d, reason := draft{g, s}, ""
	for text := range all(g.patterns) {
		r := found[text]
		if r == nil {
			continue
		}
		var had []string
		if old := g.resolved(text); old != nil {
			had = old.Topics
		}
		if stale[text] || !subscription.Equal(had, r.Topics) {
			reason = "a pattern matches other topics"
		}
		v := records.NewConsumerGroupRegularExpressionValue()
		v.Topics, v.Version, v.Timestamp = r.Topics, r.Version, r.TimestampMs
		d.apply(Record{Kind: KindRegex, Group: g.ID, Of: text, Value: &v})
	}
	if d.raiseEpoch(reason) {
		s.Rebalances++
		soft.checked, soft.topicsAt = d.Epoch, s.TopicsAt
	}
}
