package mirror

import (
	"context"
	"errors"
	"slices"

	"weir/internal/addon/mirror/cutover"
	"weir/internal/addon/mirror/survey"
	"weir/internal/common/config"
	"weir/internal/node/metadata/mirror"
)

const (
	schemaRisk    = "copied records could be decoded with the wrong schema"
	schemasAdvice = "if the records use no schemas of the source's registry, add " + config.RegistryTopic +
		" to the link's --exclude-topics; otherwise see docs/operate/moving-schemas.md"
)

// explainMissingSchemas says why a link cannot take the source's schemas, or returns "".
func explainMissingSchemas(status mirror.LinkStatus) string {
	const name = config.RegistryTopic
	switch {
	case slices.Contains(status.Conflicts, name):
		return "this cluster has its own topic " + name + ", so " + schemaRisk
	case slices.Contains(status.Denied, name):
		return "the link lacks READ or DESCRIBE_CONFIGS on the source's topic " + name + ", so " + schemaRisk
	}
	return ""
}

// removeIfLacksSchemas deletes a new link that the brokers hold back, so that the corrected command can be run.
func (s *session) removeIfLacksSchemas(ctx context.Context) error {
	cause := explainMissingSchemas(s.view.Links[s.o.Name])
	if cause == "" || len(s.view.Mirrors(s.o.Name)) > 0 {
		return nil
	}
	if kept := s.reader.Write(ctx, mirror.DeleteLink(s.o.Name)); kept != nil {
		return withHint(errors.New(cause), "the link remains, and copies nothing; "+schemasAdvice)
	}
	return withHint(errors.New(cause), "no link was created; "+schemasAdvice)
}

// findSchemasLeft returns the mirror of the registry's topic if some topics need it, and it does not end with them.
// It may belong to another link from the same source.
func (s *session) findSchemasLeft(link *mirror.Link, ending []survey.Topic) *survey.Topic {
	const name = config.RegistryTopic
	t := s.view.Topic(name)
	isEnding := slices.ContainsFunc(ending, func(other survey.Topic) bool { return other.Name == name })
	if t == nil || isEnding || countActive(ending) == 0 || !link.SelectsTopic(name) || t.Mirror.Writable() {
		return nil
	}
	if !link.Mirrored(t.Mirror) && t.Mirror.SourceClusterID != link.SourceClusterID {
		return nil
	}
	return t
}

// checkSchemasCopied refuses to promote records while their schemas may be missing. A promotion waits only for the
// topics that it ends.
func (s *session) checkSchemasCopied(link *mirror.Link, ending []survey.Topic) error {
	t := s.findSchemasLeft(link, ending)
	if s.o.Action != Promote || t == nil {
		return nil
	}
	if !slices.ContainsFunc(t.Partitions, func(p survey.Partition) bool { return s.view.CurrentLag(*t, p) != 0 }) {
		return nil
	}
	s.warnOfFirst(partitionProblems([]survey.Topic{*t}))
	return withHint(errors.New("the mirror of "+t.Name+" is paused, stopped or behind, so records may lack schemas"),
		"repeat the command once --describe shows that it has caught up; "+schemasAdvice)
}

// planReverse adds the registry's topic by itself only to the reversal of all that the other cluster has mirrored,
// because topics that stay here may need the schemas that it drops.
func (s *session) planReverse(link *mirror.Link, remote *survey.View) ([]cutover.Reversal, error) {
	const name = config.RegistryTopic
	plan := cutover.PlanReverse(s.view, remote, link.Name, link.MatchesTopic)
	all := cutover.PlanReverse(s.view, remote, link.Name, nil)
	isMirrored := slices.ContainsFunc(all, func(r cutover.Reversal) bool { return r.Topic == name })
	switch {
	case len(plan) == 0 || !isMirrored || link.MatchesTopic(name) || !link.SelectsTopic(name):
		return plan, nil
	case !remote.Topic(name).Mirror.Writable(): // the other registry still follows this one
		return plan, nil
	case s.o.Topics == nil && len(all) == len(plan)+1:
		return all, nil
	case !s.view.Topic(name).Mirror.Writable(): // an earlier command has reversed it
		return plan, nil
	}
	return nil, withHint(errors.New("the topic "+name+" would not be reversed, so "+schemaRisk),
		"add it to --topics, or give it up with --exclude-topics")
}

// checkSchemasRejoin refuses to copy records again while this cluster's registry stays apart from the source's. It does
// not add the topic by itself, because topics that stay here may need the schemas that a rejoin drops.
func (s *session) checkSchemasRejoin(link *mirror.Link, plan []cutover.Reversal) error {
	const name = config.RegistryTopic
	t := s.view.Topic(name)
	isPlanned := slices.ContainsFunc(plan, func(r cutover.Reversal) bool { return r.Topic == name })
	if isPlanned || t == nil || !link.SelectsTopic(name) || !link.Mirrored(t.Mirror) || !t.Mirror.Writable() {
		return nil
	}
	return withHint(errors.New("the topic "+name+" would not rejoin, so "+schemaRisk),
		"add it to --topics, or give it up with --alter --exclude-topics")
}
