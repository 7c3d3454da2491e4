package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weir/internal/common/config"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/manifest"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// Sections returns the parts of a cluster that can be exported separately.
func Sections() []string { return []string{"topics", "users", "acls", "quotas", "schemas"} }

// Export prints some sections of a cluster, or all, as a file for Run.
func Export(ctx context.Context, s *short.Session, sections []string, registryURLs string) error {
	if s.Output == "table" {
		return cli.Misusef("an export is not a table; --output can be yaml or json")
	}
	r := reader{client: s.Client}
	readers := map[string]func(context.Context) error{
		"topics": r.readAllTopics, "users": r.readUsers, "acls": r.readACLs, "quotas": r.readQuotas,
		"schemas": func(ctx context.Context) error {
			if len(sections) == 0 {
				return r.readSchemasIfAny(ctx, registryURLs)
			}
			return r.readAllSubjects(ctx, registryURLs)
		},
	}
	for _, section := range Sections() {
		if len(sections) > 0 && !slices.Contains(sections, section) {
			continue
		}
		if err := readers[section](ctx); err != nil && !errors.Is(err, errNoAuthorizer) {
			return err
		}
	}
	format := manifest.Format
	if s.Output == "json" {
		format = manifest.FormatJSON
	}
	text, err := format(&r.state)
	if err != nil {
		return err
	}
	for _, omitted := range r.omitted {
		s.Warnf("%s", omitted)
	}
	_, err = s.Stdout.Write(text)
	return err
}

// readAllTopics reads the topics that the client may see, without the internal ones, and the protections.
func (r *reader) readAllTopics(ctx context.Context) error {
	listed, err := r.client.AllTopics(ctx, false)
	if err != nil {
		return err
	}
	var topics []admin.Topic
	var names []string
	for _, described := range listed {
		t := admin.NewTopic(*described.Topic, described)
		if err := client.Refused(described.ErrorCode, nil); err != nil {
			return fmt.Errorf("topic %s: %w", t.Name, err)
		}
		if t.Name == config.RegistryTopic {
			r.hasSchemaTopic = true
		} else if !t.Internal {
			topics, names = append(topics, t), append(names, t.Name)
		}
	}
	if err := r.readSizes(ctx, topics, true); err != nil {
		return err
	}
	if err := r.readSettings(ctx, names, nil); err != nil {
		return err
	}
	if err := r.checkVisibility(ctx); err != nil {
		return err
	}
	if err := r.tolerateDenial(r.readPolicy(ctx)); err != nil {
		return err
	}
	for _, p := range r.state.Policy.Protections {
		if _, isExported := r.state.Topics[p.Name]; !isExported && !p.IsPrefix {
			r.omitted = append(r.omitted, "the protection of "+p.Name+" is left out, like that topic")
		}
	}
	return nil
}

func (r *reader) tolerateDenial(err error) error {
	if !client.IsUnauthorized(err) {
		return err
	}
	r.omitted = append(r.omitted, "the export may be incomplete: "+err.Error())
	return nil
}
