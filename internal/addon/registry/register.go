package registry

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
)

// Register returns the version that has the request's schema, and the records that add it if it is new.
func (s *State) Register(r Request) (*Version, []Record, error) {
	c, err := s.prepare(r)
	if err != nil {
		return nil, nil, err
	}
	eligible := slices.DeleteFunc(s.history(r.Subject, false), func(v *Version) bool {
		return r.ID > 0 && v.ID != r.ID || r.Version > 0 && v.Number != r.Version
	})
	if v := c.match(s.keepReadable(r, eligible)); v != nil {
		return v, nil, nil
	}
	if err = r.Access.Check(Write, r.Subject); err != nil {
		return nil, nil, err
	}
	if r.Subject.Name == "" || r.Subject.Context == globalContext {
		return nil, nil, Errorf(InvalidSubject, "The subject %q cannot have schemas", r.Subject)
	}
	if err = cmp.Or(r.Subject.Validate(), s.checkWritable(r.Subject)); err != nil {
		return nil, nil, err
	}
	v := &Version{Subject: r.Subject, Number: 1, Definition: c.stored}
	if all := s.history(r.Subject, true); len(all) > 0 {
		v.Number = all[len(all)-1].Number + 1
	}
	if s.Mode(r.Subject) == Import {
		err = c.importAs(v)
	} else {
		err = c.registerAs(v)
	}
	if err != nil {
		return nil, nil, err
	}
	if v.Number < 1 { // it has overflowed
		return nil, nil, Errorf(NotPermitted, "Subject '%s' has used its last version number", r.Subject)
	}
	if v.GUID == "" {
		v.GUID = s.chooseGUID(v, v.standardGUID())
	}
	var records []Record
	if _, ok := s.declared.Get(r.Subject.Context); !ok && r.Subject.Context != "" {
		records = append(records, newRecord(keyContext, r.Subject.Scope(), contextValue{"default", r.Subject.Context}))
	}
	return v, append(records, v.encode(false)), nil
}

// registerAs checks v as the subject's next version, and gives it an id.
func (c *candidate) registerAs(v *Version) error {
	if c.parseErr != nil {
		return c.parseErr
	}
	c.renumber(v)
	if err := c.checkNext(v); err != nil {
		return err
	}
	return c.assignID(v)
}

// renumber corrects the number in metadata that v has inherited from an earlier version.
func (c *candidate) renumber(v *Version) {
	if isAbsent(c.request.Metadata) && v.Properties()[versionProperty] != "" {
		number := fmt.Appendf(nil, `{"properties":{%q:"%d"}}`, versionProperty, v.Number)
		v.Metadata = mergeLayers(v.Metadata, number)
		c.stored.Metadata = v.Metadata
	}
}

// checkNext returns an error unless v may follow the subject's versions.
func (c *candidate) checkNext(v *Version) error {
	switch r := c.request; {
	case r.ID > 0:
		return Errorf(NotPermitted, "Subject '%s' is not in mode IMPORT, so the request cannot choose an id", v.Subject)
	case r.Version > 0 && r.Version != v.Number:
		return Errorf(InvalidSchema, "The next version of subject '%s' is %d, not %d", v.Subject, v.Number, r.Version)
	}
	for _, r := range v.References {
		if _, err := c.state.Version(ParseSubjectIn(v.Subject.Context, r.Subject), r.Version, false); err != nil {
			return Errorf(InvalidSchema, "Invalid schema: the reference %.200q needs version %d of subject '%s', which is deleted",
				r.Name, r.Version, r.Subject)
		}
	}
	reasons, err := c.compare(c.state.history(v.Subject, false))
	if len(reasons) > 0 {
		return Errorf(Incompatible, "The schema is incompatible with an earlier schema of subject '%s' under %s: %s",
			v.Subject, c.config.Level, strings.Join(reasons, "; "))
	}
	return err
}

// assignID gives v the id of an equal schema in its context, or the next one.
func (c *candidate) assignID(v *Version) error {
	context := v.Subject.Context
	sent := c.stored
	if !c.request.Normalize {
		sent.Text = c.request.Text // another registry may have stored it without printing it
	}
	for _, d := range []Definition{c.stored, sent} {
		for twin := range c.state.byGUID.named(d.digest()) {
			// Two writers of another registry may have given one id to different schemas, of which the first is served.
			if twin.Subject.Context == context && twin.equal(d) && c.state.byID.first(context, twin.ID).equal(d) {
				v.copySchema(twin)
				return nil
			}
		}
	}
	if twin := c.findTwin(context); twin != nil {
		v.copySchema(twin)
		return nil
	}
	highest := max(c.state.HighestID(context), c.state.usedIDs)
	if highest == math.MaxInt32 {
		return Errorf(NotPermitted, "The context has used its last id")
	}
	v.ID = highest + 1
	return nil
}

// importAs gives v the id and the number that the request chose, unless they stand for another schema.
func (c *candidate) importAs(v *Version) error {
	r := c.request
	if r.ID <= 0 {
		return Errorf(NotPermitted, "Subject '%s' is in mode IMPORT, so the request needs an id; "+
			"when the import is complete, set mode READWRITE with PUT /mode or /mode/SUBJECT", v.Subject)
	}
	// All subjects of a context share its ids.
	if err := r.Access.Check(AlterConfig, v.Subject.Scope()); err != nil {
		return err
	}
	if v.ID = r.ID; r.Version > 0 {
		v.Number = r.Version
	}
	if old := c.state.versions.first(v.Subject.String(), v.Number); old != nil && old.ID != v.ID {
		return Errorf(NotPermitted, "Version %d of subject '%s' already has the id %d", v.Number, v.Subject, old.ID)
	}
	if twin := c.state.byID.first(v.Subject.Context, v.ID); twin != nil {
		if c.match([]*Version{twin}) == nil {
			return Errorf(NotPermitted, "The id %d already belongs to another schema", v.ID)
		}
		if !c.hasReferencesOf(twin) { // v takes them over, and its readers may then read them
			if _, err := c.state.pinReferences(v.Subject.Context, twin.References, r.Access); err != nil {
				return err
			}
		}
		v.copySchema(twin)
		return nil
	}
	sent := v.Definition
	sent.Metadata, sent.RuleSet = r.Metadata, r.RuleSet
	guid := cmp.Or(strings.ToLower(r.GUID), sent.standardGUID())
	if parseGUID(guid) == nil {
		return Errorf(InvalidSchema, "Invalid guid %.50q; it must be a UUID", r.GUID)
	}
	v.GUID = c.state.chooseGUID(v, guid)
	v.digestIsGUID = c.state.mayHaveGUID(v, v.digest())
	return nil
}
