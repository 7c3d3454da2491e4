package consumer

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/subscription"
)

const (
	// lookupPause is the least time between a group's results and its next lookup.
	lookupPause = 10 * time.Second
	// failurePause is how long the members of a failed pattern are refused, before it is tried again.
	failurePause = time.Minute
	// batchOverhead is more than a batch needs beside the key and value of a record.
	batchOverhead = 128
)

// Resolve is a request to match patterns against the topics. That can take long, so it runs outside the core.
type Resolve struct {
	Group   string
	Regexes []string
	// Sender started the lookup. Results are limited to the topics that it may describe. As in Kafka, they then hold
	// for all members.
	Sender classic.Client
	// Previous is the group's last lookup, or nil. For its patterns only newer topics need to be matched.
	Previous *Lookup
}

// Lookup is the immutable outcome of a Resolve.
type Lookup struct {
	Version     int64 // the offset of the image that was used
	TimestampMs int64
	MaxBatch    int // max.message.bytes of the group's log
	// Results lacks the patterns that failed, and may lack those that are no longer in use.
	Results map[string]Matches
	// Failures says why patterns have no result.
	Failures map[string]string
	// Incomplete is set if results were left out because the node has no room for them.
	Incomplete bool
}

// Matches are the sorted names that a pattern matches.
type Matches struct {
	Visible []string // those that the sender may describe
	// All is nil if it is not worth keeping. The next lookup then matches every topic again.
	All []string
}

// lookups is what a group remembers of its lookups.
type lookups struct {
	running bool
	last    *Lookup // nil in a new or just loaded group
	lost    bool    // some results of last may not have been stored
	failed  map[string]failure
}

type failure struct {
	why   string
	until time.Time
}

// checkResolvable refuses a member whose pattern has failed recently.
func (l *lookups) checkResolvable(now time.Time, text string) *Error {
	if f, ok := l.failed[text]; ok && now.Before(f.until) {
		return refuse(kerr.InvalidRegularExpression, "SubscribedTopicRegex cannot be resolved: %s.", f.why)
	}
	return nil
}

func (l *lookups) fail(s *Step, group, text, why string) {
	if l.failed == nil {
		l.failed = map[string]failure{}
	}
	l.failed[text] = failure{why, s.Now.Add(failurePause)}
	s.note("group %s: refusing the members with the pattern %.100q: %s", group, text, why)
}

// lookupDue reports whether the update starts a lookup. newPattern is set if it brought a pattern that was not in use.
func (u *update) lookupDue(l *lookups, newPattern bool) bool {
	if u.patterns.Len() == 0 || l.running {
		return false
	}
	if u.before.regexes.Len() == 0 && !l.lost {
		return true
	}
	var version, atMs int64
	if l.last != nil {
		version, atMs = l.last.Version, l.last.TimestampMs
	} else {
		_, first, _ := sorted.First(u.before.regexes)
		version, atMs = first.Version, first.TimestampMs
	}
	lifetime := max(lookupPause, u.s.Config.RegexRefresh)
	if newPattern || u.patterns.Len() != u.before.regexes.Len() || u.s.NewTopicsAt > version || l.lost || len(l.failed) > 0 {
		lifetime = lookupPause
	}
	age := u.s.Now.UnixMilli() - atMs
	return age < 0 || age > lifetime.Milliseconds()
}

// startLookup requests a lookup of the patterns that have not failed recently.
func (u *update) startLookup(l *lookups) {
	maps.DeleteFunc(l.failed, func(_ string, f failure) bool { return !u.s.Now.Before(f.until) })
	texts := slices.DeleteFunc(sorted.Keys(u.patterns), func(text string) bool { _, failed := l.failed[text]; return failed })
	if len(texts) > 0 {
		l.running, u.s.Resolve = true, &Resolve{Group: u.ID, Regexes: texts, Sender: u.sender, Previous: l.last}
	}
}

// LookupLost has the last lookup repeated after the pause, because its records were not committed.
func (f *Soft) LookupLost() { f.lookups.lost = f.lookups.last != nil }

// ForgetLookup frees the last lookup of a group that has no members left.
func (f *Soft) ForgetLookup() { f.lookups.last, f.lookups.lost = nil, false }

// RegexResolved stores the results that have changed, for the patterns that are still in use. It reports whether the
// records fit into one batch. If not, they may be split anywhere.
func (g *Group) RegexResolved(s *Step, soft *Soft, found *Lookup) (oneBatch bool) {
	l := &soft.lookups
	l.running, l.last, l.lost = false, found, found.Incomplete
	// A member that changed to an unresolved pattern started no epoch, and still has the target of its old subscription.
	stale := map[string]bool{}
	for id, m := range sorted.All(g.members) {
		if g.resolved(m.regex()) == nil && len(g.Target(id)) > 0 {
			stale[m.regex()] = true
		}
	}
	d, reason := draft{g, s}, ""
	for text := range sorted.All(g.patterns) {
		if why, failed := found.Failures[text]; failed {
			l.fail(s, g.ID, text, why)
		}
		matches, ok := found.Results[text]
		changed := !subscription.Equal(g.matched(text), matches.Visible)
		if !ok || !changed && g.resolved(text) != nil {
			continue
		}
		v := records.NewConsumerGroupRegularExpressionValue()
		v.Topics, v.Version, v.Timestamp = matches.Visible, found.Version, found.TimestampMs
		r := Record{Kind: KindRegex, Group: g.ID, Of: text, Value: &v}
		if batchSize(r) > found.MaxBatch {
			const tooLarge = "the names of its %d topics exceed max.message.bytes of __consumer_offsets (%d)"
			l.fail(s, g.ID, text, fmt.Sprintf(tooLarge, len(v.Topics), found.MaxBatch))
			continue
		}
		if len(v.Topics) == 0 {
			s.note("group %s: a member's pattern matches no topic: %.100q", g.ID, text)
		}
		if d.apply(r); changed || stale[text] {
			reason = "a pattern matches other topics"
		}
	}
	if d.raiseEpoch(reason) {
		s.Rebalances++
		soft.checked, soft.topicsAt = d.Epoch, s.TopicsAt
	}
	if batchSize(s.Records...) <= found.MaxBatch {
		return true
	}
	// A failover keeps any prefix. The epoch must be first, or the kept results would count as unchanged and never be assigned.
	// The alphabetically first result must be last, because after a load it says how old all of them are.
	slices.Reverse(s.Records)
	return false
}

// batchSize returns an upper bound for the size of a batch.
func batchSize(recs ...Record) (n int) {
	for i := range recs {
		key, value := recs[i].Append(nil)
		n += len(key) + len(value) + batchOverhead
	}
	return n
}
