package groupruntime

import (
	"errors"
	"iter"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/limit"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/coordinator/group/subscription"
	"weir/internal/node/metadata/image"
)

// maxHidden is how many more hidden than visible names a result keeps for the next lookup. No limit counts their memory.
const maxHidden = 256

// resolve looks up a group's patterns and hands the outcome to the core that asked. It ends with that core's leadership.
func (g *Groups) resolve(asker *member, q *consumer.Resolve) {
	found := g.lookUp(asker, q)
	if found == nil {
		return
	}
	replica, err := g.rt.Replica(asker.partition)
	if err != nil { // no longer the coordinator
		return
	}
	found.MaxBatch, found.TimestampMs = int(replica.Log().Config().MaxMessageBytes), g.o.Clock.Now().UnixMilli()
	g.rt.Submit(asker.partition, "regular expressions", func(m *member, v groupView) (groupResult, error) {
		if m != asker { // the partition was loaded again
			return groupResult{}, nil
		}
		m.admitResults(v, q, found)
		return g.decide(m, v, func(s group.Step) group.Result { return m.core.RegexResolved(s, q.Group, found) })
	}, func(_ any, err error) {
		if kind := coordinator.KindOf(err); kind != nil && kind != kerr.NotCoordinator && kind != kerr.CoordinatorLoadInProgress {
			g.o.Logger.Error("group coordinator: what regular expressions match is not stored", "group", q.Group, "err", err)
		}
	})
}

// lookUp returns nil if the leadership ends. What the results would add to the group counts in the node's limit meanwhile.
func (g *Groups) lookUp(asker *member, q *consumer.Resolve) *consumer.Lookup {
	stored, err := g.rt.Committed(asker.partition)
	if err != nil {
		return nil
	}
	var held int64
	ledger := limit.NewLedger(g.o.Pool, func(string) int64 { return held })
	ledger.Open()
	defer ledger.Close()

	topics := g.topics()
	found := &consumer.Lookup{Version: topics.image.Offset, Results: map[string]consumer.Matches{}, Failures: map[string]string{}}
	for _, text := range q.Regexes {
		if found.Incomplete && stored.PatternDemand(q.Group, text, nil) > 0 {
			continue // there is no room for a first result
		}
		matches, err := g.matchPattern(asker, q, topics, text)
		switch growth := stored.PatternDemand(q.Group, text, matches.Visible); {
		case errors.Is(err, errTooSlow):
			found.Failures[text] = err.Error()
		case errors.Is(err, errUnwanted):
		case err != nil:
			return nil
		case ledger.Admit(clientOfLookup(q), q.Group, growth, g.o.Clock.Now()) != nil:
			found.Incomplete = true
		default:
			found.Results[text], held = matches, held+max(growth, 0)
			ledger.Count(held)
		}
	}
	return found
}

func (g *Groups) matchPattern(asker *member, q *consumer.Resolve, topics *topicView, text string) (consumer.Matches, error) {
	known, fresh := topics.splitKnown(q.Previous, text)
	matched, err := g.matcher.match(asker.leading, &search{
		pattern: text, names: fresh, client: q.Sender.ID + " at " + q.Sender.Host,
		wanted: func() bool { return g.usesPattern(asker.partition, q.Group, text) },
	})
	if err != nil {
		return consumer.Matches{}, err
	}
	all := subscription.Sorted(append(known, matched...))
	visible := visibleTo(q.Sender.MayDescribe, all)
	if len(all) > 2*len(visible)+maxHidden {
		all = nil
	}
	return consumer.Matches{All: all, Visible: visible}, nil
}

// admitResults removes the results that the node's limit has no room for. A later lookup tries them again.
func (m *member) admitResults(v groupView, q *consumer.Resolve, found *consumer.Lookup) {
	m.newest = v.State
	var admitted int64
	for _, text := range q.Regexes {
		matches, ok := found.Results[text]
		growth := v.State.PatternDemand(q.Group, text, matches.Visible)
		switch {
		case !ok || growth <= 0:
		case m.ledger.Admit(clientOfLookup(q), q.Group, admitted+growth, v.Now) == nil:
			admitted += growth
		default:
			delete(found.Results, text)
			found.Incomplete = true
		}
	}
}

func clientOfLookup(q *consumer.Resolve) limit.Client {
	from := q.Sender
	return limit.Client{Principal: from.Principal, Address: strings.TrimPrefix(from.Host, "/"), ID: from.ID}
}

func (g *Groups) usesPattern(partition int32, id, text string) bool {
	state, err := g.rt.Committed(partition)
	return err == nil && state.Consumer(id) != nil && state.Consumer(id).UsesPattern(text)
}

// splitKnown returns the existing topics that a previous lookup has matched, and the names that it has not seen.
func (v *topicView) splitKnown(previous *consumer.Lookup, text string) (known []string, fresh nameSource) {
	deleted := func(name string) bool { _, ok := v.image.Topic(name); return !ok }
	if previous != nil {
		matches := previous.Results[text]
		if created, complete := v.createdAfter(previous.Version); matches.All != nil && complete {
			created = slices.DeleteFunc(slices.Compact(created), deleted)
			return slices.DeleteFunc(slices.Clone(matches.All), deleted), func(first string) iter.Seq[string] {
				i, _ := slices.BinarySearch(created, first)
				return slices.Values(created[i:])
			}
		}
	}
	return nil, func(first string) iter.Seq[string] {
		return func(yield func(string) bool) {
			v.image.TopicsFrom(first)(func(t *image.Topic) bool { return yield(t.Name) })
		}
	}
}

func visibleTo(mayDescribe func(topic string) bool, names []string) []string {
	if mayDescribe == nil {
		return names
	}
	var visible []string
	for _, name := range names {
		if mayDescribe(name) {
			visible = append(visible, name)
		}
	}
	return visible
}
