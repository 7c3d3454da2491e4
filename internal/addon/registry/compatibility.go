package registry

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"weir/internal/addon/registry/schema"
)

// Test returns the reasons why the request's schema is incompatible under the subject's level. It compares with one version,
// or for the number 0 with those that a registration would.
func (s *State) Test(r Request, number int32) ([]string, error) {
	versions := s.history(r.Subject, false)
	if number > 0 {
		v, err := s.Version(r.Subject, number, false)
		if err != nil {
			return nil, Errorf(VersionNotFound, "Version %d not found.", number)
		}
		versions = []*Version{v}
	} else if number == Latest && len(versions) > 0 {
		versions = versions[len(versions)-1:]
	}
	c, err := s.prepare(r)
	if err != nil {
		return nil, err
	}
	return c.compare(versions)
}

// compare returns the reasons against the newest version that the candidate is incompatible with. It may overwrite versions.
func (c *candidate) compare(versions []*Version) ([]string, error) {
	if err := cmp.Or(c.parseErr, c.checkNew(), c.config.Level.validate()); err != nil || c.config.Level == None {
		return nil, err
	}
	if group := c.config.Group; group != nil {
		own := c.stored.Properties()[*group]
		versions = slices.DeleteFunc(versions, func(v *Version) bool { return v.Properties()[*group] != own })
	}
	direction, transitive := strings.CutSuffix(string(c.config.Level), "_TRANSITIVE")
	for _, v := range slices.Backward(versions) {
		old, err := c.state.Parse(v, c.request.Formats)
		if err != nil && v.Type != c.stored.Type {
			return []string{fmt.Sprintf("version %d: %s", v.Number, schema.OtherFormat)}, nil
		}
		if err != nil {
			continue // it would block its own correction; the doctor names it
		}
		if reasons := c.compareWith(v, old, Level(direction)); len(reasons) > 0 {
			return reasons, nil
		}
		if !transitive {
			break
		}
	}
	if !c.refusesMisreads() {
		return nil, nil
	}
	return c.findMisreads(versions), nil
}

func (c *candidate) compareWith(v *Version, old schema.Schema, direction Level) []string {
	var reasons []string
	if direction != Forward {
		for _, reason := range c.checkReads(c.parsed, old) {
			reasons = append(reasons, fmt.Sprintf("the new schema cannot read data of version %d: %s", v.Number, reason))
		}
	}
	if direction != Backward {
		for _, reason := range c.checkReads(old, c.parsed) {
			reasons = append(reasons, fmt.Sprintf("version %d cannot read data of the new schema: %s", v.Number, reason))
		}
	}
	return reasons
}

func (c *candidate) checkReads(reader, writer schema.Schema) []schema.Reason {
	if lenient, ok := reader.(schema.LenientReader); ok && c.config.Policy.is(Lenient) {
		return lenient.CheckReadsLeniently(writer)
	}
	return reader.CheckReads(writer)
}

// checkNew returns an error if the candidate has a fault that only stored schemas may have, and is not stored.
func (c *candidate) checkNew() error {
	checker, ok := c.parsed.(schema.NewChecker)
	if !ok || checker.CheckNew(nil) == nil {
		return nil
	}
	// A fault that the subject already has breaks no further reader, and must not stop an application's next release.
	subject := c.request.Subject
	fault := checker.CheckNew(c.parseLatest())
	if fault == nil || c.match(c.state.history(subject, true)) != nil {
		return nil
	}
	trial := &Version{Subject: subject, Definition: c.stored}
	if err := c.assignID(trial); err != nil {
		return err
	}
	if c.state.byID.first(subject.Context, trial.ID) != nil {
		return nil // another subject has it
	}
	return Errorf(InvalidSchema, "Invalid schema: %v", fault)
}

// parseLatest returns the subject's latest version, or nil if it has none or that does not parse.
func (c *candidate) parseLatest() schema.Schema {
	versions := c.state.history(c.request.Subject, false)
	if len(versions) == 0 {
		return nil
	}
	latest, err := c.state.Parse(versions[len(versions)-1], c.request.Formats)
	if err != nil {
		return nil
	}
	return latest
}

// Parse parses a stored version.
func (s *State) Parse(v *Version, formats Formats) (schema.Schema, error) {
	source, err := s.Source(v)
	if err != nil {
		return nil, err
	}
	return formats.Parse(v.Format(), source)
}
