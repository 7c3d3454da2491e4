package rest

import (
	"slices"

	"weir/internal/addon/registry"
)

func listSubjects(c *call) (any, error) {
	prefix := registry.ParseSubjectIn(c.named.Context, c.query.Get("subjectPrefix"))
	if c.named.Context == "" && !c.query.Has("subjectPrefix") {
		prefix.Name = registry.AnyContext
	}
	var names []string
	var previous registry.Subject
	for v := range c.state.WithPrefix(prefix) {
		if v.Subject != previous && c.lists(!c.state.IsLive(v.Subject)) && c.access(registry.Describe, v.Subject) {
			names = append(names, v.Subject.String())
		}
		previous = v.Subject
	}
	return paginate(c, names), nil
}

func numbersOf(versions []*registry.Version) []int32 {
	numbers := make([]int32, len(versions))
	for i, v := range versions {
		numbers[i] = v.Number
	}
	return numbers
}

func listVersions(c *call) (any, error) {
	versions, err := c.state.Versions(c.subject, c.lists(true))
	versions = slices.DeleteFunc(versions, func(v *registry.Version) bool { return !c.lists(v.Deleted) })
	return paginate(c, numbersOf(versions)), err
}

func (c *call) describe(v *registry.Version, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	return c.newVersionBody(v, c.render(v)), nil
}

func getVersion(c *call) (any, error) {
	return c.describe(c.state.ReadVersion(c.access, c.subject, c.version, c.flag("deleted")))
}

func getVersionText(c *call) (any, error) {
	v, err := c.state.ReadVersion(c.access, c.subject, c.version, c.flag("deleted"))
	if err != nil {
		return nil, err
	}
	return rawText(c.render(v).Text), nil
}

// getVersionByMetadata returns the latest version that has all the given properties.
func getVersionByMetadata(c *call) (any, error) {
	keys, values := c.query["key"], c.query["value"]
	if len(keys) != len(values) {
		return nil, registry.Errorf(registry.BadRequest, "Each parameter \"key\" needs a parameter \"value\"")
	}
	versions, err := c.state.Versions(c.subject, c.flag("deleted"))
	if err != nil {
		return nil, err
	}
	for _, v := range slices.Backward(versions) {
		properties := v.Properties()
		if slices.EqualFunc(keys, values, func(key, value string) bool { return properties[key] == value }) {
			return c.describe(v, nil)
		}
	}
	return nil, registry.Errorf(registry.SchemaNotFound, "Schema not found")
}

func listReferrers(c *call) (any, error) {
	v, err := c.state.Version(c.subject, c.version, c.version != registry.Latest)
	if err != nil {
		return nil, err
	}
	return listDistinct(c, c.state.Referrers(v), func(v *registry.Version) int32 { return v.ID }), nil
}

func (c *call) decodeSchema() (registry.Request, error) {
	var body struct {
		registry.Definition
		ID      int32  `json:"id"`
		Version int32  `json:"version"`
		GUID    string `json:"guid"`
	}
	err := c.decode(&body)
	return registry.Request{
		Subject: c.subject, Definition: body.Definition, ID: body.ID, Version: body.Version, GUID: body.GUID,
		Normalize: c.flag("normalize"), Access: c.access, Formats: c.formats,
		Verbatim: c.sendsGoText(body.Definition),
	}, err
}

func register(c *call) (any, error) {
	request, err := c.decodeSchema()
	if err != nil {
		return nil, err
	}
	v, err := c.findOrAdd(request)
	if err != nil {
		return nil, err
	}
	// It has no schema, which clients would cache in place of the one that they sent.
	body := struct {
		ID      int32  `json:"id"`
		Version int32  `json:"version,omitempty"`
		GUID    string `json:"guid,omitempty"`
	}{ID: v.ID}
	if c.acceptsNewFields() {
		body.Version, body.GUID = v.Number, v.GUID
	}
	return body, nil
}

// findOrAdd gives a serializer that may not add a version what a lookup would, which knows more forms of a schema.
func (c *call) findOrAdd(r registry.Request) (*registry.Version, error) {
	v, records, err := c.state.Register(r)
	if err == nil {
		err = c.checkOwners(records)
	}
	isBarred := codeOf(err) == registry.Forbidden || codeOf(err) == registry.NotPermitted
	switch {
	case err == nil:
		c.records = records
	case isBarred && r.ID <= 0 && r.Version <= 0:
		if found, missing := c.state.Lookup(r, false); missing == nil {
			return found, nil
		}
	}
	return v, err
}

func lookUp(c *call) (any, error) {
	request, err := c.decodeSchema()
	if err != nil {
		return nil, err
	}
	return c.describe(c.state.Lookup(request, c.flag("deleted")))
}

func testCompatibility(c *call) (any, error) {
	request, err := c.decodeSchema()
	if err != nil {
		return nil, err
	}
	reasons, err := c.state.Test(request, c.version)
	body := struct {
		Compatible bool     `json:"is_compatible"`
		Messages   []string `json:"messages,omitzero"`
	}{Compatible: len(reasons) == 0}
	if c.flag("verbose") {
		body.Messages = append([]string{}, reasons...)
	}
	return body, err
}

// checkProtection comes before the other checks, so that a client can learn of it without a soft deletion.
func (c *call) checkProtection() error {
	if !c.flag("permanent") || c.unprotected == c.subject { // a second check could hold up other writes
		return nil
	}
	versions, err := c.state.Versions(c.subject, true)
	if err != nil {
		return err
	}
	if err := c.store.CheckProtection(c.request.Context(), c.subject, versions); err != nil {
		return err
	}
	c.unprotected = c.subject
	return nil
}

func deleteSubject(c *call) (any, error) {
	if err := c.checkProtection(); err != nil {
		return nil, err
	}
	versions, records, err := c.state.DeleteSubject(c.subject, c.flag("permanent"))
	c.records = records
	return numbersOf(versions), err
}

func deleteVersion(c *call) (any, error) {
	if err := c.checkProtection(); err != nil {
		return nil, err
	}
	v, records, err := c.state.DeleteVersion(c.subject, c.version, c.flag("permanent"))
	if err != nil {
		return nil, err
	}
	c.records = records
	return v.Number, nil
}
