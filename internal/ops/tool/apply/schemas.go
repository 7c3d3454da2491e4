package apply

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/rest"
	"weir/internal/addon/registry/schema"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/manifest"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/cli"
)

// maxListedSingly is the number of subjects beyond which one list of the whole registry is quicker.
const maxListedSingly = 64

// restoreTimeout limits the repair of modes after a failure or an interrupt.
const restoreTimeout = 10 * time.Second

func readSchemaFiles(spec *manifest.Spec) error {
	var problems []error
	for _, name := range slices.Sorted(maps.Keys(spec.Subjects)) {
		versions := spec.Subjects[name].Versions
		for i := range versions {
			if err := readSchemaFile(&versions[i]); err != nil {
				problems = append(problems, fmt.Errorf("%s: subject %s: %w", versions[i].At, name, err))
			}
		}
	}
	return errors.Join(problems...)
}

func readSchemaFile(v *manifest.Version) (err error) {
	if v.File != "" {
		if v.Text, err = schemas.ReadFile(v.File); err != nil {
			return err
		}
	}
	if err := unwrapRequest(v); err != nil {
		return err
	}
	if v.Type != "" {
		return nil
	}
	guessed, isSure := schemas.GuessType(v.File, v.Text)
	if !isSure {
		return cmp.Or(schemas.CheckJSON(v.Text), errors.New("the format is unclear; add type: avro or type: json"))
	}
	v.Type = schema.Type(guessed.String())
	return nil
}

// unwrapRequest takes the schema out of a request to a registry. What the manifest says goes first.
func unwrapRequest(v *manifest.Version) error {
	if v.ID != 0 { // an import keeps the text that records refer to
		return nil
	}
	inner, isWrapped, err := schemas.Unwrap(v.Text)
	if !isWrapped {
		return err
	}
	// Unwrap has dropped the members of metadata and rules that its types do not know, but the registry stores them.
	var request registry.Definition
	if err := json.Unmarshal([]byte(v.Text), &request); err != nil {
		return err
	}
	v.Text, v.Type = request.Text, cmp.Or(v.Type, schema.Type(inner.Type.String()))
	if v.References == nil {
		v.References = request.References
	}
	if v.Metadata == nil {
		v.Metadata = request.Metadata
	}
	if v.RuleSet == nil {
		v.RuleSet = request.RuleSet
	}
	return nil
}

func openRegistry(ctx context.Context, c *client.Client, urls string) (*schemas.Pool, error) {
	first, err := schemas.Open(ctx, c, urls)
	if err != nil {
		return nil, err
	}
	return schemas.NewPool(first)
}

// readDeclaredSubjects copies as much of the registry as is needed to try the changes.
func (r *reader) readDeclaredSubjects(ctx context.Context, spec *manifest.Spec) error {
	var all, named []registry.Subject
	var prefixes []string
	var referenced []schemas.VersionKey
	needsAll := len(spec.Subjects) > maxListedSingly
	for name, s := range spec.Subjects {
		all, prefixes = append(all, s.Name), append(prefixes, name)
		needsAll = needsAll || s.HasIDs() || s.Name.Name == "" // any subject may have the id, or inherit the defaults
		if s.Name.Name != "" {
			named = append(named, s.Name)
		}
		referenced = append(referenced, listForeignReferences(spec, s)...)
	}
	if needsAll {
		prefixes = []string{registry.AnyContext}
	}
	copied := r.registry.NewReader()
	steps := []func() error{
		func() error { return copied.ReadVersions(ctx, prefixes...) },
		func() error { return copied.CheckReadable(ctx, named) },
		func() error { return copied.ReadReferences(ctx, referenced) },
		func() error { return copied.ReadSettings(ctx, all) },
		func() error { return copied.ReadInherited(ctx, named) },
	}
	for _, read := range steps {
		if err := read(); err != nil {
			return cli.Wrap("reading the schemas: ", err)
		}
	}
	state, err := registry.NewState(copied.Contents())
	r.state.Registry, r.state.Formats = state, rest.NewFormats()
	return cli.Wrap("reading the schemas: ", err)
}

// listForeignReferences returns the versions of undeclared subjects that a subject refers to.
func listForeignReferences(spec *manifest.Spec, s manifest.Subject) (keys []schemas.VersionKey) {
	for _, v := range s.Versions {
		for _, r := range v.References {
			target := registry.ParseSubjectIn(s.Name.Context, r.Subject)
			if _, isDeclared := spec.Subjects[target.String()]; !isDeclared && r.Version > 0 && target.Name != "" {
				keys = append(keys, schemas.VersionKey{Subject: target, Number: r.Version})
			}
		}
	}
	return keys
}

// changeSchemas restores the modes that it has lifted, even after a failure.
func (e executor) changeSchemas(ctx context.Context, w manifest.SchemaWork) error {
	err := e.addSchemas(ctx, w)
	if err == nil {
		return e.setModes(ctx, w.SetModes)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), restoreTimeout)
	defer cancel()
	isLifted := map[registry.Subject]bool{}
	for _, change := range w.Unlock {
		isLifted[change.Subject] = true
	}
	isNew := func(c manifest.ModeChange) bool { return !isLifted[c.Subject] }
	lifted := slices.DeleteFunc(slices.Clone(w.SetModes), isNew)
	return errors.Join(err, e.setModes(ctx, lifted))
}

func (e executor) addSchemas(ctx context.Context, w manifest.SchemaWork) error {
	if err := e.setModes(ctx, w.Unlock); err != nil {
		return err
	}
	err := admin.RunEach(w.Configure, func(s manifest.Subject) error {
		update := registry.Config{Level: s.Level, Policy: s.Policy}
		return locateSubject(s.At, s.Name, e.registry.SetConfig(ctx, s.Name, update))
	})
	if err != nil {
		return err
	}
	if err := e.setModes(ctx, w.StartImport); errors.Is(err, schemas.ErrForbidden) {
		return fmt.Errorf("%w; keeping the ids needs ALTER_CONFIGS on the cluster, unlike --new-ids", err)
	} else if err != nil {
		return err
	}
	if err := errors.Join(e.register(ctx, w.Import), e.setModes(ctx, w.EndImport)); err != nil {
		return err
	}
	return e.register(ctx, w.Register)
}

func (e executor) setModes(ctx context.Context, changes []manifest.ModeChange) error {
	return admin.RunEach(changes, func(c manifest.ModeChange) error {
		return locateSubject(c.At, c.Subject, e.registry.SetMode(ctx, c.Subject, c.Mode))
	})
}

func (e executor) register(ctx context.Context, rounds [][]manifest.Registration) error {
	for _, round := range rounds {
		err := admin.RunEach(round, func(r manifest.Registration) error {
			return locateSubject(r.At, r.Subject, e.registry.Register(ctx, r.Version))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func locateSubject(at manifest.Position, subject registry.Subject, err error) error {
	return cli.Wrap(at.Sprintf("%s: ", manifest.DescribeSubject(subject)), err)
}
