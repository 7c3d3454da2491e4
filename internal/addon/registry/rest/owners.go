package rest

import (
	"errors"
	"slices"
	"strings"
	"sync"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/checker"
	"weir/internal/addon/registry/require"
	"weir/internal/addon/registry/schema"
)

// checkOwners refuses a change of a subject that a topic accepts, unless the caller could also lift that topic's
// requirement. Otherwise a writer could make the topic accept whatever it sends. Not even the owner may add what the
// topic cannot check.
func (c *call) checkOwners(records []registry.Record) error {
	if len(records) == 0 || c.subject.Name == "" { // a context needs a right on the cluster
		return nil
	}
	after, skipped := c.state.Apply(records)
	if len(skipped) > 0 {
		return errors.Join(skipped...)
	}
	types := sync.OnceValue(func() []string { return c.listTypes(after) })
	isCheckedInFull := false
	for topic, r := range c.store.ListEnforced() {
		for _, strategy := range c.listAccepting(checker.NewRule(topic, r), types) {
			isCheckedInFull = isCheckedInFull || r.Full
			if err := c.checkOwner(topic, strategy); err != nil {
				return err
			}
		}
	}
	if isCheckedInFull {
		return c.checkVerifiable(after)
	}
	return nil
}

// listAccepting returns the strategies by which a topic accepts versions of the request's subject.
func (c *call) listAccepting(rule require.Rule, types func() []string) (found []require.Strategy) {
	for _, isKey := range []bool{true, false} {
		strategy, own := rule.NameSubject(isKey)
		accepts := false
		switch strategy {
		case require.TopicName:
			accepts = c.subject == own || c.subject == c.state.ResolveAlias(own)
		case require.TopicRecordName, require.RecordName:
			name, hasPrefix := strings.CutPrefix(c.subject.Name, own.Name)
			accepts = hasPrefix && c.subject.Context == own.Context && slices.Contains(types(), name)
		case require.Unchecked:
		}
		if accepts {
			found = append(found, strategy)
		}
	}
	return found
}

// listTypes returns the type names in the versions that the subject has before or after a change.
func (c *call) listTypes(after *registry.State) (names []string) {
	isListed := map[int32]bool{}
	for _, s := range []*registry.State{c.state, after} {
		versions, _ := s.Versions(c.subject, true) // it fails only if there are none
		for _, v := range versions {
			if isListed[v.ID] {
				continue
			}
			var parsed schema.Schema
			if v.Type == schema.Protobuf {
				parsed, _ = s.Parse(v, c.formats) // if that fails, the topic finds no names either
			}
			names, isListed[v.ID] = append(names, v.TypeNames(parsed)...), true
		}
	}
	return names
}

func (c *call) checkOwner(topic string, strategy require.Strategy) error {
	ofTopic := registry.Subject{Name: topic + "-value"} // it has the topic's ACLs
	if strategy != require.RecordName {
		return c.checkOwns(ofTopic)
	}
	// Every such topic accepts this subject, so it has an owner of its own, who must not bypass a topic's owner.
	if err := c.checkOwns(c.subject); err != nil || !c.access(registry.Write, ofTopic) {
		return err
	}
	return c.checkOwns(ofTopic)
}

func (c *call) checkOwns(owned registry.Subject) error {
	where := "that topic"
	if c.access(registry.Describe, owned) {
		where = "the topic '" + owned.Topic() + "'"
	}
	if c.access(registry.AlterConfig, owned) { // last, because the last denial is logged
		return nil
	}
	const format = "Not authorized to change subject '%s': a topic requires its schemas, " +
		"so this needs ALTER_CONFIGS on %s"
	return registry.Errorf(registry.Forbidden, format, c.subject, where)
}
