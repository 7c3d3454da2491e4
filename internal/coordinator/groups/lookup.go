package groups

import (
	"errors"
	"iter"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/coordinator"
	"weir/internal/coordinator/group"
	"weir/internal/coordinator/group/consumer"
	"weir/internal/coordinator/group/subscription"
	"weir/internal/metadata/image"
)

// resolve looks up a group's patterns and hands the outcome to the core that asked. It ends with that core's leadership.
func (g *Groups) resolve(asker *member, q *consumer.Resolve) {
	topics := g.topics()
	found := &consumer.Lookup{Version: topics.image.Offset, Results: map[string]consumer.Matches{}, Failures: map[string]string{}}
	client := q.Sender.ID + " at " + q.Sender.Host
	for _, text := range q.Regexes {
		known, fresh := topics.splitKnown(q.Previous, text)
		matched, err := g.matcher.match(asker.leading, &search{
			pattern: text, names: fresh, client: client,
			wanted: func() bool { return g.usesPattern(asker.partition, q.Group, text) },
		})
		switch {
		case err == nil:
			all := subscription.Sorted(append(known, matched...))
			found.Results[text] = consumer.Matches{All: all, Visible: visibleTo(q.Sender.MayDescribe, all)}
		case errors.Is(err, errTooSlow):
			found.Failures[text] = err.Error()
		case !errors.Is(err, errUnwanted):
			return // the leadership has ended
		}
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
		return g.decide(m, v, func(s group.Step) group.Result { return m.core.RegexResolved(s, q.Group, found) })
	}, func(_ any, err error) {
		if kind := coordinator.KindOf(err); kind != nil && kind != kerr.NotCoordinator && kind != kerr.CoordinatorLoadInProgress {
			g.o.Logger.Error("group coordinator: what regular expressions match is not stored", "group", q.Group, "err", err)
		}
	})
}

func (g *Groups) usesPattern(partition int32, id, text string) bool {
	state, err := g.rt.Committed(partition)
	return err == nil && state.Consumer(id) != nil && state.Consumer(id).UsesPattern(text)
}

// splitKnown returns the existing topics that a previous lookup has matched, and the names that it has not seen.
func (v *topicView) splitKnown(previous *consumer.Lookup, text string) (known []string, fresh nameSource) {
	deleted := func(name string) bool { _, ok := v.image.Topic(name); return !ok }
	if previous != nil {
		matches, resolved := previous.Results[text]
		if created, complete := v.createdAfter(previous.Version); resolved && complete {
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
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !mayDescribe(name) })
}
