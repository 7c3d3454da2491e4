package mirror

import (
	"context"
	"errors"
	"slices"

	"weir/internal/config"
	"weir/internal/metadata/mirror"
	"weir/internal/mirror/cutover"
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
