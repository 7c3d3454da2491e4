package registry

import (
	"slices"

	"weir/internal/addon/registry/schema"
)

// Source returns the input for parsing a stored version.
func (s *State) Source(v *Version) (schema.Source, error) {
	return s.resolve(v.Subject.Context, v.Definition)
}

// resolve collects the direct and indirect references of a definition. The first use of a name decides what it means.
func (s *State) resolve(context string, d Definition) (schema.Source, error) {
	source := schema.Source{Text: d.Text}
	seen := map[string]bool{}
	var visit func(context string, references []Reference) error
	visit = func(context string, references []Reference) error {
		for _, r := range references {
			if seen[r.Name] {
				continue
			}
			if seen[r.Name] = true; len(seen) > schema.MaxReferences {
				return tooManyReferences()
			}
			target, err := s.findReference(context, r)
			if err != nil {
				return err
			}
			if target.Format() != d.Format() {
				return Errorf(InvalidSchema, "Invalid schema: the reference %q has the type %s, not %s", r.Name, target.Format(), d.Format())
			}
			if err := visit(target.Subject.Context, target.References); err != nil {
				return err
			}
			source.References = append(source.References, schema.Reference{Name: r.Name, Text: target.Text})
		}
		return nil
	}
	err := visit(context, d.References)
	return source, err
}

func tooManyReferences() error {
	return Errorf(InvalidSchema, "Invalid schema: at most %d direct and indirect references are allowed", schema.MaxReferences)
}

func (s *State) findReference(context string, r Reference) (*Version, error) {
	subject := ParseSubjectIn(context, r.Subject)
	target, err := s.Version(subject, r.Version, r.Version != Latest)
	if err != nil {
		return nil, Errorf(InvalidSchema, "Invalid schema: the reference %.200q needs version %d of subject '%.200s', which does not exist",
			r.Name, r.Version, subject)
	}
	return target, nil
}

// pinReferences replaces Latest with a number, so that the meaning of a stored schema cannot change.
// It also authorizes each reference. It leaves a missing version to resolve, because an import may bring that later.
func (s *State) pinReferences(context string, references []Reference, access Access) ([]Reference, error) {
	if len(references) > schema.MaxReferences {
		return nil, tooManyReferences()
	}
	pinned := slices.Clone(references)
	for i, r := range references {
		subject := ParseSubjectIn(context, r.Subject)
		if r.Name == "" || subject.Name == "" {
			return nil, Errorf(InvalidSchema, "Invalid schema: a reference needs a name, a subject and a version")
		}
		target, err := s.findReference(context, r)
		if err != nil || !s.MayRead(access, target) {
			if denial := access.Check(Read, subject); denial != nil {
				return nil, denial
			}
		}
		if err == nil {
			pinned[i].Version = target.Number
		} else if r.Version < 1 {
			return nil, err
		}
	}
	return pinned, nil
}
