package apply

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"weir/internal/addon/registry"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/manifest"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/cli"
)

// readSchemasIfAny is readAllSubjects for an export that did not ask for them by name, and so goes on without them.
func (r *reader) readSchemasIfAny(ctx context.Context, urls string) error {
	err := r.readAllSubjects(ctx, urls)
	mayExist := r.hasSchemaTopic || errors.Is(err, schemas.ErrOutOfReach) || errors.Is(err, schemas.ErrUndisclosed)
	switch {
	case err == nil, ctx.Err() != nil, urls != "":
		return err
	case mayExist || !errors.Is(err, schemas.ErrNoRegistry):
		r.omitted = append(r.omitted, "the export has no schemas: "+err.Error())
	}
	return nil
}

// readAllSubjects reads the subjects that the client may read, and notes what it leaves out.
func (r *reader) readAllSubjects(ctx context.Context, urls string) error {
	pool, err := openRegistry(ctx, r.client, urls)
	if err != nil {
		return err
	}
	subjects, err := pool.ListSubjects(ctx)
	if err != nil {
		return err
	}
	copied := pool.NewReader()
	if err := copied.ReadVersions(ctx, registry.AnyContext); err != nil {
		return err
	}
	if unread := copied.SelectUnread(subjects); len(unread) > 0 {
		const format = "the export lacks %s that this client may not read: %s"
		r.omitted = append(r.omitted, fmt.Sprintf(format, cli.Count(len(unread), "subject"), cli.Some(unread)))
	}
	if err := r.checkVisibility(ctx); err != nil { // the ACLs of topics also hide subjects
		return err
	}
	found := r.groupVersions(copied.Contents().Versions)
	scopes := map[registry.Subject]bool{{}: true}
	for subject := range found {
		scopes[subject.Scope()] = true
	}
	if err := copied.ReadSettings(ctx, slices.Collect(maps.Keys(found))); err != nil {
		return err
	}
	if err := copied.ReadSettings(ctx, slices.Collect(maps.Keys(scopes))); errors.Is(err, schemas.ErrForbidden) {
		r.omitted = append(r.omitted, "the export lacks the default compatibility level and mode: "+err.Error())
	} else if err != nil {
		return err
	}
	for scope := range scopes {
		found[scope] = nil
	}
	return r.addSubjects(found, copied.Contents())
}

// groupVersions returns the live versions of each subject, the oldest first.
func (r *reader) groupVersions(all []*registry.Version) map[registry.Subject][]manifest.Version {
	slices.SortFunc(all, func(a, b *registry.Version) int { return cmp.Compare(a.Number, b.Number) })
	bySubject, deleted := map[registry.Subject][]manifest.Version{}, 0
	for _, v := range all {
		if v.Deleted {
			deleted++
			continue
		}
		exported := manifest.Version{Number: v.Number, ID: v.ID, Definition: v.Definition}
		bySubject[v.Subject] = append(bySubject[v.Subject], exported)
	}
	if deleted > 0 {
		const format = "the export lacks %s of schemas, which old records may still need"
		r.omitted = append(r.omitted, fmt.Sprintf(format, cli.Count(deleted, "deleted version")))
	}
	return bySubject
}

func (r *reader) addSubjects(versions map[registry.Subject][]manifest.Version, contents registry.Contents) error {
	r.state.Subjects = map[string]manifest.Subject{}
	byName := func(a, b registry.Subject) int { return cmp.Compare(a.String(), b.String()) }
	for _, name := range slices.SortedFunc(maps.Keys(versions), byName) {
		config := contents.Configs[name]
		s := manifest.Subject{
			Name: name, Level: config.Level, Policy: config.Policy, Mode: contents.Modes[name],
			Versions: versions[name],
		}
		// A context reports these also if nothing is set.
		if name.Name == "" && s.Level == registry.Backward {
			s.Level = ""
		}
		if name.Name == "" && s.Mode == registry.ReadWrite {
			s.Mode = ""
		}
		r.state.Subjects[name.String()] = s
		config.Level, config.Policy = "", ""
		var others map[string]json.RawMessage
		if err := json.Unmarshal(config.AsUpdate(), &others); err != nil {
			return err
		}
		if len(others) > 0 {
			keys := strings.Join(slices.Sorted(maps.Keys(others)), ", ")
			const format = "the export lacks these settings of %s, which no file can name: %s"
			r.omitted = append(r.omitted, fmt.Sprintf(format, manifest.DescribeSubject(name), keys))
		}
	}
	return nil
}

// checkVisibility notes that the client's rights may hide topics, unless it has been called before.
func (r *reader) checkVisibility(ctx context.Context) error {
	if r.hasCheckedVisibility {
		return nil
	}
	r.hasCheckedVisibility = true
	return r.tolerateDenial(r.client.CheckTopicsVisible(ctx, client.AnyNode))
}
